// Every entry has the rights, because the target may exist and be open to all.
#include "mirror/publications/tree_copy_driver.hpp"

#include "base/crypto/sha256.hpp"
#include "base/io/user_ids_driver.hpp"
#include "mirror/huggingface/file_hasher_driver.hpp"
#include "mirror/huggingface/snapshot_directory_driver.hpp"

#include <fcntl.h>
#include <sodium.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#include <filesystem>

namespace waggle::mirror {
namespace {

std::string proc_path_of(int descriptor) { return "/proc/self/fd/" + std::to_string(descriptor); }

}  // namespace

TreeCopy::TreeCopy(std::string shown, Options options)
    : shown_(std::move(shown)),
      options_(std::move(options)),
      staged_(".waggle-" + std::to_string(randombytes_random())) {}

ModelResult<TreeCopy> TreeCopy::open(const std::string& root, const std::string& relative,
                                     Options options) {
  const std::filesystem::path path = std::filesystem::path(root) / relative;
  TreeCopy copy(relative.empty() ? root : path.string(), std::move(options));
  copy.target_.reset(::open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (copy.target_.is_open() && !relative.empty()) {
    SnapshotOptions parents;
    parents.is_world_readable = true;
    const Descriptor parent = open_directory_of(copy.target_.get(), relative, &parents);
    if (!parent.is_open() ||
        (!copy.make_directory(parent.get(), path.filename()) && errno != EEXIST))
      return copy.failure("create", copy.shown_, errno);
    copy.target_ = open_directory_of(parent.get(), path.filename().string() + "/", nullptr);
  }
  if (!copy.target_.is_open()) return file_error("open", copy.shown_);
  return copy;
}

ModelResult<std::string> TreeCopy::check(const std::vector<TreeEntry>& entries) const {
  std::string closed = admits_readers(target_.get()) ? "" : shown_;
  for (const TreeEntry& entry : entries) {
    const Descriptor existing = open_directory_of(target_.get(), entry.path + "/", nullptr);
    if (!existing.is_open()) continue;
    const std::string shown = shown_ + "/" + entry.path;
    std::error_code error;
    if (entry.kind == TreeEntry::Kind::directory) {
      if (closed.empty() && !admits_readers(existing.get())) closed = shown;
    } else if (!std::filesystem::is_empty(proc_path_of(existing.get()), error)) {
      return failure("write", shown, EISDIR);
    }
  }
  const std::string warning = quote_name(closed) +
                              " exists and keeps its rights, which may keep this version's readers "
                              "out; change them, or name a new directory";
  return {boost::system::in_place_value, closed.empty() ? "" : warning};
}

ModelResult<void> TreeCopy::add(const TreeEntry& entry, int source, std::uint64_t offset) const {
  const std::string name = std::filesystem::path(entry.path).filename();
  const std::string shown = shown_ + "/" + entry.path;
  const Descriptor directory = open_directory_of(target_.get(), entry.path, nullptr);
  if (!directory.is_open()) return file_error("write", shown);
  const int parent = directory.get();
  if (entry.kind == TreeEntry::Kind::directory) {
    if (open_directory_of(parent, name + "/", nullptr).is_open()) return {};
    ::unlinkat(parent, name.c_str(), 0);
    // Another copy into the same target may have made it just now.
    if (make_directory(parent, name) || errno == EEXIST) return {};
    return failure("create", shown, errno);
  }
  const bool is_staged = entry.is_file()
                             ? stage_file(entry, parent, source, offset)
                             : ::symlinkat(entry.target.c_str(), parent, staged_.c_str()) == 0;
  if (is_staged) ::unlinkat(parent, name.c_str(), AT_REMOVEDIR);
  if (is_staged && ::renameat(parent, staged_.c_str(), parent, name.c_str()) == 0) return {};
  const int number = errno;
  ::unlinkat(parent, staged_.c_str(), 0);
  ModelError problem = failure("write", shown, number);
  problem.is_corrupt = number == EBADMSG;
  if (problem.is_corrupt)
    problem.message = "the cached copy of " + quote_name(entry.path) + " is damaged";
  return problem;
}

ModelResult<void> TreeCopy::sync() const {
  if (::syncfs(target_.get()) != 0) return file_error("write", shown_);
  return {};
}

std::optional<std::uint32_t> TreeCopy::other_reader() const {
  return options_.reader == 0U || options_.reader == ::geteuid() ? std::nullopt : options_.reader;
}

bool TreeCopy::admits_readers(int directory) const {
  struct stat status {};
  if (::fstat(directory, &status) != 0 || (status.st_mode & S_IXOTH) != 0) return true;
  if (const auto reader = other_reader())
    return status.st_uid == *reader || admits_only(directory, *reader);
  return (options_.mode & S_IXOTH) == 0;
}

ModelError TreeCopy::failure(const std::string& action, const std::string& path, int number) const {
  ModelError problem = file_error(action, path, number);
  if (number == EISDIR)
    problem.message += "; this version has a file there, so remove the directory";
  if (number == EOPNOTSUPP && other_reader())
    problem.message += "; a private copy needs a file system with POSIX ACLs";
  return problem;
}

bool TreeCopy::set_rights(int descriptor, mode_t allowed) const {
  if (const auto reader = other_reader())
    return admit_only(proc_path_of(descriptor), *reader) &&
           ::fchmod(descriptor, 0750U & allowed) == 0;
  return !options_.ignores_umask || ::fchmod(descriptor, options_.mode & allowed) == 0;
}

bool TreeCopy::make_directory(int parent, const std::string& name) const {
  if (::mkdirat(parent, name.c_str(), options_.mode) != 0) return false;
  const Descriptor made = open_directory_of(parent, name + "/", nullptr);
  return made.is_open() && set_rights(made.get(), 0777);
}

bool TreeCopy::stage_file(const TreeEntry& entry, int parent, int source,
                          std::uint64_t offset) const {
  const mode_t allowed = entry.kind == TreeEntry::Kind::executable ? 0777 : 0666;
  // A crash leaves nothing of a file without a name. Not every file system has those.
  Descriptor out(::openat(parent, ".", O_RDWR | O_TMPFILE | O_CLOEXEC, options_.mode & allowed));
  const std::string unnamed = proc_path_of(out.get());
  const bool is_unnamed = ::access(unnamed.c_str(), F_OK) == 0;
  if (!is_unnamed)
    out.reset(::openat(parent, staged_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC,
                       options_.mode & allowed));
  if (!out.is_open() || !set_rights(out.get(), allowed)) return false;
  auto at = static_cast<off_t>(offset);
  for (std::uint64_t left = entry.size; left > 0;) {
    const ssize_t count =
        ::sendfile(out.get(), source, &at, std::min<std::uint64_t>(left, 16 * limits::MiB));
    if (count < 0) return false;
    left -= static_cast<std::uint64_t>(count);
    if (count > 0 && options_.goes_on(static_cast<std::uint64_t>(count))) continue;
    errno = count > 0 ? EINTR : EBADMSG;
    return false;
  }
  if (entry.size > 0 && entry.digest != Digest() && !verify(entry, out.get())) return false;
  const std::array<timespec, 2> times{
      {{0, UTIME_OMIT}, {static_cast<time_t>(entry.modified_seconds), 0}}};
  ::futimens(out.get(), times.data());
  if (is_unnamed &&
      ::linkat(AT_FDCWD, unnamed.c_str(), parent, staged_.c_str(), AT_SYMLINK_FOLLOW) != 0)
    return false;
  return ::close(out.release()) == 0;
}

bool TreeCopy::verify(const TreeEntry& entry, int file) const {
  Sha256 hash;
  const auto read = read_pieces(
      file, [this] { return !options_.goes_on(0); },
      [&hash](ByteView piece) {
        hash.update(piece);
        return true;
      });
  if (read && hash.finish() == entry.digest) return true;
  errno = read ? EBADMSG : read.error().value();
  return false;
}

}  // namespace waggle::mirror
