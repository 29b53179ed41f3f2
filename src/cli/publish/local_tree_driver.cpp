// A write changes a file's ctime, which no user can set back.
#include "cli/publish/local_tree_driver.hpp"

#include "mirror/huggingface/snapshot_directory_driver.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

namespace waggle::cli {
namespace {

using mirror::ModelError;
using mirror::ModelResult;
using mirror::TreeEntry;
using mirror::TreeManifest;

std::array<std::int64_t, 6> tree_stamp_of(const struct stat& status) {
  if (S_ISDIR(status.st_mode)) return {};
  return {static_cast<std::int64_t>(status.st_ino),
          status.st_size,
          status.st_mtim.tv_sec,
          status.st_mtim.tv_nsec,
          status.st_ctim.tv_sec,
          status.st_ctim.tv_nsec};
}

}  // namespace

ModelError LocalTree::changed(const std::string& relative) const {
  return {mirror::quote_name(full_path(relative)) +
          " changed while it was being read; run the command again when its writer has finished"};
}

ModelResult<LocalTree> LocalTree::scan(const std::string& path) {
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) return mirror::file_error("read", path);
  LocalTree tree;
  tree.root_ = path;
  tree.is_file_ = !S_ISDIR(status.st_mode);
  auto added =
      tree.is_file_ ? tree.add(std::filesystem::path(path).filename()) : tree.add_children("");
  std::vector<TreeEntry>& entries = tree.outline_.entries;
  for (std::size_t i = 0; added && i < entries.size(); ++i) {
    if (entries[i].kind == TreeEntry::Kind::directory)
      added = tree.add_children(entries[i].path + "/");
  }
  if (!added) return added.error();
  std::ranges::sort(entries, {}, &TreeEntry::path);
  return tree;
}

ModelResult<void> LocalTree::add_children(const std::string& prefix) {
  std::error_code error;
  for (std::filesystem::directory_iterator child(full_path(prefix), error), end;
       !error && child != end; child.increment(error)) {
    if (auto added = add(prefix + child->path().filename().string()); !added) return added;
  }
  errno = error.value();
  return error ? mirror::file_error("list", full_path(prefix)) : ModelResult<void>();
}

ModelResult<void> LocalTree::add(const std::string& relative) {
  const std::string path = full_path(relative);
  if (outline_.entries.size() == TreeManifest::entries_max)
    return ModelError{mirror::quote_name(root_) +
                      " has more than the limit of 500000 entries; publish an archive"};
  if (relative.size() > TreeManifest::path_bytes_max)
    return ModelError{mirror::quote_name(path) + " is longer than the limit of 3072 bytes"};
  struct stat status {};
  if (::fstatat(AT_FDCWD, path.c_str(), &status, is_file_ ? 0 : AT_SYMLINK_NOFOLLOW) != 0)
    return mirror::file_error("read", path);
  TreeEntry entry{relative, TreeEntry::Kind::directory};
  if (S_ISREG(status.st_mode)) {
    entry.kind = (status.st_mode & 0111) != 0 ? TreeEntry::Kind::executable : TreeEntry::Kind::file;
    entry.size = static_cast<std::uint64_t>(status.st_size);
    entry.modified_seconds = static_cast<std::uint64_t>(std::max<std::int64_t>(status.st_mtime, 0));
    if (entry.size > limits::blob_bytes_max)
      return ModelError{mirror::quote_name(path) + " is larger than the limit of 1 TiB"};
  } else if (S_ISLNK(status.st_mode)) {
    std::error_code error;
    entry.kind = TreeEntry::Kind::link;
    entry.target = std::filesystem::read_symlink(path, error);
    if (error) return changed(relative);
  } else if (!S_ISDIR(status.st_mode)) {
    return ModelError{mirror::quote_name(path) +
                      " is a device, a pipe or a socket, which cannot be published; move it away"};
  }
  stamps_[relative] = tree_stamp_of(status);
  outline_.entries.push_back(std::move(entry));
  return {};
}

ModelResult<Descriptor> LocalTree::open(const TreeEntry& entry) const {
  Descriptor file(::open(full_path(entry.path).c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  struct stat status {};
  if (!file.is_open() || ::fstat(file.get(), &status) != 0)
    return mirror::file_error("read", full_path(entry.path));
  // A new hard link changes only the ctime, which check_unchanged() judges.
  const Stamp stamp = tree_stamp_of(status);
  if (!std::equal(stamp.begin(), stamp.begin() + 2, stamps_.at(entry.path).begin()))
    return changed(entry.path);
  return file;
}

bool LocalTree::is_empty(const TreeEntry& entry) const {
  const auto file = open(entry);
  char byte = 0;
  return !file || ::read(file->get(), &byte, 1) <= 0;
}

ModelResult<ByteView> LocalTree::read() {
  // On a slow file system, many small files must not look like a stall.
  constexpr std::size_t entries_at_once = 64;
  buffer_.resize(limits::MiB);
  std::size_t filled = 0;
  const std::size_t last = next_ + entries_at_once;
  while (filled < buffer_.size() && next_ < outline_.entries.size() &&
         (filled == 0 || next_ < last)) {
    const TreeEntry& entry = outline_.entries[next_];
    if (offset_ == entry.size) {
      if (entry.size == 0 && entry.is_file() && !is_empty(entry)) return changed(entry.path);
      ++next_;
      offset_ = 0;
      continue;
    }
    if (offset_ == 0) {
      auto opened = open(entry);
      if (!opened) return opened.error();
      file_ = std::move(*opened);
    }
    const ssize_t count =
        ::read(file_.get(), &buffer_[filled],
               std::min<std::uint64_t>(buffer_.size() - filled, entry.size - offset_));
    if (count <= 0)
      return count == 0 ? changed(entry.path) : mirror::file_error("read", full_path(entry.path));
    filled += static_cast<std::size_t>(count);
    offset_ += static_cast<std::uint64_t>(count);
  }
  return ByteView(buffer_).first(filled);
}

ModelResult<void> LocalTree::check_unchanged() const {
  const auto now = scan(root_);
  if (!now) return now.error();
  const auto [before, after] = std::ranges::mismatch(stamps_, now->stamps_);
  if (before == stamps_.end() && after == now->stamps_.end()) return {};
  const bool is_new =
      before == stamps_.end() || (after != now->stamps_.end() && after->first < before->first);
  return changed(is_new ? after->first : before->first);
}

}  // namespace waggle::cli
