// The staging directory is flat: KEY.part grows and becomes KEY when it is verified, where KEY is a
// hash of path and content. All paths are opened one segment at a time, relative to a descriptor.
#include "mirror/huggingface/snapshot_directory_driver.hpp"

#include "base/limits.hpp"
#include "mirror/huggingface/file_hasher_driver.hpp"
#include "mirror/mount_point_driver.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <thread>
#include <utility>

namespace waggle::mirror {
namespace {

constexpr int directory_flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
/// O_NONBLOCK: a FIFO in a file's place must not hang the caller.
constexpr int existing_file_flags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
/// The disk starts to write after this many bytes, so that little is left for the final sync.
constexpr std::uint64_t writeback_bytes = 8 * limits::MiB;
constexpr std::size_t staged_name_bytes_max = 200;
constexpr const char* staged_tree = "tree";

std::string staged_key(const ModelFile& file) {
  return sha256_of(as_bytes(file.hash + " " + file.path)).hex();
}

std::string last_segment(const std::string& path) { return path.substr(path.rfind('/') + 1); }

/// In a shared directory such as /tmp, its owner could replace files after they were verified.
bool belongs_to_stranger(int parent, int staging) {
  struct stat outer {};
  struct stat inner {};
  return ::fstat(parent, &outer) == 0 && (outer.st_mode & S_ISVTX) != 0 &&
         ::fstat(staging, &inner) == 0 && inner.st_uid != ::geteuid();
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the paths that were staged
void remove_staged(int parent, const char* name) {
  if (::unlinkat(parent, name, 0) == 0) return;
  Descriptor directory(::openat(parent, name, directory_flags));
  DIR* entries = directory.is_open() ? ::fdopendir(directory.get()) : nullptr;
  if (entries == nullptr) return;
  const int descriptor = directory.release();
  while (const dirent* entry = ::readdir(entries)) {
    const std::string_view entry_name = entry->d_name;
    if (entry_name != "." && entry_name != "..") remove_staged(descriptor, entry->d_name);
  }
  ::closedir(entries);
  ::unlinkat(parent, name, AT_REMOVEDIR);
}

}  // namespace

ModelError file_error(const std::string& action, const std::string& path, int number) {
  const std::string why = number == ENOTDIR || number == ELOOP
                              ? "a file or symbolic link is where a directory must be; move it away"
                              : std::generic_category().message(number);
  return {"cannot " + action + " " + quote_name(path) + ": " + why};
}

Descriptor open_directory_of(int root, const std::string& path, const SnapshotOptions* creates) {
  Descriptor directory(::fcntl(root, F_DUPFD_CLOEXEC, 0));
  for (std::size_t begin = 0, end = path.find('/'); end != std::string::npos && directory.is_open();
       begin = end + 1, end = path.find('/', begin)) {
    const std::string name = path.substr(begin, end - begin);
    const bool is_new = creates != nullptr && ::mkdirat(directory.get(), name.c_str(), 0777) == 0;
    if (creates != nullptr && !is_new && errno != EEXIST) return Descriptor();
    directory.reset(::openat(directory.get(), name.c_str(), directory_flags));
    if (is_new && creates->is_world_readable && directory.is_open())
      static_cast<void>(::fchmod(directory.get(), 0755));
  }
  return directory;
}

SnapshotFile::SnapshotFile(ModelFile file, int staging, Descriptor descriptor)
    : file_(std::move(file)),
      staging_(staging),
      descriptor_(std::move(descriptor)),
      hasher_(std::make_unique<FileHasher>(file_)) {}
SnapshotFile::SnapshotFile(SnapshotFile&&) noexcept = default;
SnapshotFile& SnapshotFile::operator=(SnapshotFile&&) noexcept = default;

SnapshotFile::~SnapshotFile() {
  struct stat status {};
  if (descriptor_.is_open() && ::fstat(descriptor_.get(), &status) == 0 && status.st_size == 0)
    ::unlinkat(staging_, (staged_key(file_) + ".part").c_str(), 0);
}

ModelResult<void> SnapshotFile::append(ByteView bytes) {
  if (bytes.size() > file_.size - size_) return corrupt();
  const std::uint64_t before = size_;
  while (!bytes.empty()) {
    const ssize_t count =
        ::pwrite(descriptor_.get(), bytes.data(), bytes.size(), static_cast<off_t>(size_));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return file_error("write", file_.path);
    hasher_->update(bytes.first(static_cast<std::size_t>(count)));
    bytes = bytes.subspan(static_cast<std::size_t>(count));
    size_ += static_cast<std::uint64_t>(count);
  }
  if (before / writeback_bytes != size_ / writeback_bytes) {
    const auto length = static_cast<off_t>(size_ - size_ % writeback_bytes);
    static_cast<void>(::sync_file_range(descriptor_.get(), 0, length, SYNC_FILE_RANGE_WRITE));
  }
  return {};
}

ModelResult<void> SnapshotFile::restart() {
  if (::ftruncate(descriptor_.get(), 0) != 0) return file_error("write", file_.path);
  *hasher_ = FileHasher(file_);
  size_ = 0;
  return {};
}

ModelError SnapshotFile::corrupt() {
  if (const auto restarted = restart(); !restarted) return restarted.error();
  return {"the bytes of " + quote_name(file_.path) + " do not match its size and hash", true};
}

ModelResult<void> SnapshotFile::finish() {
  if (size_ != file_.size || !hasher_->matches()) return corrupt();
  if (::fdatasync(descriptor_.get()) != 0) return file_error("write", file_.path);
  mark_verified(descriptor_.get(), file_);
  const std::string key = staged_key(file_);
  if (::renameat(staging_, (key + ".part").c_str(), staging_, key.c_str()) != 0)
    return file_error("write", file_.path);
  descriptor_.reset();
  return {};
}

ModelResult<SnapshotDirectory> SnapshotDirectory::open(const std::string& target,
                                                       SnapshotOptions options) {
  namespace fs = std::filesystem;
  if (const auto outside = check_outside_volumes(target); !outside) return outside.error();
  std::error_code error;
  fs::path path = fs::absolute(target, error);
  if (!error) path = fs::weakly_canonical(path, error);
  if (!path.has_filename()) path = path.parent_path();
  if (!error && fs::exists(path, error)) return open_below(path, "", std::move(options));
  if (!error) fs::create_directories(path.parent_path(), error);
  if (error) return file_error("create", target, error.value());
  return open_below(path.parent_path(), path.filename(), std::move(options));
}

ModelResult<SnapshotDirectory> SnapshotDirectory::open_below(const std::string& root,
                                                             const std::string& relative,
                                                             SnapshotOptions options) {
  if (!relative.empty() && !is_safe_path(relative))
    return ModelError{quote_name(relative) + " is not a plain path below " + quote_name(root)};
  SnapshotDirectory directory;
  directory.options_ = std::move(options);
  directory.shown_ = relative.empty() ? root : (std::filesystem::path(root) / relative).string();
  directory.name_ = relative.empty() ? "." : last_segment(relative);
  const Descriptor base(::open(root.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!base.is_open()) return file_error("open", root);
  directory.parent_ = open_directory_of(base.get(), relative, &directory.options_);
  if (!directory.parent_.is_open()) return file_error("create", directory.shown_);
  if (const auto locked = directory.lock_staging(); !locked) return locked.error();
  return directory;
}

SnapshotDirectory::~SnapshotDirectory() {
  if (staging_.is_open()) ::unlinkat(staging_parent(), staging_name().c_str(), AT_REMOVEDIR);
}

std::string SnapshotDirectory::staging_name() const {
  if (target_.is_open()) return options_.staging_name;
  const bool is_long = name_.size() > staged_name_bytes_max;
  return "." + (is_long ? sha256_of(as_bytes(name_)).hex() : name_) + options_.staging_name;
}

std::string SnapshotDirectory::staging_path() const {
  const std::filesystem::path target = shown_;
  return ((target_.is_open() ? target : target.parent_path()) / staging_name()).string();
}

ModelResult<void> SnapshotDirectory::lock_staging() {
  // Each attempt starts afresh: the other writer creates the target and removes its staging.
  for (bool has_waited = false; !options_.is_cancelled || !options_.is_cancelled();) {
    target_.reset(::openat(parent_.get(), name_.c_str(), directory_flags));
    if (!target_.is_open() && errno != ENOENT) return file_error("open", shown_);
    const std::string name = staging_name();
    if (::mkdirat(staging_parent(), name.c_str(), 0700) != 0 && errno != EEXIST)
      return file_error(target_.is_open() ? "write in" : "create", shown_);
    Descriptor staging(::openat(staging_parent(), name.c_str(), directory_flags));
    if (!staging.is_open() && errno == ENOENT) continue;
    if (!staging.is_open()) return file_error("open " + quote_name(name) + " for", shown_);
    if (belongs_to_stranger(staging_parent(), staging.get()))
      return ModelError{quote_name(name) + " for " + quote_name(shown_) + " is another user's"};
    // A file system without locks is used without them.
    if (::flock(staging.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
      if (!std::exchange(has_waited, true) && options_.on_wait) options_.on_wait();
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
      continue;
    }
    struct stat status {};
    if (::fstatat(staging_parent(), name.c_str(), &status, AT_SYMLINK_NOFOLLOW) != 0) continue;
    staging_ = std::move(staging);
    if (target_.is_open() || ::fstatat(parent_.get(), name_.c_str(), &status, 0) != 0) return {};
    ::unlinkat(parent_.get(), name.c_str(), AT_REMOVEDIR);
    staging_.reset();
  }
  return file_error("write in", shown_, ECANCELED);
}

ModelResult<SnapshotDirectory::State> SnapshotDirectory::has(const ModelFile& file) const {
  if (!is_safe_path(file.path) || (file.path + "/").starts_with(options_.staging_name + "/"))
    return ModelError{quote_name(file.path) + " cannot be a file's name; exclude it"};
  const std::string key = staged_key(file);
  if (target_.is_open()) {
    const std::string path = shown_ + "/" + file.path;
    const Descriptor directory = open_directory_of(target_.get(), file.path, nullptr);
    if (!directory.is_open() && errno != ENOENT) return file_error("write", path);
    const std::string name = last_segment(file.path);
    struct stat status {};
    if (::fstatat(directory.get(), name.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0 &&
        !S_ISREG(status.st_mode) && !S_ISLNK(status.st_mode))
      return ModelError{quote_name(path) +
                        " is a directory or special file, so it is not replaced"};
    const int flags = existing_file_flags & ~(options_.keeps_right_links ? O_NOFOLLOW : 0);
    const Descriptor existing(::openat(directory.get(), name.c_str(), flags));
    if (has_content(existing.get(), file, options_.is_cancelled)) {
      ::unlinkat(staging_.get(), key.c_str(), 0);
      return State::present;
    }
  }
  const Descriptor staged(::openat(staging_.get(), key.c_str(), existing_file_flags));
  return has_content(staged.get(), file, options_.is_cancelled) ? State::present : State::missing;
}

ModelResult<Descriptor> SnapshotDirectory::open_partial(const ModelFile& file) const {
  if (file.hash.empty())
    return ModelError{"the Hub gives no hash for " + quote_name(file.path) + "; is it gated?"};
  const std::string name = staged_key(file) + ".part";
  constexpr int flags = O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
  Descriptor partial(::openat(staging_.get(), name.c_str(), flags, 0666));
  struct stat status {};
  // Only a file of its own is continued: writing to a hard link would change another file.
  if (::fstat(partial.get(), &status) != 0 || !S_ISREG(status.st_mode) || status.st_nlink > 1 ||
      static_cast<std::uint64_t>(status.st_size) > file.size) {
    ::unlinkat(staging_.get(), name.c_str(), 0);
    partial.reset(::openat(staging_.get(), name.c_str(), flags | O_EXCL, 0666));
  }
  if (!partial.is_open()) return file_error("write", shown_ + "/" + file.path);
  if (options_.is_world_readable) static_cast<void>(::fchmod(partial.get(), 0644));
  return partial;
}

ModelResult<SnapshotFile> SnapshotDirectory::begin(const ModelFile& file) const {
  auto partial = open_partial(file);
  if (!partial) return partial.error();
  SnapshotFile writer(file, staging_.get(), std::move(*partial));
  const auto read = read_pieces(writer.descriptor_.get(), options_.is_cancelled, [&](ByteView old) {
    writer.hasher_->update(old);
    writer.size_ += old.size();
    return true;
  });
  if (!read) return file_error("continue", file.path, read.error().value());
  return writer;
}

ModelResult<SnapshotDirectory::Method> SnapshotDirectory::copy(const ModelFile& file,
                                                               int source) const {
  auto partial = open_partial(file);
  if (!partial) return partial.error();
  if (::ftruncate(partial->get(), 0) != 0) return file_error("write", file.path);
  const Method method =
      ::ioctl(partial->get(), FICLONE, source) == 0 ? Method::reflink : Method::copy;
  // begin() hashes what the reflink brought, so a copy that is corrupt on disk is caught as well.
  auto writer = begin(file);
  if (!writer) return writer.error();
  ModelResult<void> written;
  if (method == Method::copy) {
    const auto read = read_pieces(source, options_.is_cancelled, [&](ByteView piece) {
      written = writer->append(piece);
      return written.has_value();
    });
    if (!read) return file_error("read the cached copy of", file.path, read.error().value());
  }
  if (written) written = writer->finish();
  if (!written) return written.error();
  return method;
}

ModelResult<void> SnapshotDirectory::link(const ModelFile& file,
                                          const std::string& destination) const {
  const std::string key = staged_key(file);
  ::unlinkat(staging_.get(), key.c_str(), 0);
  if (::symlinkat(destination.c_str(), staging_.get(), key.c_str()) != 0)
    return file_error("make the symbolic link", shown_ + "/" + file.path);
  return {};
}

ModelResult<void> SnapshotDirectory::move_files(std::span<const ModelFile> files, int root) const {
  for (const ModelFile& file : files) {
    if (!is_safe_path(file.path)) return ModelError{quote_name(file.path) + " is not a safe path"};
    const std::string name = last_segment(file.path);
    const Descriptor directory = open_directory_of(root, file.path, &options_);
    if (!directory.is_open()) return file_error("write", shown_ + "/" + file.path);
    if (::renameat(staging_.get(), staged_key(file).c_str(), directory.get(), name.c_str()) == 0)
      continue;
    const bool is_in_place =
        errno == ENOENT && ::faccessat(directory.get(), name.c_str(), F_OK, 0) == 0;
    if (!is_in_place) return file_error("write", shown_ + "/" + file.path);
  }
  return {};
}

ModelResult<void> SnapshotDirectory::publish(std::span<const ModelFile> files) {
  // Someone may have made the target meanwhile.
  const Descriptor existing(target_.is_open()
                                ? ::fcntl(target_.get(), F_DUPFD_CLOEXEC, 0)
                                : ::openat(parent_.get(), name_.c_str(), directory_flags));
  if (existing.is_open()) {
    if (const auto moved = move_files(files, existing.get()); !moved) return moved.error();
  } else {
    remove_staged(staging_.get(), staged_tree);
    const Descriptor tree =
        open_directory_of(staging_.get(), std::string(staged_tree) + "/", &options_);
    if (!tree.is_open()) return file_error("create", shown_);
    if (const auto moved = move_files(files, tree.get()); !moved) return moved.error();
    if (::renameat(staging_.get(), staged_tree, parent_.get(), name_.c_str()) != 0)
      return file_error("create", shown_);
  }
  remove_staged(staging_parent(), staging_name().c_str());
  staging_.reset();
  return {};
}

}  // namespace waggle::mirror
