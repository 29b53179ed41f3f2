// Directories get mode 0555, so that a symbolic link to the tree is read-only too.
#include "control/snapshots/volume_tree_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/io/selinux_driver.hpp"
#include "base/io/user_ids_driver.hpp"
#include "control/publications/publication.hpp"
#include "mirror/huggingface/file_hasher_driver.hpp"
#include "mirror/huggingface/model_reference.hpp"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <vector>

namespace waggle::node {
namespace {

constexpr mode_t tree_directory_mode = 0555;
constexpr mode_t tree_file_mode = 0444;

mode_t mode_of(const VolumeFile& file) { return file.is_executable ? 0555 : tree_file_mode; }

/// @param source  null: the file gets `text`  @return 0 or an errno
int write_tree_file(const std::string& path, const VolumeFile& wanted,
                    const cache::BlobFile* source, std::string_view text = {}) {
  const Descriptor file(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, tree_file_mode));
  if (!file.is_open() || ::fchmod(file.get(), mode_of(wanted)) != 0) return errno;
  const ssize_t written = ::write(file.get(), text.data(), text.size());
  if (written != std::ssize(text)) return written < 0 ? errno : ENOSPC;
  auto offset =
      static_cast<off_t>(source == nullptr ? 0 : source->file_offset() + wanted.offset.value_or(0));
  const off_t end = offset + static_cast<off_t>(wanted.size);
  while (source != nullptr && offset < end) {
    const ssize_t count =
        ::sendfile(file.get(), source->fd(), &offset, static_cast<std::size_t>(end - offset));
    if (count < 0 && errno != EINTR) return errno;
    if (count == 0) break;
  }
  // The copies of a publication are many, and are synced together.
  return (source == nullptr && text.empty()) || wanted.offset || ::fdatasync(file.get()) == 0
             ? 0
             : errno;
}

}  // namespace

std::uint64_t VolumeTree::inode_of(const Digest& blob) const {
  struct stat status {};
  return ::stat(store_.blob(blob).c_str(), &status) == 0 ? status.st_ino : 0;
}

VolumeLayout VolumeTree::read_layout() const {
  using mirror::StoredListing;
  VolumeLayout layout;
  for (const SnapshotPtr& snapshot : snapshots_) {
    if (Publication::of(*snapshot)) {
      const Digest& digest = snapshot->files.front().digest;
      const auto text = read_file(store_.blob(digest), mirror::TreeManifest::bytes_max);
      const auto manifest = text && sha256_of(as_bytes(*text)) == digest
                                ? mirror::TreeManifest::decode(*text)
                                : std::nullopt;
      if (manifest) layout.add_tree(*manifest);
      if (!manifest) layout.problem = "its manifest is damaged; run the command again";
      continue;
    }
    if (!is_hub_cache_) {
      layout.add_files(*snapshot);
      continue;
    }
    std::optional<StoredListing> listing;
    for (const auto& [name, blob] : snapshot->names) {
      const auto text = read_file(store_.blob(blob.digest), StoredListing::bytes_max);
      if (text && sha256_of(as_bytes(*text)) == blob.digest) listing = StoredListing::decode(*text);
      if (listing) break;
    }
    layout.add_repository(*snapshot, listing);
  }
  return layout;
}

bool VolumeTree::set_writable(const std::string& directory, bool is_writable) const {
  mode_t mode = tree_directory_mode;
  if (directory.empty() && reader_) {
    const bool needs_acl = *reader_ != 0 && *reader_ != ::geteuid();
    if (needs_acl && !admit_only(root_, *reader_)) return false;
    mode = needs_acl ? 0550 : 0500;
  }
  return ::chmod((root_ + "/" + directory).c_str(), is_writable ? mode | S_IWUSR : mode) == 0;
}

