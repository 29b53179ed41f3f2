// A write changes a file's ctime, which no user can set back.
#include "cli/publish/local_tree_driver.hpp"

#include "trees/file_filter.hpp"
#include "trees/file_hasher_driver.hpp"
#include "trees/file_names.hpp"
#include "trees/tree_writer_driver.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

namespace waggle::cli {
namespace {

using mirror::FileError;
using mirror::FileResult;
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

FileError tree_read_error(const std::string& path, int number = errno) {
  return {"cannot read " + mirror::quote_name(path) + ": " +
          std::generic_category().message(number)};
}

LinkRules::Target link_target_at(const std::string& path) {
  using Target = LinkRules::Target;
  std::error_code error;
  std::filesystem::path real = std::filesystem::canonical(path, error);
  if (!std::filesystem::is_regular_file(real, error) || ::access(real.c_str(), R_OK) != 0)
    return Target::other;
  for (mode_t needed = S_IRGRP | S_IROTH; real.has_relative_path(); real = real.parent_path()) {
    struct stat status {};
    if (::stat(real.c_str(), &status) != 0 || (status.st_mode & needed) != needed)
      return Target::private_file;
    needed = S_IXGRP | S_IXOTH;
  }
  return Target::public_file;
}

}  // namespace

FileError LocalTree::changed(const std::string& relative) const {
  return {mirror::quote_name(full_path(relative)) +
          " changed while it was being read; run the command again when its writer has finished, "
          "or use --exclude"};
}

FileResult<LocalTree> LocalTree::scan(const std::string& path, LinkRules rules,
                                      std::vector<std::string> exclude) {
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) return tree_read_error(path);
  LocalTree tree;
  tree.root_ = path;
  tree.rules_ = rules;
  tree.unused_globs_ = tree.exclude_ = std::move(exclude);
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

FileResult<void> LocalTree::add_children(const std::string& prefix) {
  std::error_code error;
  for (std::filesystem::directory_iterator child(full_path(prefix), error), end;
       !error && child != end; child.increment(error)) {
    const std::string name = child->path().filename();
    if (name.starts_with('.') && name.find(mirror::staging_mark) != std::string::npos) continue;
    if (auto added = add(prefix + name); !added) return added;
  }
  return error ? tree_read_error(full_path(prefix), error.value()) : FileResult<void>();
}

std::vector<std::string> LocalTree::links(LinkRules::Action action) const {
  std::vector<std::string> paths;
  for (const auto& [path, taken] : links_) {
    if (taken == action) paths.push_back(path);
  }
  return paths;
}

LinkRules::Action LocalTree::judge_link(const std::string& relative) const {
  // A followed directory is a root of its own, because its ".." differs in the publication.
  std::filesystem::path top = std::filesystem::path(relative).parent_path();
  while (!top.empty() && !links_.contains(top)) top = top.parent_path();
  const std::string prefix = top / "";
  const LinkReach reach =
      reach_of_link(relative.substr(prefix.size()), [&](const std::string& path) {
        std::error_code no_link;
        return std::filesystem::read_symlink(full_path(prefix + path), no_link).string();
      });
  return rules_.action_for(reach, [&] { return link_target_at(full_path(relative)); });
}

FileResult<void> LocalTree::check_followable(const std::string& relative) const {
  namespace fs = std::filesystem;
  const auto refusal = [&](const std::string& cause) {
    return FileError{"cannot follow the link " + mirror::quote_name(full_path(relative)) + ": " +
                     cause + "; remove it, or publish without --links follow"};
  };
  std::error_code error;
  const std::string target = fs::canonical(full_path(relative), error) / "";
  if (error) return refusal(error.message());
  for (fs::path above = relative; !above.empty();) {
    above = above.parent_path();
    if ((fs::canonical(full_path(above), error) / "").string().starts_with(target))
      return refusal("it makes a loop");
  }
  return {};
}

// As in tar and git, ./.env, /.env and **/.env match at the top.
bool LocalTree::is_excluded(const std::string& relative) {
  const auto matches = [&](const std::string& glob) {
    std::string_view rest = glob;
    for (const std::string_view top : {"./", "/", "**/"}) {
      if (rest.starts_with(top)) rest.remove_prefix(top.size());
    }
    return !mirror::FileFilter{{}, {glob, std::string(rest)}}.accepts(relative);
  };
  if (std::ranges::none_of(exclude_, matches)) return false;
  std::erase_if(unused_globs_, matches);
  return true;
}

bool LocalTree::is_left_out(const std::string& relative, const struct stat& status) {
  static const auto outputs = [] {
    std::array<struct stat, 2> files{};
    ::fstat(STDOUT_FILENO, &files.front());
    ::fstat(STDERR_FILENO, &files.back());
    return files;
  }();
  if (S_ISDIR(status.st_mode)) return is_excluded(relative + "/");
  const bool is_output =
      S_ISREG(status.st_mode) && std::ranges::any_of(outputs, [&](const auto& file) {
        return file.st_dev == status.st_dev && file.st_ino == status.st_ino;
      });
  if (is_output) own_output_.push_back(relative);
  return is_output;
}

bool LocalTree::has_same_bytes(const TreeEntry& entry) const {
  const auto known = checksums_.find(entry.path);
  if (known == checksums_.end()) return entry.size == 0;
  const auto file = open(entry);
  StreamChecksum again;
  const auto take = [&again](ByteView piece) {
    again.add(piece);
    return true;
  };
  return file && mirror::read_pieces(file->get(), {}, take) && again.value() == known->second;
}

FileResult<void> LocalTree::add(const std::string& relative) {
  if (is_excluded(relative)) return {};
  const std::string path = full_path(relative);
  if (outline_.entries.size() == TreeManifest::entries_max)
    return FileError{mirror::quote_name(root_) +
                     " has more than the limit of 500000 entries; publish an archive"};
  if (relative.size() > TreeManifest::path_bytes_max)
    return FileError{mirror::quote_name(path) + " is longer than the limit of 3072 bytes"};
  struct stat status {};
  if (::fstatat(AT_FDCWD, path.c_str(), &status, is_file_ ? 0 : AT_SYMLINK_NOFOLLOW) != 0)
    return tree_read_error(path);
  if (S_ISLNK(status.st_mode)) {
    const LinkRules::Action action = links_[relative] = judge_link(relative);
    if (action == LinkRules::Action::follow) {
      if (auto checked = check_followable(relative); !checked) return checked;
      if (::stat(path.c_str(), &status) != 0) return tree_read_error(path);
    }
  }
  if (is_left_out(relative, status)) return {};
  const mode_t opening = S_ISDIR(status.st_mode) ? S_IXOTH : S_IROTH;
  if (rules_.is_public && (status.st_mode & opening) == 0) closed_.push_back(relative);
  TreeEntry entry{relative, TreeEntry::Kind::directory};
  if (S_ISREG(status.st_mode)) {
    entry.kind = (status.st_mode & 0111) != 0 ? TreeEntry::Kind::executable : TreeEntry::Kind::file;
    entry.size = static_cast<std::uint64_t>(status.st_size);
    entry.modified_seconds = static_cast<std::uint64_t>(std::max<std::int64_t>(status.st_mtime, 0));
    if (entry.size > limits::blob_bytes_max)
      return FileError{mirror::quote_name(path) + " is larger than the limit of 1 TiB"};
    // Now, because waggled may give an old version up for the first file.
    if (entry.size > 0 && ::faccessat(AT_FDCWD, path.c_str(), R_OK, AT_EACCESS) != 0)
      return tree_read_error(path);
  } else if (S_ISLNK(status.st_mode)) {
    std::error_code error;
    entry.kind = TreeEntry::Kind::link;
    entry.target = std::filesystem::read_symlink(path, error);
    if (error) return changed(relative);
  } else if (!S_ISDIR(status.st_mode)) {
    return FileError{
        mirror::quote_name(path) +
        " is a device, a pipe or a socket, which cannot be published; leave it out with --exclude"};
  }
  stamps_[relative] = tree_stamp_of(status);
  outline_.entries.push_back(std::move(entry));
  return {};
}

FileResult<Descriptor> LocalTree::open(const TreeEntry& entry) const {
  Descriptor file(::open(full_path(entry.path).c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  struct stat status {};
  if (!file.is_open() || ::fstat(file.get(), &status) != 0)
    return tree_read_error(full_path(entry.path));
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

FileResult<ByteView> LocalTree::read() {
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
      checksum_ = {};
    }
    const ssize_t count =
        ::read(file_.get(), &buffer_[filled],
               std::min<std::uint64_t>(buffer_.size() - filled, entry.size - offset_));
    if (count <= 0)
      return count == 0 ? changed(entry.path) : tree_read_error(full_path(entry.path));
    checksum_.add(ByteView(buffer_).subspan(filled, static_cast<std::size_t>(count)));
    filled += static_cast<std::size_t>(count);
    offset_ += static_cast<std::uint64_t>(count);
    if (offset_ == entry.size) checksums_[entry.path] = checksum_.value();
  }
  return ByteView(buffer_).first(filled);
}

FileResult<void> LocalTree::check_unchanged() const {
  const auto now = scan(root_, rules_, exclude_);
  if (!now) return now.error();
  // A new hard link changes only the ctime.
  const auto is_same = [&](const auto& a, const auto& b) {
    return a == b || (a.first == b.first &&
                      std::equal(a.second.begin(), a.second.end() - 2, b.second.begin()) &&
                      *outline_.find(a.first) == *now->outline_.find(a.first) &&
                      has_same_bytes(*outline_.find(a.first)));
  };
  const auto [before, after] = std::ranges::mismatch(stamps_, now->stamps_, is_same);
  if (before == stamps_.end() && after == now->stamps_.end()) return {};
  const bool is_new =
      before == stamps_.end() || (after != now->stamps_.end() && after->first < before->first);
  return changed(is_new ? after->first : before->first);
}

}  // namespace waggle::cli
