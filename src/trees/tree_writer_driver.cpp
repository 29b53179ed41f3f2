// The staging directory is flat: KEY.part grows and becomes KEY when it is verified, where KEY is a
// hash of path and content. All paths are opened one segment at a time, relative to a descriptor.
#include "trees/tree_writer_driver.hpp"

#include "base/limits.hpp"
#include "trees/file_hasher_driver.hpp"
#include "trees/file_names.hpp"
#include "trees/mount_point_driver.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <fmt/format.h>
#include <algorithm>
#include <array>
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
constexpr std::size_t staged_name_bytes_max = 200;
constexpr const char* staged_tree = "tree";

/// Unlike is_safe_path() it allows all characters, as publications do.
bool stays_in_tree(const std::string& path) {
  const std::string framed = "/" + path + "/";
  return path.find('\0') == std::string::npos &&
         std::ranges::none_of(std::array{"//", "/./", "/../"}, [&](const char* part) {
           return framed.find(part) != std::string::npos;
         });
}

mode_t allowed_mode(const TreeFile& file) {
  return file.kind == TreeFile::Kind::file ? 0666 : 0777;
}

std::string last_segment(const std::string& path) { return path.substr(path.rfind('/') + 1); }

/// In a shared directory such as /tmp, its owner could replace files after they were verified.
bool belongs_to_stranger(int parent, int staging) {
  struct stat outer {};
  struct stat inner {};
  return ::fstat(parent, &outer) == 0 && (outer.st_mode & S_ISVTX) != 0 &&
         ::fstat(staging, &inner) == 0 && inner.st_uid != ::geteuid();
}

bool has_entry(int directory, const std::string& name) {
  struct stat status {};
  return ::fstatat(directory, name.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0;
}

/// Also replaces an empty directory. @return 0 or an errno
int move_entry(int from, const std::string& key, int to, const std::string& name) {
  const auto move = [&] { return ::renameat(from, key.c_str(), to, name.c_str()) == 0; };
  return move() || (errno == EISDIR && ::unlinkat(to, name.c_str(), AT_REMOVEDIR) == 0 && move())
             ? 0
             : errno;
}

/// What a new file inherits from its directory: the group and the default ACL.
std::pair<std::optional<gid_t>, std::string> inheritance_of(int directory) {
  struct stat status {};
  const bool has_group = ::fstat(directory, &status) == 0 && (status.st_mode & S_ISGID) != 0;
  std::array<char, 4096> acl{};
  const ssize_t size = ::fgetxattr(directory, "system.posix_acl_default", acl.data(), acl.size());
  return {has_group ? std::optional(status.st_gid) : std::nullopt,
          std::string(acl.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0)))};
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

FileResult<TreeWriter> TreeWriter::open(const std::string& target, TreeOptions options) {
  namespace fs = std::filesystem;
  if (const auto outside = check_outside_volumes(target); !outside) return outside.error();
  std::error_code error;
  fs::path path = fs::absolute(target, error);
  if (!error) path = fs::weakly_canonical(path, error);
  if (!path.has_filename()) path = path.parent_path();
  if (!error && fs::exists(path, error)) return open_below(path, "", std::move(options));
  if (!error) fs::create_directories(path.parent_path(), error);
  if (error) return file_error("create", target, error.value());
  return open_unchecked(path.parent_path(), path.filename(), std::move(options));
}

FileResult<TreeWriter> TreeWriter::open_below(const std::string& root, const std::string& relative,
                                              TreeOptions options) {
  if (!relative.empty() && !is_safe_path(relative))
    return FileError{quote_name(relative) + " is not a plain path below " + quote_name(root)};
  return open_unchecked(root, relative, std::move(options));
}