int VolumeTree::verify(const VolumeFile& file, const std::string& path) const {
  struct stat status {};
  if (::lstat(path.c_str(), &status) != 0) return errno;
  if (!S_ISREG(status.st_mode) || static_cast<std::uint64_t>(status.st_size) != file.size)
    return EBADMSG;
  cache::FileStat times;
  times.modified_ns = status.st_mtim.tv_nsec;
  const bool is_marked = times.is_unchanged() && (status.st_mode & 0777) == mode_of(file);
  if (is_marked && !hashes_all_ && !file.offset) return 0;
  const Descriptor opened(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!opened.is_open()) return errno;
  mirror::FileHasher hasher({file.path, file.size, file.digest.hex()});
  const auto read = mirror::read_pieces(opened.get(), is_cancelled_, [&hasher](ByteView piece) {
    hasher.update(piece);
    return true;
  });
  if (!read && is_cancelled_()) return ECANCELED;
  if (!read || !hasher.matches()) return EBADMSG;
  if (is_marked) return 0;
  static_cast<void>(cache::posix_file_ops().set_read_only(opened.get()));
  if (!file.offset) return 0;
  // Python uses a .pyc file only if its source has the time that it had at compilation.
  const std::array<timespec, 2> marked{
      {{0, UTIME_OMIT}, {static_cast<time_t>(file.modified_seconds), cache::FileStat::mark_ns}}};
  ::futimens(opened.get(), marked.data());
  if (::fchmod(opened.get(), mode_of(file)) != 0) return errno;
  return 0;
}

int VolumeTree::place(const VolumeFile& file, const std::string& path,
                      const cache::BlobFile* foreign) const {
  const std::string blob = store_.blob(file.blob);
  int number = EXDEV;
  if (foreign != nullptr || file.size == 0) {
    number = write_tree_file(path, file, foreign);
  } else if (!file.offset) {
    number = ::link(blob.c_str(), path.c_str()) == 0 ? 0 : errno;
  }
  if (number == ENOENT) return EBADMSG;
  // Besides the copies: the blob is on another file system, has too many links, or belongs to
  // another user.
  if (number == EXDEV || number == EMLINK || number == EPERM) {
    const auto own =
        cache::BlobFile::open(cache::posix_file_ops(), blob, cache::BlobFile::Store::own);
    if (!own) return own.error() == cache::CacheError::not_found ? EBADMSG : EIO;
    number = write_tree_file(path, file, own->get());
  }
  return number != 0 || (file.size == 0 && !file.offset) ? number : verify(file, path);
}

void VolumeTree::note(Outcome& outcome, const VolumeFile& file, int number) {
  if (number == 0) return;
  std::string cause = std::generic_category().message(number);
  if (number == EBADMSG) cause = "the cached copy is damaged";
  if (number == EEXIST) cause = "another file or a directory has the same name";
  if (outcome.problem.empty())
    outcome.problem = "cannot mount " + mirror::quote_name(file.path) + ": " + cause;
}

