// Every entry has the rights, because the target may exist and be open to all.
#include "trees/tree_rights_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/io/user_ids_driver.hpp"
#include "trees/file_names.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <system_error>

namespace waggle::mirror {

namespace {

/// umask(2) cannot read the mask without changing it for all threads.
mode_t read_umask() {
  constexpr std::string_view field = "\nUmask:";
  const auto status = read_file("/proc/self/status", 65536);
  const std::size_t at = status ? status->find(field) : std::string::npos;
  if (at == std::string::npos) return 0;
  return static_cast<mode_t>(std::strtoul(status->c_str() + at + field.size(), nullptr, 8));
}

}  // namespace

std::optional<std::uint32_t> TreeRights::other_reader() const {
  return !reader || reader == 0U || reader == ::geteuid() ? std::nullopt : reader;
}

mode_t TreeRights::mode_of(mode_t allowed) const {
  static const mode_t mask = read_umask();
  if (other_reader()) return 0750U & allowed;
  return mode & allowed & ~(ignores_umask ? 0U : mask);
}

bool TreeRights::apply(int descriptor, mode_t allowed) const {
  if (const auto other = other_reader(); other && !admit_only(descriptor_path(descriptor), *other))
    return false;
  // A file system without modes will do for a public tree.
  return !ignores_umask || ::fchmod(descriptor, mode_of(allowed)) == 0 || !reader;
}

bool TreeRights::admits_readers(int directory) const {
  struct stat status {};
  if (::fstat(directory, &status) != 0 || (status.st_mode & S_IXOTH) != 0) return true;
  if (const auto other = other_reader())
    return status.st_uid == *other || admits_only(directory, *other);
  return (mode & S_IXOTH) == 0;
}

FileError file_error(const std::string& action, const std::string& path, int number) {
  std::string why = std::generic_category().message(number);
  if (number == ENOTDIR || number == ELOOP)
    why = "a file or symbolic link is where a directory must be; move it away";
  if (number == EOPNOTSUPP) why += "; a private copy needs a file system with POSIX ACLs";
  return {"cannot " + action + " " + quote_name(path) + ": " + why, false,
          number == ENOSPC || number == EDQUOT};
}

Descriptor open_directory_of(int root, const std::string& path, const TreeRights* creates) {
  Descriptor directory(::fcntl(root, F_DUPFD_CLOEXEC, 0));
  for (std::size_t begin = 0, end = path.find('/'); end != std::string::npos && directory.is_open();
       begin = end + 1, end = path.find('/', begin)) {
    const std::string name = path.substr(begin, end - begin);
    const bool is_new =
        creates != nullptr && ::mkdirat(directory.get(), name.c_str(), creates->mode) == 0;
    if (creates != nullptr && !is_new && errno != EEXIST) return Descriptor();
    directory.reset(
        ::openat(directory.get(), name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (is_new && directory.is_open() && !creates->apply(directory.get(), 0777))
      return Descriptor();
  }
  return directory;
}

}  // namespace waggle::mirror