FileResult<TreeWriter> TreeWriter::open_unchecked(const std::string& root,
                                                  const std::string& relative,
                                                  TreeOptions options) {
  TreeWriter directory;
  directory.options_ = std::move(options);
  directory.shown_ = relative.empty() ? root : (std::filesystem::path(root) / relative).string();
  directory.name_ = relative.empty() ? "." : last_segment(relative);
  const Descriptor base(::open(root.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!base.is_open()) return file_error("open", root);
  const TreeRights parents =
      directory.options_.rights.ignores_umask ? TreeRights::world_readable() : TreeRights();
  directory.parent_ = open_directory_of(base.get(), relative, &parents);
  if (!directory.parent_.is_open()) return file_error("create", directory.shown_);
  if (const auto locked = directory.lock_staging(); !locked) return locked.error();
  directory.leftovers_ = std::make_unique<Leftovers>(directory.staging_.get());
  directory.copies_ = std::make_unique<LocalCopies>(directory.target_.get());
  return directory;
}

bool TreeWriter::may_be_in_use(const std::string& target) {
  std::error_code error;
  const auto path = (std::filesystem::absolute(target, error) / "..").lexically_normal();
  return std::filesystem::exists(path, error);
}

TreeWriter::~TreeWriter() {
  if (staging_.is_open()) ::unlinkat(staging_parent(), staging_name().c_str(), AT_REMOVEDIR);
}

std::string TreeWriter::staging_name() const {
  if (target_.is_open()) return options_.staging_name;
  const bool is_long = name_.size() > staged_name_bytes_max;
  return "." + (is_long ? sha256_of(as_bytes(name_)).hex() : name_) + options_.staging_name;
}

std::string TreeWriter::staging_path() const {
  const std::filesystem::path target = shown_;
  return ((target_.is_open() ? target : target.parent_path()) / staging_name()).string();
}

void TreeWriter::choose_staging_name(const std::string& usual) {
  const std::string own = usual + "-" + std::to_string(::geteuid());
  options_.staging_name = own;
  if (has_entry(staging_parent(), staging_name())) return;
  options_.staging_name = usual;
  const Descriptor staging(::openat(staging_parent(), staging_name().c_str(), directory_flags));
  if (staging.is_open() ? belongs_to_stranger(staging_parent(), staging.get()) : errno == EACCES)
    options_.staging_name = own;
}

void TreeWriter::rename_staging() {
  const std::string old_name = staging_name();
  options_.staging_name += "-moved";
  remove_staged(staging_parent(), staging_name().c_str());
  ::renameat(staging_parent(), old_name.c_str(), staging_parent(), staging_name().c_str());
}

FileResult<void> TreeWriter::lock_staging() {
  const std::string usual = options_.staging_name;
  // Each attempt starts afresh: the other writer creates the target and removes its staging.
  for (bool has_waited = false;
       !options_.hashing.is_cancelled || !options_.hashing.is_cancelled();) {
    target_.reset(::openat(parent_.get(), name_.c_str(), directory_flags));
    if (!target_.is_open() && errno != ENOENT) return file_error("open", shown_);
    choose_staging_name(usual);
    const std::string name = staging_name();
    if (::mkdirat(staging_parent(), name.c_str(), 0700) != 0 && errno != EEXIST)
      return file_error(target_.is_open() ? "write in" : "create", shown_);
    Descriptor staging(::openat(staging_parent(), name.c_str(), directory_flags));
    if (!staging.is_open() && errno == ENOENT) continue;
    if (!staging.is_open()) return file_error("open " + quote_name(name) + " for", shown_);
    if (belongs_to_stranger(staging_parent(), staging.get()))
      return FileError{quote_name(name) + " for " + quote_name(shown_) + " is another user's"};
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

std::string TreeWriter::staged_key(const TreeFile& file) const {
  std::string text = file.hash + " " + file.path;
  if (file.modified_seconds)
    text += fmt::format("/ {} {} {}", *file.modified_seconds,
                        options_.rights.mode_of(allowed_mode(file)),
                        options_.rights.reader.value_or(0));
  return sha256_of(as_bytes(text)).hex();
}

FileResult<Descriptor> TreeWriter::open_parent(const TreeFile& file) const {
  if (!stays_in_tree(file.path) || (file.path + "/").starts_with(options_.staging_name + "/"))
    return FileError{quote_name(file.path) + " cannot be a file's name; exclude it"};
  if (!target_.is_open()) return Descriptor();
  const std::string path = shown_ + "/" + file.path;
  Descriptor directory = open_directory_of(target_.get(), file.path, nullptr);
  if (!directory.is_open()) {
    const bool is_replaced = lists_directories_ && (errno == ENOTDIR || errno == ELOOP);
    if (errno != ENOENT && !is_replaced) return file_error("write", path);
    return directory;
  }
  const std::string name = last_segment(file.path);
  struct stat status {};
  std::error_code error;
  if (file.kind == TreeFile::Kind::directory ||
      ::fstatat(directory.get(), name.c_str(), &status, AT_SYMLINK_NOFOLLOW) != 0 ||
      S_ISREG(status.st_mode) || S_ISLNK(status.st_mode) ||
      (S_ISDIR(status.st_mode) &&
       std::filesystem::is_empty(descriptor_path(directory.get()) + "/" + name, error)))
    return directory;
  return FileError{quote_name(path) +
                   " is a directory or special file, so it is not replaced; this version has a "
                   "file there, so remove the " +
                   (S_ISDIR(status.st_mode) ? "directory" : "file")};
}

bool TreeWriter::has_content(int descriptor, const TreeFile& file, bool is_staged) const {
  struct stat status {};
  if (::fstat(descriptor, &status) != 0 || !S_ISREG(status.st_mode) ||
      static_cast<std::uint64_t>(status.st_size) != file.size)
    return false;
  const Marked mark = mark_of(descriptor, file);
  if (mark == Marked::sealed || mark == Marked::other) return mark == Marked::sealed;
  // Nobody else writes to a staged file. A version has no hash, and 0.5.0 has made no seals.
  if (mark == Marked::unsealed && (is_staged || is_version_hash(file.hash))) return true;
  // To copy a publication's large file from the cluster is quicker than to hash it in order.
  const bool fetches_anew = mark == Marked::unknown && gets_mark(file) && file.modified_seconds &&
                            !guard_.may_be_last_copy;
  return !is_version_hash(file.hash) && !fetches_anew &&
         has_hash(descriptor, file, options_.hashing);
}

FileResult<void> TreeWriter::check_guard(int directory, const TreeFile& entry) const {
  if (guard_.rule == TreeGuard::Rule::keeps_nothing) return {};
  const std::string name = last_segment(entry.path);
  std::error_code error;
  const std::string target =
      std::filesystem::read_symlink(descriptor_path(directory) + "/" + name, error);
  std::optional<Digest> content = TreeGuard::content_of_link(target);
  if (error) {
    struct stat status {};
    if (::fstatat(directory, name.c_str(), &status, AT_SYMLINK_NOFOLLOW) != 0 ||
        !S_ISREG(status.st_mode))
      return {};
    const Descriptor existing(::openat(directory, name.c_str(), existing_file_flags));
    content = sha256_of_file(existing.get(), options_.hashing);
  }
  if (content && !guard_.keeps(*content)) return {};
  return FileError{"no live node has the newest version, and " +
                   quote_name(shown_ + "/" + entry.path) +
                   " may be its last copy, so nothing was changed; start the node that published "
                   "it, or name an older version as NAME@VERSION"};
}

bool TreeWriter::keep_existing(int existing, const TreeFile& file) const {
  // A change of a hard link's rights or time would show in another tree.
  struct stat status {};
  if (::fstat(existing, &status) != 0 ||
      (file.modified_seconds &&
       (status.st_nlink > 1 || status.st_uid != ::geteuid() ||
        (status.st_mode & ALLPERMS) != options_.rights.mode_of(allowed_mode(file)))) ||
      !has_content(existing, file, false) ||
      (file.modified_seconds && !options_.rights.apply(existing, allowed_mode(file))))
    return false;
  if (file.modified_seconds && (status.st_mtime != static_cast<time_t>(*file.modified_seconds) ||
                                (gets_mark(file) && mark_of(existing, file) == Marked::unknown)))
    StagedFile::stamp(existing, file);
  if (mark_of(existing, file) == Marked::unsealed) seals_->add(existing);
  return true;
}

FileResult<TreeWriter::State> TreeWriter::has(const TreeFile& file) const {
  const auto directory = open_parent(file);
  if (!directory) return directory.error();
  const std::string key = staged_key(file);
  leftovers_->claim(key);
  Descriptor existing;
  if (directory->is_open()) {
    const int flags = existing_file_flags & ~(options_.keeps_right_links ? O_NOFOLLOW : 0);
    existing.reset(::openat(directory->get(), last_segment(file.path).c_str(), flags));
    if (keep_existing(existing.get(), file)) {
      ::unlinkat(staging_.get(), key.c_str(), 0);
      return State::present;
    }
    // Found only during the renames, this would leave a mix of two versions.
    if (::faccessat(directory->get(), ".", W_OK, 0) != 0)
      return file_error("write", shown_ + "/" + file.path);
    if (const auto checked = check_guard(directory->get(), file); !checked) return checked.error();
  }
  const Descriptor staged(::openat(staging_.get(), key.c_str(), existing_file_flags));
  if (has_content(staged.get(), file, true)) return State::present;
  // The file in its place may differ only in its rights.
  if (!guard_.may_be_last_copy || !has_content(existing.get(), file, false))
    existing = copies_->find(file, options_.hashing);
  return existing.is_open() && stage_from(existing.get(), file) ? State::present : State::missing;
}

FileResult<StagedFile> TreeWriter::begin(const TreeFile& file) const {
  if (file.hash.empty())
    return FileError{"the Hub gives no hash for " + quote_name(file.path) + "; is it gated?"};
  const std::string key = staged_key(file);
  leftovers_->make_room(key, file.size);
  const std::string name = key + ".part";
  constexpr int flags = O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
  const mode_t mode = options_.rights.mode & allowed_mode(file);
  Descriptor partial(::openat(staging_.get(), name.c_str(), flags, mode));
  struct stat status {};
  // Only a file of its own is continued: writing to a hard link would change another file.
  if (::fstat(partial.get(), &status) != 0 || !S_ISREG(status.st_mode) || status.st_nlink > 1 ||
      static_cast<std::uint64_t>(status.st_size) > file.size) {
    ::unlinkat(staging_.get(), name.c_str(), 0);
    partial.reset(::openat(staging_.get(), name.c_str(), flags | O_EXCL, mode));
  }
  if (!partial.is_open() || !options_.rights.apply(partial.get(), allowed_mode(file)))
    return file_error("write", shown_ + "/" + file.path);
  return StagedFile(file, staging_.get(), key, std::move(partial), options_.hashing);
}

FileResult<TreeWriter::Method> TreeWriter::copy(const TreeFile& file, int source) const {
  auto staged = begin(file);
  if (!staged) return staged.error();
  FileResult<void> written = staged->restart(StagedFile::Check::at_end);
  const Method method = written && staged->clone(source) ? Method::reflink : Method::copy;
  if (written && method == Method::copy) written = staged->append(source, 0, file.size);
  if (written) written = staged->finish();
  if (!written) return written.error();
  return method;
}

FileResult<void> TreeWriter::duplicate(const TreeFile& finished, const TreeFile& file) const {
  const Descriptor source(
      ::openat(staging_.get(), staged_key(finished).c_str(), existing_file_flags));
  return stage_from(source.get(), file);
}

FileResult<void> TreeWriter::stage_from(int source, const TreeFile& file) const {
  auto staged = begin(file);
  if (!staged) return staged.error();
  FileResult<void> written = staged->restart(StagedFile::Check::never);
  if (written) written = staged->append(source, 0, file.size);
  return written ? staged->finish() : written;
}

FileResult<void> TreeWriter::add_entry(const TreeFile& entry) const {
  if (entry.kind <= TreeFile::Kind::executable) {
    const auto state = has(entry);
    if (!state) return state.error();
    if (*state == State::present) return {};
    auto staged = begin(entry);
    return staged ? staged->finish() : staged.error();
  }
  const auto parent = open_parent(entry);
  if (!parent) return parent.error();
  if (const auto checked = check_guard(parent->get(), entry); !checked) return checked;
  if (entry.kind == TreeFile::Kind::directory) return {};
  const std::string key = staged_key(entry);
  leftovers_->claim(key);
  ::unlinkat(staging_.get(), key.c_str(), 0);
  if (::symlinkat(entry.target.c_str(), staging_.get(), key.c_str()) != 0)
    return file_error("make the symbolic link", shown_ + "/" + entry.path);
  return {};
}

FileResult<std::string> TreeWriter::add_entries(std::span<const TreeFile> entries) {
  const TreeRights& rights = options_.rights;
  std::string closed = rights.admits_readers(target_.get()) ? "" : shown_;
  for (const TreeFile& entry : entries) {
    if (entry.path == options_.staging_name) rename_staging();
    if (const auto added = add_entry(entry); !added) return added.error();
    if (entry.kind != TreeFile::Kind::directory) continue;
    lists_directories_ = true;
    if (closed.empty() &&
        !rights.admits_readers(open_directory_of(target_.get(), entry.path + "/", nullptr).get()))
      closed = shown_ + "/" + entry.path;
  }
  const std::string warning = quote_name(closed) +
                              " exists and keeps its rights, which may keep this version's readers "
                              "out; change them, or name a new directory";
  return {boost::system::in_place_value, closed.empty() ? "" : warning};
}

FileResult<void> TreeWriter::recreate(const TreeFile& file, int directory) const {
  const std::string key = staged_key(file);
  const std::string name = last_segment(file.path);
  const std::string complete = options_.staging_name + "-" + key;
  const std::string partial = complete + ".part";
  const auto failure = [&] { return file_error("write", shown_ + "/" + file.path); };
  const auto make = [&]() -> FileResult<void> {
    if (file.kind == TreeFile::Kind::link)
      return ::symlinkat(file.target.c_str(), directory, complete.c_str()) == 0 ? FileResult<void>()
                                                                                : failure();
    const Descriptor source(::openat(staging_.get(), key.c_str(), existing_file_flags));
    Descriptor target(::openat(directory, partial.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC,
                               options_.rights.mode & allowed_mode(file)));
    if (!target.is_open() || !options_.rights.apply(target.get(), allowed_mode(file)))
      return failure();
    StagedFile copy(file, directory, complete, std::move(target), {});
    FileResult<void> written = copy.restart(StagedFile::Check::never);
    if (written) written = copy.append(source.get(), 0, file.size);
    return written ? copy.finish() : written;
  };
  const auto clean_up = [&] {
    ::unlinkat(directory, partial.c_str(), 0);
    ::unlinkat(directory, complete.c_str(), 0);
  };
  clean_up();
  FileResult<void> made = make();
  if (made) ::unlinkat(directory, name.c_str(), AT_REMOVEDIR);
  if (made && ::renameat(directory, complete.c_str(), directory, name.c_str()) != 0)
    made = failure();
  clean_up();
  if (made) ::unlinkat(staging_.get(), key.c_str(), 0);
  return made;
}

FileResult<void> TreeWriter::move_files(std::span<const TreeFile> files, int root) const {
  const auto inheritance = inheritance_of(root);
  for (const TreeFile& file : files) {
    if (!stays_in_tree(file.path)) return FileError{quote_name(file.path) + " is not a safe path"};
    const std::string name = last_segment(file.path);
    const std::string shown = shown_ + "/" + file.path;
    const Descriptor directory = open_directory_of(root, file.path, &options_.rights);
    if (!directory.is_open()) return file_error("write", shown);
    if (file.kind == TreeFile::Kind::directory) {
      ::unlinkat(directory.get(), name.c_str(), 0);
      if (open_directory_of(directory.get(), name + "/", &options_.rights).is_open()) continue;
      return file_error("create", shown);
    }
    const bool inherits_others = target_.is_open() && file.modified_seconds &&
                                 inheritance_of(directory.get()) != inheritance;
    const std::string key = staged_key(file);
    const int error =
        inherits_others ? EXDEV : move_entry(staging_.get(), key, directory.get(), name);
    if (error != 0 && !has_entry(staging_.get(), key) && has_entry(directory.get(), name)) continue;
    if (error != 0 && error != EXDEV) return file_error("write", shown, error);
    if (auto made = error == 0 ? FileResult<void>() : recreate(file, directory.get()); !made)
      return made;
    if (gets_mark(file))
      seals_->add(Descriptor(::openat(directory.get(), name.c_str(), existing_file_flags)).get());
  }
  return {};
}

FileResult<void> TreeWriter::publish(std::span<const TreeFile> files) {
  if (options_.syncs_all && std::ranges::any_of(files, StagedFile::is_synced_later) &&
      ::syncfs(staging_.get()) != 0)
    return file_error("write", shown_);
  // Someone may have made the target meanwhile.
  const Descriptor existing(target_.is_open()
                                ? ::fcntl(target_.get(), F_DUPFD_CLOEXEC, 0)
                                : ::openat(parent_.get(), name_.c_str(), directory_flags));
  if (existing.is_open()) {
    if (const auto moved = move_files(files, existing.get()); !moved) return moved.error();
  } else {
    remove_staged(staging_.get(), staged_tree);
    const Descriptor tree =
        open_directory_of(staging_.get(), std::string(staged_tree) + "/", &options_.rights);
    if (!tree.is_open()) return file_error("create", shown_);
    if (const auto moved = move_files(files, tree.get()); !moved) return moved.error();
    if (::renameat(staging_.get(), staged_tree, parent_.get(), name_.c_str()) != 0)
      return file_error("create", shown_);
  }
  remove_staged(staging_parent(), staging_name().c_str());
  staging_.reset();
  seals_->wait();
  return {};
}

std::string TreeWriter::give_up(const FileError& cause) {
  std::error_code error;
  if (!staging_.is_open() || std::filesystem::is_empty(descriptor_path(staging_.get()), error))
    return cause.is_full ? "free some space, or name another directory" : "";
  const std::string shown = quote_name(staging_path());
  if (!cause.is_full) return "the next run resumes from " + shown;
  remove_staged(staging_parent(), staging_name().c_str());
  staging_.reset();
  return "deleted " + shown +
         ", which had filled the disk; free some space, or name another "
         "directory";
}

}  // namespace waggle::mirror
