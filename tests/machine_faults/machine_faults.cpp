// Preloaded into waggled, this moves its wall clock and fails its reads of blobs. The test changes
// both at run time through the file that MACHINE_FAULTS names.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <string>
#include <string_view>

namespace {

/// The content of the file. Only the test writes the first two fields.
struct Faults {
  std::atomic<std::int64_t> clock_offset_seconds;
  std::atomic<std::int64_t> failed_reads_max;
  std::atomic<std::int64_t> failed_reads;
};

Faults* map_faults() {
  const char* path = std::getenv("MACHINE_FAULTS");
  const int file = path == nullptr ? -1 : ::open(path, O_RDWR | O_CLOEXEC);
  void* memory = ::mmap(nullptr, sizeof(Faults), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) std::abort();
  ::close(file);
  return static_cast<Faults*>(memory);
}

Faults& faults() {
  static Faults* const mapped = map_faults();
  return *mapped;
}

bool is_blob(int file) {
  std::array<char, 4096> path{};
  const std::string link = "/proc/self/fd/" + std::to_string(file);
  return ::readlink(link.c_str(), path.data(), path.size() - 1) > 0 &&
         std::string_view(path.data()).find("/blobs/sha256/") != std::string_view::npos;
}

/// Sets errno if this read is to fail.
bool fails_read(int file) {
  if (faults().failed_reads >= faults().failed_reads_max || !is_blob(file)) return false;
  ++faults().failed_reads;
  errno = EIO;
  return true;
}

}  // namespace

extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const auto result = static_cast<int>(::syscall(SYS_clock_gettime, clock, now));
  if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
    now->tv_sec += faults().clock_offset_seconds;
  return result;
}

// The type of `zone` differs between versions of glibc, so only the symbol has its name.
int shifted_time_of_day(timeval* now, void* zone) asm("gettimeofday");
int shifted_time_of_day(timeval* now, void* zone) {
  const auto result = static_cast<int>(::syscall(SYS_gettimeofday, now, zone));
  if (result == 0) now->tv_sec += faults().clock_offset_seconds;
  return result;
}

extern "C" std::time_t time(std::time_t* seconds) noexcept {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  if (seconds != nullptr) *seconds = now.tv_sec;
  return now.tv_sec;
}

extern "C" ssize_t pread64(int file, void* buffer, std::size_t size, off64_t offset) {
  return fails_read(file) ? -1 : ::syscall(SYS_pread64, file, buffer, size, offset);
}

extern "C" ssize_t sendfile64(int sink, int file, off64_t* offset, std::size_t size) noexcept {
  return fails_read(file) ? -1 : ::syscall(SYS_sendfile, sink, file, offset, size);
}
