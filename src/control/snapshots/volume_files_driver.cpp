// All links to a blob have one mode, which the first of them chooses.
#include "control/snapshots/volume_files_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "cache/error.hpp"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <mutex>

namespace waggle::node {

namespace {

constexpr mode_t tree_file_mode = 0444;
constexpr mode_t tree_program_mode = 0555;

/// @param present  the mode of the file that is there
mode_t mode_of(const VolumeFile& file, mode_t present = tree_file_mode) {
  return file.is_executable.value_or((present & ALLPERMS) == tree_program_mode) ? tree_program_mode
                                                                                : tree_file_mode;
}

int copy_range(const cache::BlobFile& source, const VolumeFile& wanted, int target) {
  auto offset = static_cast<off_t>(source.file_offset() + wanted.offset.value_or(0));
  for (const off_t end = offset + static_cast<off_t>(wanted.size); offset < end;) {
    const ssize_t count =
        ::sendfile(target, source.fd(), &offset, static_cast<std::size_t>(end - offset));
    if (count < 0 && errno != EINTR) return errno;
    if (count == 0) break;
  }
  return 0;
}

/// True if the file's disk reports an I/O error.
bool fails_to_read(const std::string& path) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  char first = 0;
  return (!file.is_open() || ::read(file.get(), &first, 1) < 0) && errno == EIO;
}

/// @param source  null: the file gets `text`  @return 0 or an errno
int write_tree_file(const std::string& path, const VolumeFile& wanted,
                    const cache::BlobFile* source, std::string_view text = {}) {
  const Descriptor file(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, tree_file_mode));
  if (!file.is_open() || ::fchmod(file.get(), mode_of(wanted)) != 0) return errno;
  const ssize_t written = ::write(file.get(), text.data(), text.size());
  if (written != std::ssize(text)) return written < 0 ? errno : ENOSPC;
  if (const int error = source == nullptr ? 0 : copy_range(*source, wanted, file.get()))
    return error;
  // The copies of a publication are many, and are synced together.
  return (source == nullptr && text.empty()) || wanted.offset || ::fdatasync(file.get()) == 0
             ? 0
             : errno;
}

}  // namespace

int VolumeFiles::write_text(const std::string& path, std::string_view text) {
  return write_tree_file(path, {}, nullptr, text);
}

std::uint64_t VolumeFiles::inode_of(const Digest& blob) const {
  struct stat status {};
  return ::stat(disks_->path_of(blob).c_str(), &status) == 0 ? status.st_ino : 0;
}

bool VolumeFiles::is_blob(const VolumeFile& file, const std::string& path) const {
  std::error_code error;
  return std::filesystem::equivalent(path, disks_->path_of(file.blob), error);
}

int VolumeFiles::verify(const VolumeFile& file, const std::string& path) const {
  struct stat status {};
  if (::lstat(path.c_str(), &status) != 0) return errno;
  if (!S_ISREG(status.st_mode) || static_cast<std::uint64_t>(status.st_size) != file.size)
    return EBADMSG;
  const mode_t mode = mode_of(file, status.st_mode);
  cache::FileStat times;
  times.modified_ns = status.st_mtim.tv_nsec;
  const bool is_marked = times.is_unchanged() && (status.st_mode & 0777) == mode;
  const bool is_copy = file.offset || (file.is_executable && !is_blob(file, path));
  // A copy has no reader that checks it, and a damaged program may do any harm before the scrub
  // comes.
  if (is_marked && !hashes_all_ && !is_copy && file.is_executable != true) return 0;
  const Descriptor opened(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!opened.is_open()) return errno;
  if (!mirror::has_hash(opened.get(), {file.path, file.size, file.digest.hex()},
                        {disks_->of(file.digest).data_dir(), is_cancelled_}))
    return is_cancelled_() ? ECANCELED : EBADMSG;
  const time_t seconds = is_copy ? static_cast<time_t>(file.modified_seconds) : status.st_mtime;
  if (is_marked && seconds == status.st_mtime) return 0;
  const std::array<timespec, 2> marked{{{0, UTIME_OMIT}, {seconds, cache::FileStat::mark_ns}}};
  ::futimens(opened.get(), marked.data());
  return ::fchmod(opened.get(), mode) == 0 || !is_copy ? 0 : errno;
}

