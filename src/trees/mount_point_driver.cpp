// Targets are named through /proc/self/fd, so that no link can be put in their way.
#include "trees/mount_point_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/io/selinux_driver.hpp"
#include "base/text.hpp"
#include "trees/file_names.hpp"
#include "trees/tree_layers_driver.hpp"
#include "trees/tree_rights_driver.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <csignal>
#include <filesystem>
#include <system_error>
#include <thread>

namespace waggle::mirror {
namespace {

constexpr unsigned long read_only_mount_flags = MS_RDONLY | MS_NOSUID | MS_NODEV;
// From open_tree(2) and move_mount(2); older C libraries lack these names.
constexpr long open_tree_call = 428, move_mount_call = 429;
constexpr unsigned clones_tree = 1, moves_between_descriptors = 0x44, moves_beneath = 0x200;
constexpr auto lookup_time_max = std::chrono::milliseconds(500);
constexpr int link_check_milliseconds_max = 1000;
constexpr int inherited_descriptors_max = 1024;

/// Needs Linux 6.5. @return false, with errno set
bool mount_beneath(int source, int target) {
  return ::syscall(move_mount_call, source, "", target, "",
                   moves_between_descriptors | moves_beneath) == 0;
}

/// The kernel checks the caller's right and the flags before the descriptors.
bool can_mount_beneath() { return !mount_beneath(-1, -1) && errno == EBADF; }

/// Empty if it is unknown. Unlike statx(2), this works before Linux 5.8.
std::string mount_id_of(const Descriptor& descriptor) {
  const auto info = read_file("/proc/self/fdinfo/" + std::to_string(descriptor.get()), 4096);
  const std::size_t begin = info ? info->find("mnt_id:") : std::string::npos;
  return begin == std::string::npos ? "" : info->substr(begin, info->find('\n', begin) - begin);
}

/// In a user namespace, a remount must repeat the flags that the mount has.
unsigned long inherited_mount_flags(const std::string& path) {
  return is_noexec(path) ? MS_NOEXEC : 0;
}

/// The tree of a volume is volumes/ID/tree in a data directory.
bool is_volume_tree(const std::filesystem::path& path) {
  constexpr std::size_t id_digits = 32;
  const std::filesystem::path folder = path.parent_path();
  return path.filename() == "tree" && is_lower_hex(folder.filename().string(), id_digits) &&
         folder.parent_path().filename() == "volumes";
}

/// For a child process. Writes one byte for each link: 1 if it is deleted.
[[noreturn]] void report_deleted_links(const std::vector<VolumeLink>& links, int output) {
  // A hung child must not keep the command's output open.
  for (int inherited = 0; inherited < inherited_descriptors_max; ++inherited) {
    if (inherited != output) ::close(inherited);
  }
  for (const VolumeLink& link : links) {
    const auto point = MountPoint::open(link.directory, MountPoint::Parents::existing);
    const bool is_deleted =
        point && point->is_at_site(link.site) && !point->may_have_link_to(link.volume);
    if (::write(output, &is_deleted, 1) != 1) break;
  }
  ::_exit(0);
}

}  // namespace

bool is_noexec(const std::string& path) {
  struct statvfs status {};
  return ::statvfs(path.c_str(), &status) == 0 && (status.f_flag & ST_NOEXEC) != 0;
}

// A thread that waits for a FUSE server would keep the command from ending, so a child looks.
std::vector<std::string> find_deleted_links(const std::vector<VolumeLink>& links) {
  std::vector<std::string> volumes;
  std::array<int, 2> ends{};
  if (links.empty() || ::pipe2(ends.data(), O_CLOEXEC) != 0) return volumes;
  const Descriptor answers(ends[0]);
  const pid_t child = ::fork();
  if (child == 0) report_deleted_links(links, ends[1]);
  ::close(ends[1]);
  if (child < 0) return volumes;
  for (const VolumeLink& link : links) {
    pollfd readable{answers.get(), POLLIN, 0};
    if (::poll(&readable, 1, link_check_milliseconds_max) != 1) {
      ::kill(child, SIGKILL);
      return volumes;
    }
    bool is_deleted = false;
    if (::read(answers.get(), &is_deleted, 1) != 1) break;
    if (is_deleted) volumes.push_back(link.volume);
  }
  ::waitpid(child, nullptr, 0);
  return volumes;
}

FileResult<void> check_outside_volumes(const std::string& path) {
  namespace fs = std::filesystem;
  std::error_code error;
  for (fs::path part = fs::weakly_canonical(fs::absolute(path, error), error);
       part.has_relative_path(); part = part.parent_path()) {
    if (is_volume_tree(part))
      return FileError{quote_name(path) + " is within a mount of waggle, which is read-only"};
  }
  return {};
}

FileError foreign_link_error(const std::string& path) {
  return {quote_name(path) +
          " is a symbolic link to a mount that may be another node's or user's; a link serves one "
          "node, so mount in a directory that is local to each node; end this one with `waggle "
          "umount` where it was made, or with rm if nobody uses it"};
}

FileError already_mounted(const std::string& path, const std::string& name,
                          const std::string& version) {
  return {quote_name(path) + " already shows " + name + " at " + version +
          "; use --replace, or run `waggle umount` first"};
}

std::string mount_path_of(const std::string& typed) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::absolute(typed, error).lexically_normal();
  if (!path.has_filename()) path = path.parent_path();
  const auto parent = std::filesystem::weakly_canonical(path.parent_path(), error);
  return (error ? path : parent / path.filename()).string();
}

