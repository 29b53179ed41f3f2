// POSIX behind FileOps. errno becomes a CacheError here and nowhere else.
#include "cache/io/file_ops_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "cache/error.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <ctime>
#include <memory>

namespace waggle::cache {
namespace {

CacheError from_errno(int number) {
  switch (number) {
    case ENOSPC:
    case EDQUOT:
      return CacheError::disk_full;
    case ENOENT:
    case ENOTDIR:
      return CacheError::not_found;
    case EACCES:
    case EPERM:
    case EROFS:
      return CacheError::denied;
    case EMFILE:
    case ENFILE:
    case ENOMEM:
      return CacheError::exhausted;
    default:
      return CacheError::io;
  }
}

/// Calls `call` until a signal does not interrupt it.
template <typename Call>
auto retried(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

Result<void> checked(int result) {
  if (result < 0) return from_errno(errno);
  return {};
}

FileStat to_file_stat(const struct stat& info) {
  constexpr std::int64_t ns_per_s = 1'000'000'000;
  return {.size = static_cast<std::uint64_t>(info.st_size),
          .modified = info.st_mtim.tv_sec,
          .regular = S_ISREG(info.st_mode),
          .directory = S_ISDIR(info.st_mode),
          .modified_ns = info.st_mtim.tv_sec * ns_per_s + info.st_mtim.tv_nsec,
          .inode = info.st_ino};
}

int open_flags(OpenMode mode) {
  switch (mode) {
    case OpenMode::read:
      return O_RDONLY;
    case OpenMode::update:
      return O_RDWR;
    case OpenMode::create:
      return O_RDWR | O_CREAT;
    case OpenMode::truncate:
      return O_RDWR | O_CREAT | O_TRUNC;
  }
  return O_RDONLY;
}

/// For futimens: the present, with the mark of an unchanged file.
std::array<timespec, 2> marked_times() {
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  now.tv_nsec += FileStat::mark_ns - now.tv_nsec % FileStat::ns_per_ms;
  return {timespec{0, UTIME_OMIT}, now};
}

}  // namespace

Result<int> PosixFileOps::open(const std::string& path, OpenMode mode) {
  // O_NONBLOCK has no effect on regular files; without it a FIFO at `path` would block for ever.
  const int flags = open_flags(mode) | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK;
  const int file = retried([&] { return ::open(path.c_str(), flags, 0644); });
  if (file < 0) return from_errno(errno);
  // Updating the access time can wait for the file system's journal, even in a read from the page
  // cache. Only the file's owner may turn it off.
  static_cast<void>(::fcntl(file, F_SETFL, O_NONBLOCK | O_NOATIME));
  return file;
}

void PosixFileOps::close(int file) { ::close(file); }

Result<std::size_t> PosixFileOps::pread(int file, MutableByteView out, std::uint64_t offset) {
  std::size_t done = 0;
  while (done < out.size()) {
    const auto rest = out.subspan(done);
    const auto count = retried(
        [&] { return ::pread(file, rest.data(), rest.size(), static_cast<off_t>(offset + done)); });
    if (count < 0) return from_errno(errno);
    if (count == 0) break;
    done += static_cast<std::size_t>(count);
  }
  return done;
}

Result<void> PosixFileOps::pwrite(int file, ByteViews parts, std::uint64_t offset) {
  std::array<iovec, 64> batch{};
  for (std::size_t done = 0;;) {  // of the first part
    for (; !parts.empty() && done >= parts.front().size(); parts = parts.subspan(1))
      done -= parts.front().size();
    if (parts.empty()) return {};
    const std::size_t count = std::min(parts.size(), batch.size());
    for (std::size_t i = 0; i < count; ++i) {
      const ByteView rest = parts[i].subspan(i == 0 ? done : 0);
      batch[i] = {const_cast<std::byte*>(rest.data()), rest.size()};
    }
    const auto written = retried([&] {
      return ::pwritev(file, batch.data(), static_cast<int>(count), static_cast<off_t>(offset));
    });
    if (written < 0) return from_errno(errno);
    done += static_cast<std::size_t>(written);
    offset += static_cast<std::size_t>(written);
  }
}

Result<void> PosixFileOps::truncate(int file, std::uint64_t size) {
  return checked(retried([&] { return ::ftruncate(file, static_cast<off_t>(size)); }));
}

Result<void> PosixFileOps::reserve(int file, std::uint64_t offset, std::uint64_t size) {
  const int result = retried([&] {
    return ::fallocate(file, FALLOC_FL_KEEP_SIZE, static_cast<off_t>(offset),
                       static_cast<off_t>(size));
  });
  return checked(result < 0 && (errno == EOPNOTSUPP || errno == ENOSYS) ? 0 : result);
}

Result<void> PosixFileOps::write_back(int file, std::uint64_t offset, std::uint64_t size,
                                      bool waits) {
  const unsigned flags =
      waits ? SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER
            : SYNC_FILE_RANGE_WRITE;
  const int result = retried([&] {
    return ::sync_file_range(file, static_cast<off_t>(offset), static_cast<off_t>(size), flags);
  });
  // A seccomp filter answers EPERM.
  const bool is_unknown =
      errno == ENOSYS || errno == EOPNOTSUPP || errno == EINVAL || errno == EPERM;
  return checked(result < 0 && is_unknown ? 0 : result);
}

Result<void> PosixFileOps::sync(int file) {
  return checked(retried([&] { return ::fsync(file); }));
}

Result<void> PosixFileOps::sync_directory(const std::string& path) {
  const int directory =
      retried([&] { return ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); });
  if (directory < 0) return from_errno(errno);
  const auto result = checked(retried([&] { return ::fsync(directory); }));
  ::close(directory);
  return result;
}

Result<void> PosixFileOps::set_read_only(int file) {
  static_cast<void>(::futimens(file, marked_times().data()));
  // A mount may link to the file, and a program does not start while its file is open for writing.
  const int reader = ::open(descriptor_path(file).c_str(), O_RDONLY | O_CLOEXEC);
  if (reader >= 0) {
    static_cast<void>(::dup3(reader, file, O_CLOEXEC));
    ::close(reader);
  }
  return checked(retried([&] { return ::fchmod(file, 0444); }));
}

Result<void> PosixFileOps::set_writable(int file) {
  return checked(retried([&] { return ::fchmod(file, 0644); }));
}

Result<void> PosixFileOps::touch(const std::string& path) {
  struct stat info {};
  if (const auto found = checked(::lstat(path.c_str(), &info)); !found || info.st_nlink > 1)
    return found;
  const bool is_marked = info.st_mtim.tv_nsec % FileStat::ns_per_ms == FileStat::mark_ns;
  const auto times = marked_times();
  return checked(
      ::utimensat(AT_FDCWD, path.c_str(), is_marked ? times.data() : nullptr, AT_SYMLINK_NOFOLLOW));
}

Result<FileStat> PosixFileOps::stat(const std::string& path) {
  struct stat info {};
  if (::lstat(path.c_str(), &info) < 0) return from_errno(errno);
  return to_file_stat(info);
}

Result<FileStat> PosixFileOps::stat_open(int file) {
  struct stat info {};
  if (::fstat(file, &info) < 0) return from_errno(errno);
  return to_file_stat(info);
}

Result<void> PosixFileOps::rename(const std::string& from, const std::string& to) {
  return checked(::rename(from.c_str(), to.c_str()));
}

Result<void> PosixFileOps::unlink(const std::string& path) {
  return checked(::unlink(path.c_str()));
}

Result<void> PosixFileOps::remove_directory(const std::string& path) {
  return checked(::rmdir(path.c_str()));
}

Result<void> PosixFileOps::make_directory(const std::string& path) {
  if (::mkdir(path.c_str(), 0755) == 0) return {};
  if (errno != EEXIST) return from_errno(errno);
  struct stat info {};
  if (::stat(path.c_str(), &info) < 0) return from_errno(errno);
  if (!S_ISDIR(info.st_mode)) return CacheError::io;
  return {};
}

Result<std::vector<std::string>> PosixFileOps::list(const std::string& path) {
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(::opendir(path.c_str()), &::closedir);
  if (!directory) return from_errno(errno);
  std::vector<std::string> names;
  for (;;) {
    errno = 0;
    const dirent* entry = ::readdir(directory.get());
    if (entry == nullptr) break;
    std::string name(entry->d_name);
    if (name != "." && name != "..") names.push_back(std::move(name));
  }
  if (errno != 0) return from_errno(errno);
  std::sort(names.begin(), names.end());
  return names;
}

Result<void> PosixFileOps::lock(int file) {
  if (retried([&] { return ::flock(file, LOCK_EX | LOCK_NB); }) == 0) return {};
  if (errno == EWOULDBLOCK) return CacheError::locked;
  return from_errno(errno);
}

Result<DiskStats> PosixFileOps::disk_stats(const std::string& path) {
  struct statvfs info {};
  if (retried([&] { return ::statvfs(path.c_str(), &info); }) < 0) return from_errno(errno);
  return DiskStats{.total_bytes = std::uint64_t{info.f_blocks} * info.f_frsize,
                   .free_bytes = std::uint64_t{info.f_bavail} * info.f_frsize};
}

void PosixFileOps::advise(int file, std::uint64_t offset, std::uint64_t size, FileAdvice advice) {
  // A hint: where the file system knows none, nothing is lost.
  static_cast<void>(::posix_fadvise(
      file, static_cast<off_t>(offset), static_cast<off_t>(size),
      advice == FileAdvice::sequential ? POSIX_FADV_SEQUENTIAL : POSIX_FADV_DONTNEED));
}

FileOps& posix_file_ops() {
  static PosixFileOps ops;
  return ops;
}

File& File::operator=(File&& other) noexcept {
  if (this == &other) return *this;
  reset();
  ops_ = other.ops_;
  descriptor_ = other.descriptor_;
  other.ops_ = nullptr;
  return *this;
}

Result<File> File::open(FileOps& ops, const std::string& path, OpenMode mode) {
  const auto descriptor = ops.open(path, mode);
  if (!descriptor) return descriptor.error();
  return File(ops, *descriptor);
}

void File::reset() {
  if (ops_ != nullptr) ops_->close(descriptor_);
  ops_ = nullptr;
}

Result<std::size_t> File::pread(MutableByteView out, std::uint64_t offset) const {
  return ops_->pread(descriptor_, out, offset);
}

Result<void> File::pread_exactly(MutableByteView out, std::uint64_t offset) const {
  const auto count = ops_->pread(descriptor_, out, offset);
  if (!count) return count.error();
  if (*count != out.size()) return CacheError::corrupt;
  return {};
}

Result<Bytes> File::read_all(std::uint64_t bytes_max) const {
  const auto status = stat();
  if (!status) return status.error();
  if (!status->regular || status->size > bytes_max) return CacheError::corrupt;
  Bytes bytes(status->size);
  if (const auto read = pread_exactly(bytes, 0); !read) return read.error();
  return bytes;
}

Result<void> File::pwrite(ByteView bytes, std::uint64_t offset) const {
  return pwrite(ByteViews(&bytes, 1), offset);
}
Result<void> File::truncate(std::uint64_t size) const { return ops_->truncate(descriptor_, size); }
Result<void> File::sync() const { return ops_->sync(descriptor_); }
Result<void> File::set_read_only() const { return ops_->set_read_only(descriptor_); }
Result<void> File::lock() const { return ops_->lock(descriptor_); }

Result<bool> File::is_at(const std::string& path) const {
  const auto named = ops_->stat(path);
  if (!named && named.error() == CacheError::not_found) return false;
  const auto own = named ? stat() : named;
  if (!own) return {boost::system::in_place_error, own.error()};
  return own->inode == named->inode;
}

void File::advise(std::uint64_t offset, std::uint64_t size, FileAdvice advice) const {
  ops_->advise(descriptor_, offset, size, advice);
}

}  // namespace waggle::cache