int VolumeFiles::link_blob(const VolumeFile& file, const std::string& path) const {
  // One for each disk, because a frozen disk keeps its mutex.
  static std::array<std::mutex, cache::disks_max> first_link;
  const std::string blob = disks_->path_of(file.blob);
  const std::lock_guard lock(first_link.at(disks_->of(file.blob).disk()));
  struct stat status {};
  if (::stat(blob.c_str(), &status) != 0) return errno;
  const mode_t mode = mode_of(file, status.st_nlink > 1 ? status.st_mode : tree_file_mode);
  const mode_t other_mode = mode == tree_file_mode ? tree_program_mode : tree_file_mode;
  if ((status.st_mode & ALLPERMS) == other_mode) {
    if (status.st_nlink > 1) return EBUSY;
    if (::chmod(blob.c_str(), mode) != 0) return errno;
  }
  return ::link(blob.c_str(), path.c_str()) == 0 ? 0 : errno;
}

int VolumeFiles::copy_blob(const VolumeFile& file, const std::string& path) const {
  const auto blob = cache::BlobFile::open(cache::posix_file_ops(), disks_->path_of(file.blob),
                                          cache::BlobFile::Store::own);
  if (!blob) return blob.error() == cache::CacheError::not_found ? EBADMSG : EIO;
  return write_tree_file(path, file, blob->get());
}

int VolumeFiles::rewrite(const VolumeFile& file, const std::string& path) const {
  if (const int error = strict().verify(file, path); error != EBADMSG) return error;
  const auto blob = cache::BlobFile::open(cache::posix_file_ops(), disks_->path_of(file.blob),
                                          cache::BlobFile::Store::own);
  if (!blob) return EBADMSG;
  ::chmod(path.c_str(), mode_of(file) | S_IWUSR);
  const Descriptor target(::open(path.c_str(), O_WRONLY | O_NOFOLLOW | O_CLOEXEC));
  int error = target.is_open() ? 0 : errno;
  ::chmod(path.c_str(), mode_of(file));
  if (error == 0) error = copy_range(**blob, file, target.get());
  if (error != 0) return error;
  if (::ftruncate(target.get(), static_cast<off_t>(file.size)) != 0 ||
      ::fdatasync(target.get()) != 0)
    return errno;
  return strict().verify(file, path);
}

VolumeFiles::Placed VolumeFiles::place(const VolumeFile& file, const std::string& path,
                                       const Sources& sources) const {
  const auto link_to = [&](const std::string& copy) {
    if (::link(copy.c_str(), path.c_str()) != 0) return false;
    if (verify(file, path) == 0) return true;
    ::unlink(path.c_str());
    return false;
  };
  const auto shares = [&] {
    return !sources.sibling.empty() && link_to(sources.sibling + "/" + file.path);
  };
  if (file.offset && shares()) return {};
  const auto foreign = sources.foreign.find(file.blob);
  const cache::BlobFile* source =
      foreign == sources.foreign.end() ? nullptr : foreign->second.get();
  Placed placed{0, source != nullptr ? source->inode() : inode_of(file.blob)};
  int& error = placed.error;
  if (source != nullptr || file.size == 0) {
    error = write_tree_file(path, file, source);
  } else {
    error = file.offset ? copy_blob(file, path) : link_blob(file, path);
  }
  if (error == EBUSY) {
    // One copy serves all such files of the tree.
    const std::string copy =
        sources.scratch + "/" + file.blob.hex() + std::to_string(mode_of(file));
    if (shares() || link_to(copy)) return {};
    error = copy_blob(file, path);
    placed.unplanned_bytes = file.size;
    ::mkdir(sources.scratch.c_str(), 0700);
    std::ignore = ::link(path.c_str(), copy.c_str());
  }
  // The blob is on another file system, has too many links, or belongs to another user.
  if (error == EXDEV || error == EMLINK || error == EPERM) error = copy_blob(file, path);
  if (error == ENOENT) error = EBADMSG;
  if (error == 0 && (file.size > 0 || file.offset)) error = verify(file, path);
  // The error may also be that of the tree's disk, which must not cost a sound blob.
  if (error == EIO && fails_to_read(disks_->path_of(file.blob))) error = EBADMSG;
  return placed;
}

}  // namespace waggle::node
