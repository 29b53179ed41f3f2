// POSIX calls where std::filesystem has no word for owner, mode and fsync.
#include "cli/runtimes/files_driver.hpp"

#include "base/io/descriptor_driver.hpp"

#include <algorithm>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace waggle::cli {
namespace fs = std::filesystem;

std::string read_text(const fs::path& path) { return read_text_file(path).bytes; }

Result<void> replace_text(const fs::path& path, const std::string& text, unsigned mode) {
  std::error_code ignored;
  const fs::path target = fs::exists(path, ignored) ? fs::canonical(path, ignored) : path;
  const std::string place = target.string() + ".waggle-new";
  struct stat old {};
  const bool existed = ::stat(target.c_str(), &old) == 0;
  const Descriptor file(::open(place.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode));
  const unsigned kept_bits = mode == private_file_mode ? mode : 07777U;
  const bool written =
      file.get() >= 0 &&
      ::write(file.get(), text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
      (!existed || (::fchown(file.get(), old.st_uid, old.st_gid) == 0 &&
                    ::fchmod(file.get(), old.st_mode & kept_bits) == 0)) &&
      ::fsync(file.get()) == 0 && ::rename(place.c_str(), target.c_str()) == 0;
  if (written) return boost::system::in_place_value;
  const auto error = last_system_error();
  ::unlink(place.c_str());
  return error;
}

Result<void> create_directory_with(const fs::path& file, const std::string& text, unsigned mode) {
  const fs::path directory = file.parent_path();
  const fs::path place = directory.string() + ".waggle-new";
  std::error_code error;
  fs::create_directories(place, error);
  if (error) return boost::system::error_code(error.value(), boost::system::system_category());
  auto result = replace_text(place / file.filename(), text, mode);
  if (result && ::rename(place.c_str(), directory.c_str()) != 0) result = last_system_error();
  if (!result) fs::remove_all(place, error);
  return result;
}

fs::path real_path(const fs::path& path) {
  std::error_code error;
  const fs::path resolved = fs::weakly_canonical(fs::absolute(path, error), error);
  return error ? path : resolved;
}

std::vector<fs::path> directories_in(const fs::path& path) {
  std::vector<fs::path> found;
  std::error_code error;
  for (fs::directory_iterator it(path, error), end; !error && it != end; it.increment(error)) {
    std::error_code dangling_link;
    if (it->is_directory(dangling_link)) found.push_back(it->path());
  }
  std::sort(found.begin(), found.end());
  return found;
}

}  // namespace waggle::cli