std::string VolumeTree::prune(const VolumeLayout& layout, std::set<std::string>& kept) const {
  namespace fs = std::filesystem;
  if (!set_writable("", true)) return {};
  kept.insert("");
  std::map<std::string_view, const VolumeFile*> files;
  for (const VolumeFile& file : layout.files) files[file.path] = &file;
  const auto is_right = [&](const std::string& name, fs::file_type type) {
    const std::string path = root_ + "/" + name;
    if (type == fs::file_type::directory)
      return layout.directories.contains(name) && set_writable(name, true);
    std::error_code unread;
    if (const auto link = layout.links.find(name); link != layout.links.end())
      return fs::read_symlink(path, unread).native() == link->second;
    if (type != fs::file_type::regular) return false;
    if (const auto text = layout.texts.find(name); text != layout.texts.end()) {
      const auto found = read_file(path, text->second.size() + 1);
      return found && *found == text->second;
    }
    const auto file = files.find(name);
    return file != files.end() && (verify(*file->second, path) == 0 || is_cancelled_());
  };
  std::vector<std::string> wrong;
  std::error_code error;
  for (fs::recursive_directory_iterator entry(root_, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().string().substr(root_.size() + 1);
    if (is_right(name, entry->symlink_status(error).type())) {
      kept.insert(name);
    } else {
      wrong.push_back(name);
      entry.disable_recursion_pending();
    }
  }
  for (const std::string& name : wrong) {
    remove(root_ + "/" + name);
    if (fs::exists(fs::symlink_status(root_ + "/" + name, error)))
      return "cannot remove " + mirror::quote_name(name) + ", which another user has added";
  }
  return {};
}

VolumeTree::Outcome VolumeTree::build(const std::map<Digest, cache::BlobHandle>& foreign) const {
  const VolumeLayout layout = read_layout();
  if (!layout.problem.empty()) return {layout.problem};
  std::set<std::string> kept;
  Outcome outcome{prune(layout, kept)};
  if (outcome.problem.empty()) outcome = add_missing(layout, kept, foreign);
  for (const std::string& directory : layout.directories) {
    if (!set_writable(directory, false) && outcome.problem.empty())
      outcome.problem =
          "cannot set the rights of the files: " + std::generic_category().message(errno) +
          "; a private mount needs POSIX ACLs in node.data_dir, and waggled outside a user "
          "namespace";
  }
  const auto is_new_copy = [&kept](const VolumeFile& file) {
    return file.offset && !kept.contains(file.path);
  };
  if (std::ranges::any_of(layout.files, is_new_copy))
    ::syncfs(Descriptor(::open(root_.c_str(), O_RDONLY | O_CLOEXEC)).get());
  return outcome;
}

VolumeTree::Outcome VolumeTree::add_missing(
    const VolumeLayout& layout, const std::set<std::string>& kept,
    const std::map<Digest, cache::BlobHandle>& foreign) const {
  const auto failure = [](const std::string& path, int number) {
    return Outcome{"cannot create " + mirror::quote_name(path) + ": " +
                   std::generic_category().message(number)};
  };
  for (const std::string& directory : layout.directories) {
    const std::string path = root_ + "/" + directory;
    if (!kept.contains(directory) && ::mkdir(path.c_str(), 0700) != 0) return failure(path, errno);
  }
  for (const auto& [name, text] : layout.texts) {
    if (kept.contains(name)) continue;
    if (const int number = write_tree_file(root_ + "/" + name, {}, nullptr, text))
      return failure(name, number);
  }
  for (const auto& [name, target] : layout.links) {
    if (!kept.contains(name) && ::symlink(target.c_str(), (root_ + "/" + name).c_str()) != 0)
      return failure(name, errno);
  }
  Outcome outcome;
  for (const VolumeFile& file : layout.files) {
    if (kept.contains(file.path)) continue;
    const auto other = foreign.find(file.blob);
    const cache::BlobFile* source = other == foreign.end() ? nullptr : other->second.get();
    const std::uint64_t inode = source != nullptr ? source->inode() : inode_of(file.blob);
    const int number = place(file, root_ + "/" + file.path, source);
    if (number == EBADMSG) outcome.damaged.emplace(file.blob, inode);
    note(outcome, file, number);
    if (number != 0 && number != EBADMSG) return outcome;
  }
  return outcome;
}

VolumeTree::Outcome VolumeTree::relink(const std::set<Digest>& blobs) const {
  const VolumeLayout layout = read_layout();
  Outcome outcome{layout.problem};
  // Other users may enter the volume's folder, but not this one.
  const std::string folder = root_ + ".new";
  const std::string staged = folder + "/file";
  remove(folder);
  ::mkdir(folder.c_str(), 0700);
  for (const VolumeFile& file : layout.files) {
    if (!blobs.contains(file.blob)) continue;
    const std::string parent = std::filesystem::path(file.path).parent_path();
    int number = place(file, staged, nullptr);
    if (selinux_label_of(root_) == container_label) set_container_label(staged);
    if (number == 0 && (!set_writable(parent, true) ||
                        ::rename(staged.c_str(), (root_ + "/" + file.path).c_str()) != 0))
      number = errno;
    static_cast<void>(set_writable(parent, false));
    ::unlink(staged.c_str());
    note(outcome, file, number);
  }
  remove(folder);
  return outcome;
}

std::string VolumeTree::label_for_containers() const {
  if (selinux_label_of(store_.root()).empty()) return {};
  bool is_labeled = set_container_label(root_);
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator entry(root_, error), end;
       is_labeled && !error && entry != end; entry.increment(error))
    is_labeled = set_container_label(entry->path());
  return is_labeled ? "" : std::generic_category().message(errno);
}

void VolumeTree::remove(const std::string& root) {
  namespace fs = std::filesystem;
  std::error_code error;
  if (fs::is_directory(fs::symlink_status(root, error))) {
    ::chmod(root.c_str(), 0700);
    for (fs::recursive_directory_iterator entry(root, error), end; !error && entry != end;
         entry.increment(error)) {
      if (!entry->is_symlink(error) && entry->is_directory(error))
        ::chmod(entry->path().c_str(), 0700);
    }
  }
  fs::remove_all(root, error);
}

}  // namespace waggle::node