FileResult<MountPoint> MountPoint::open(const std::string& path, Parents parents) {
  const std::filesystem::path whole = path;
  std::error_code error;
  if (parents == Parents::create) {
    if (const auto outside = check_outside_volumes(whole.parent_path()); !outside)
      return outside.error();
    std::filesystem::create_directories(whole.parent_path(), error);
  }
  if (error) return FileError{"cannot create " + quote_name(path) + ": " + error.message()};
  return open_below(whole.parent_path(), whole.filename(), Parents::existing);
}

FileResult<MountPoint> MountPoint::open_below(const std::string& root, const std::string& relative,
                                              Parents parents) {
  if (!is_safe_path(relative))
    return FileError{"a mount needs a directory with a plain name below " + quote_name(root)};
  MountPoint point;
  point.name_ = relative.substr(relative.rfind('/') + 1);
  point.shown_ = (std::filesystem::path(root) / relative).string();
  const Descriptor base(::open(root.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!base.is_open()) return point.failure("open", errno);
  const TreeRights rights = TreeRights::world_readable();
  point.parent_ =
      open_directory_of(base.get(), relative, parents == Parents::create ? &rights : nullptr);
  if (!point.parent_.is_open()) return point.failure("open", errno);
  return point;
}

FileError MountPoint::failure(const std::string& action, int number) const {
  return {"cannot " + action + " " + quote_name(shown_) + ": " +
          std::generic_category().message(number)};
}

bool MountPoint::shows(const std::string& tree) const {
  struct stat shown {};
  struct stat wanted {};
  if (::fstatat(parent_.get(), name_.c_str(), &shown, 0) != 0) return false;
  if (::stat(tree.c_str(), &wanted) == 0 && shown.st_dev == wanted.st_dev &&
      shown.st_ino == wanted.st_ino)
    return true;
  return shown_generation(tree).has_value();
}

std::optional<std::uint64_t> MountPoint::shown_generation(const std::string& tree) const {
  struct stat shown {};
  struct stat parent {};
  // Only a file system without a device can be an overlay, which spares most callers the table.
  if (::fstatat(parent_.get(), name_.c_str(), &shown, AT_SYMLINK_NOFOLLOW) != 0 ||
      ::fstat(parent_.get(), &parent) != 0 || shown.st_dev == parent.st_dev ||
      major(shown.st_dev) != 0)
    return std::nullopt;
  return overlay_generation(own_mount_table(), shown.st_dev, tree);
}

bool MountPoint::is_mounted() const {
  const Descriptor own(::openat(parent_.get(), name_.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  return own.is_open() && mount_id_of(own) != mount_id_of(parent_);
}

bool MountPoint::is_link() const {
  struct stat status {};
  return ::fstatat(parent_.get(), name_.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0 &&
         S_ISLNK(status.st_mode);
}

// Any user can lock a directory that they may read, so the wait has an end.
Descriptor MountPoint::lock() const {
  Descriptor parent(::openat(parent_.get(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  for (int attempt = 0; attempt < 1000; ++attempt) {
    if (::flock(parent.get(), LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) break;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return parent;
}

std::string MountPoint::linked_tree() const {
  std::error_code error;
  const auto tree =
      std::filesystem::read_symlink(descriptor_path(parent_.get()) + "/" + name_, error);
  return !error && is_volume_tree(tree) ? tree.string() : "";
}

std::string MountPoint::missing_volume() const {
  const std::filesystem::path tree = linked_tree();
  const bool is_missing = ::access(tree.c_str(), F_OK) != 0 && errno == ENOENT;
  return is_missing ? tree.parent_path().filename().string() : "";
}

std::string MountPoint::site() const {
  struct stat status {};
  if (::fstat(parent_.get(), &status) != 0) return {};
  struct statfs file_system {};
  const bool is_tmpfs =
      ::fstatfs(parent_.get(), &file_system) == 0 && file_system.f_type == TMPFS_MAGIC;
  return std::to_string(status.st_dev) + "-" + std::to_string(status.st_ino) +
         std::string(is_tmpfs ? tmpfs_site_suffix : "");
}

bool MountPoint::is_at_site(const std::string& other) const {
  const std::string own = site();
  return !own.empty() && (own == other || own == other + std::string(tmpfs_site_suffix));
}

bool MountPoint::may_have_link_to(const std::string& volume) const {
  namespace fs = std::filesystem;
  const auto may_be_link = [&volume](const fs::path& path) {
    // fs::read_symlink() calls lstat first, which hangs if the entry is a hung mount point.
    std::array<char, PATH_MAX + 1> target{};
    if (::readlink(path.c_str(), target.data(), PATH_MAX) < 0)
      return errno != EINVAL && errno != ENOENT;
    return fs::path(target.data()).parent_path().filename() == volume;
  };
  const fs::path parent = descriptor_path(parent_.get());
  if (may_be_link(parent / name_)) return true;
  std::error_code error;
  for (fs::directory_iterator entry(parent, error), end; !error && entry != end;
       entry.increment(error)) {
    if (may_be_link(entry->path())) return true;
  }
  return static_cast<bool>(error);
}

std::string MountPoint::exposure_warning() const {
  constexpr mode_t others_read = S_IROTH | S_IXOTH;
  struct stat status {};
  if (::fstatat(parent_.get(), name_.c_str(), &status, AT_SYMLINK_NOFOLLOW) != 0 ||
      !S_ISDIR(status.st_mode) || (status.st_mode & others_read) == others_read)
    return {};
  return "the mode of " + quote_name(shown_) +
         " does not apply to the mount, so every user who can reach it can read the files; to keep "
         "them private, mount below a private directory";
}

FileResult<void> MountPoint::check_vacant() const {
  struct stat status {};
  if (::fstatat(parent_.get(), name_.c_str(), &status, AT_SYMLINK_NOFOLLOW) != 0)
    return errno == ENOENT ? FileResult<void>() : failure("open", errno);
  std::error_code error;
  if (S_ISDIR(status.st_mode) &&
      std::filesystem::is_empty(descriptor_path(parent_.get()) + "/" + name_, error))
    return {};
  if (error) return failure("open", error.value());
  if (!linked_tree().empty()) return foreign_link_error(shown_);
  const char* fault = S_ISDIR(status.st_mode) ? "not empty" : "not a directory";
  return FileError{quote_name(shown_) + " is " +
                   (S_ISLNK(status.st_mode) ? "a symbolic link" : fault) +
                   "; name a new or empty directory, or end its mount with `waggle umount`"};
}

Descriptor MountPoint::open_target() const {
  if (::mkdirat(parent_.get(), name_.c_str(), 0755) != 0 && errno != EEXIST) return Descriptor();
  return Descriptor(
      ::openat(parent_.get(), name_.c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
}

// A remount does not propagate to other mount namespaces. The target is therefore bound from a
// mount that is read-only already, and is never writable anywhere.
int MountPoint::try_bind(const std::string& tree, bool is_beneath) const {
  const Descriptor target = open_target();
  if (!target.is_open()) return errno;
  const unsigned long flags = read_only_mount_flags | inherited_mount_flags(tree);
  if (const auto layers = TreeLayers::read(tree)) {
    if (const int number = layers->mount_on(tree, flags)) return number;
  } else if (::mount(tree.c_str(), tree.c_str(), nullptr, MS_BIND, nullptr) != 0) {
    return errno;
  }
  bool is_bound =
      ::mount(nullptr, tree.c_str(), nullptr, MS_REMOUNT | MS_BIND | flags, nullptr) == 0;
  Descriptor clone;
  if (is_bound && is_beneath) {
    clone = Descriptor(static_cast<int>(
        ::syscall(open_tree_call, AT_FDCWD, tree.c_str(), clones_tree | O_CLOEXEC)));
    is_bound = clone.is_open() && mount_beneath(clone.get(), target.get());
  } else if (is_bound) {
    is_bound = ::mount(tree.c_str(), descriptor_path(target.get()).c_str(), nullptr, MS_BIND,
                       nullptr) == 0;
  }
  const int number = is_bound ? 0 : errno;
  ::umount2(tree.c_str(), MNT_DETACH);
  return number;
}

FileResult<void> MountPoint::bind(const std::string& tree) const {
  const int number = try_bind(tree);
  return number == 0 ? FileResult<void>() : failure("mount " + quote_name(tree) + " on", number);
}

FileResult<std::string> MountPoint::attach(const std::string& tree, bool is_replaceable) const {
  if (const auto vacant = check_vacant(); !vacant) return vacant.error();
  if (::access(tree.c_str(), R_OK | X_OK) != 0) {
    return FileError{"cannot read " + quote_name(tree) + ": " +
                     std::generic_category().message(errno) +
                     "; this user must be able to enter waggled's node.data_dir"};
  }
  const int number = is_replaceable && !can_mount_beneath() ? EPERM : try_bind(tree);
  if (number == 0) return {boost::system::in_place_value, "bind"};
  // ENODEV: the kernel has no overlay file system.
  if (number != EPERM && number != EACCES && number != ENODEV) return failure("mount on", number);
  if ((::unlinkat(parent_.get(), name_.c_str(), AT_REMOVEDIR) != 0 && errno != ENOENT) ||
      ::symlinkat(tree.c_str(), parent_.get(), name_.c_str()) != 0)
    return failure("mount on, or make a link at,", errno);
  return {boost::system::in_place_value, "link"};
}

FileResult<void> MountPoint::check_replaceable() const {
  if (is_link() || can_mount_beneath()) return {};
  return FileError{"replacing the bind mount on " + quote_name(shown_) +
                   " needs Linux 6.5 and the right to mount; run `waggle umount` once, and "
                   "--replace then makes a link, which it can switch"};
}

FileResult<std::string> MountPoint::replace(const std::string& tree) const {
  if (const auto able = check_replaceable(); !able) return able.error();
  const bool links = is_link();
  int number = 0;
  if (links) {
    const std::string staged =
        ".waggle-" + std::filesystem::path(tree).parent_path().filename().string();
    if (::symlinkat(tree.c_str(), parent_.get(), staged.c_str()) != 0 ||
        ::renameat(parent_.get(), staged.c_str(), parent_.get(), name_.c_str()) != 0)
      number = errno;
    ::unlinkat(parent_.get(), staged.c_str(), 0);
  } else {
    number = try_bind(tree, true);
    const std::string path = descriptor_path(parent_.get()) + "/" + name_;
    if (number == 0 && ::umount2(path.c_str(), UMOUNT_NOFOLLOW | MNT_DETACH) != 0) number = errno;
  }
  if (number != 0) return failure("replace", number);
  std::this_thread::sleep_for(lookup_time_max);
  return {boost::system::in_place_value, links ? "link" : "bind"};
}

FileResult<void> MountPoint::refresh(const std::string& tree) const {
  const auto shown = shown_generation(tree);
  const auto layers = shown ? TreeLayers::read(tree) : std::nullopt;
  if (!layers || layers->generation == shown) return {};
  const bool is_beneath = can_mount_beneath() && try_bind(tree, true) == 0;
  const std::string path = descriptor_path(parent_.get()) + "/" + name_;
  if (::umount2(path.c_str(), UMOUNT_NOFOLLOW | MNT_DETACH) != 0)
    return failure("mount again on", errno);
  return is_beneath ? FileResult<void>() : bind(tree);
}

FileResult<void> MountPoint::overlay(const std::string& tree) const {
  if (TreeLayers::read(tree)) return bind(tree);
  const Descriptor files(::open(tree.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  const Descriptor target = files.is_open() ? open_target() : Descriptor();
  if (!target.is_open()) return failure("mount " + quote_name(tree) + " on", errno);
  // The kernel wants two layers; the empty target is the second.
  const std::string layers =
      "lowerdir=" + descriptor_path(files.get()) + ":" + descriptor_path(target.get());
  const auto mount_with = [&target](const std::string& options) {
    return ::mount("waggle", descriptor_path(target.get()).c_str(), "overlay",
                   read_only_mount_flags, options.c_str()) == 0;
  };
  // With a fixed context, the container runtime does not try to relabel the read-only files.
  if (!selinux_label_of(tree).empty() &&
      mount_with(layers + ",context=" + std::string(container_label)))
    return {};
  if (!mount_with(layers)) return failure("mount an overlay on", errno);
  return {};
}

FileResult<void> MountPoint::detach() const {
  if (is_link()) {
    return ::unlinkat(parent_.get(), name_.c_str(), 0) == 0 ? FileResult<void>()
                                                            : failure("remove the link", errno);
  }
  if (::umount2((descriptor_path(parent_.get()) + "/" + name_).c_str(), UMOUNT_NOFOLLOW) == 0)
    return {};
  if (errno != EBUSY) return failure("unmount", errno);
  return FileError{quote_name(shown_) + " is in use; end the processes that have its files open"};
}

}  // namespace waggle::mirror
