// Writing a seal changes the inode too, so the seal names a time just after its own write.
#include "trees/file_marks_driver.hpp"

#include "base/text.hpp"

#include <sys/stat.h>
#include <sys/xattr.h>

#include <array>
#include <chrono>
#include <ctime>
#include <thread>
#include <utility>

namespace waggle::mirror {
namespace {

constexpr const char* verified_attribute = "user.waggle.verified";
constexpr const char* seal_attribute = "user.waggle.sealed";
constexpr std::int64_t millisecond_ns = 1'000'000;

std::int64_t to_nanoseconds(const timespec& time) {
  return time.tv_sec * 1000 * millisecond_ns + time.tv_nsec;
}

std::int64_t clock_ns(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return to_nanoseconds(time);
}

std::string verified_mark(const TreeFile& file, const struct stat& status) {
  return file.hash + " " + std::to_string(status.st_ino) + " " +
         std::to_string(status.st_mtim.tv_sec) + "." + std::to_string(status.st_mtim.tv_nsec);
}

std::string read_attribute(int descriptor, const char* name) {
  std::array<char, 256> text{};
  static_cast<void>(::fgetxattr(descriptor, name, text.data(), text.size() - 1));
  return text.data();
}

bool write_attribute(int descriptor, const char* name, const std::string& text) {
  return ::fsetxattr(descriptor, name, text.data(), text.size(), 0) == 0;
}

}  // namespace

Marked mark_of(int descriptor, const TreeFile& file) {
  struct stat status {};
  if (!gets_mark(file) || ::fstat(descriptor, &status) != 0) return Marked::unknown;
  const std::string mark = read_attribute(descriptor, verified_attribute);
  const std::string wanted = verified_mark(file, status);
  if (mark.size() != wanted.size() || !mark.ends_with(wanted.substr(file.hash.size())))
    return Marked::unknown;
  if (mark != wanted) return Marked::other;
  unsigned long long sealed_ns = 0;
  if (!parse_decimal(read_attribute(descriptor, seal_attribute), sealed_ns))
    return Marked::unsealed;
  if (std::cmp_less_equal(to_nanoseconds(status.st_ctim), sealed_ns)) return Marked::sealed;
  return is_version_hash(file.hash) ? Marked::unknown : Marked::unsealed;
}

bool gets_mark(const TreeFile& file) {
  return file.size >= marked_file_bytes_min || is_version_hash(file.hash);
}

void mark_verified(int descriptor, const TreeFile& file) {
  struct stat status {};
  if (!gets_mark(file) || ::fstat(descriptor, &status) != 0) return;
  // File times are coarse. Set back, this one differs from that of an edit in the same tick.
  if (!file.modified_seconds) status.st_mtim.tv_sec -= 2;
  const std::array<timespec, 2> times = {status.st_atim, status.st_mtim};
  if (::futimens(descriptor, times.data()) == 0)
    write_attribute(descriptor, verified_attribute, verified_mark(file, status));
}

void Seals::add(int descriptor) {
  constexpr std::int64_t tick_max_ns = 10 * millisecond_ns;
  // A file server has its own clock, which the first attempt shows.
  std::int64_t clock_offset_ns = 0;
  for (std::int64_t margin_ns = millisecond_ns; margin_ns < 1000 * millisecond_ns; margin_ns *= 4) {
    const std::int64_t own_ns = clock_ns(CLOCK_REALTIME) + margin_ns;
    const std::int64_t seal_ns = own_ns + clock_offset_ns;
    struct stat status {};
    if (!write_attribute(descriptor, seal_attribute, std::to_string(seal_ns)) ||
        ::fstat(descriptor, &status) != 0)
      return;
    const std::int64_t changed_ns = to_nanoseconds(status.st_ctim);
    if (changed_ns <= seal_ns && seal_ns - changed_ns <= margin_ns + tick_max_ns) {
      const std::int64_t safe_ns = own_ns + (clock_offset_ns == 0 ? 0 : tick_max_ns);
      for (std::int64_t last = 0;
           last < safe_ns && !last_ns_.compare_exchange_weak(last, safe_ns);) {
      }
      return;
    }
    clock_offset_ns = changed_ns - clock_ns(CLOCK_REALTIME);
  }
  write_attribute(descriptor, seal_attribute, "0");
}

void Seals::wait() const {
  // The bound is for a clock that is set back meanwhile.
  for (int step = 0; step < 500 && clock_ns(CLOCK_REALTIME_COARSE) <= last_ns_; ++step)
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
}

}  // namespace waggle::mirror
