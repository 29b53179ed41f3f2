// Directories get mode 0555, so that a symbolic link to the tree is read-only too.
#include "control/snapshots/tree_layer_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "base/io/parallel_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/io/selinux_driver.hpp"
#include "base/io/user_ids_driver.hpp"
#include "trees/file_names.hpp"
#include "trees/tree_rights_driver.hpp"

#include <fcntl.h>
#include <linux/posix_acl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <mutex>
#include <system_error>
#include <vector>

namespace waggle::node {
namespace {

constexpr mode_t tree_directory_mode = 0555;
/// Fewer files are not worth threads.
constexpr std::size_t files_per_batch = 16;

/// Opens the ACL of admit_only(), if there is one, to all; chmod(2) would leave the group out. It
/// is not removed, because an overlay may remember the closed mode. @return false, with errno set
bool widen_acl(const std::string& path) {
  constexpr const char* name = "system.posix_acl_access";
  constexpr std::size_t first_rights = 6, entry_bytes = 8;
  Bytes acl = acl_admitting(0);
  if (::getxattr(path.c_str(), name, acl.data(), acl.size()) != std::ssize(acl)) return true;
  for (std::size_t at = first_rights; at < acl.size(); at += entry_bytes)
    acl[at] |= Bytes::value_type{ACL_READ | ACL_EXECUTE};
  return ::setxattr(path.c_str(), name, acl.data(), acl.size(), 0) == 0;
}

}  // namespace

bool TreeLayer::set_writable(const std::string& directory, bool is_writable) const {
  mode_t mode = tree_directory_mode;
  const std::string path = root_ + "/" + directory;
  if (readers_.only && (directory.empty() || readers_.may_change)) {
    const bool needs_acl = mirror::TreeRights{.reader = readers_.only}.other_reader().has_value();
    // An overlay keeps the mode that a directory had at its first lookup, but reads its ACL anew.
    const bool has_acl = (needs_acl || readers_.may_change) && admit_only(path, *readers_.only);
    if (needs_acl && !has_acl) return false;
    mode = has_acl ? 0550 : 0500;
  } else if (readers_.may_change && !widen_acl(path)) {
    return false;
  }
  return ::chmod(path.c_str(), is_writable ? mode | S_IWUSR : mode) == 0;
}

// The root is closed first and opened last, so an open root means that all is open.
bool TreeLayer::set_readers() const {
  namespace fs = std::filesystem;
  struct stat status {};
  if (::stat(root_.c_str(), &status) != 0) return false;
  if (!readers_.only && (status.st_mode & S_IXOTH) != 0) return true;
  bool is_set = !readers_.only || set_writable("", false);
  std::error_code error;
  for (fs::recursive_directory_iterator entry(root_, error), end; !error && entry != end;
       entry.increment(error)) {
    std::error_code gone;
    if (!entry->is_symlink(gone) && entry->is_directory(gone))
      is_set = set_writable(entry->path().string().substr(root_.size() + 1), false) && is_set;
  }
  return (readers_.only || set_writable("", false)) && is_set && !error;
}

void TreeLayer::note(Outcome& outcome, const VolumeFile& file, int number) {
  if (number == 0) return;
  std::string cause = std::generic_category().message(number);
  if (number == EBADMSG) cause = "the cached copy is damaged";
  if (number == EEXIST) cause = "another file or a directory has the same name";
  if (outcome.problem.empty())
    outcome.problem = "cannot mount " + mirror::quote_name(file.path) + ": " + cause;
}

std::string TreeLayer::prune(const std::set<Digest>& renewed, std::set<std::string>& kept) const {
  namespace fs = std::filesystem;
  if (!set_writable("", true)) return {};
  kept.insert("");
  std::map<std::string_view, const VolumeFile*> files;
  for (const VolumeFile& file : layout_.files) files[file.path] = &file;
  const auto is_right = [&](const std::string& name, fs::file_type type) {
    const std::string path = root_ + "/" + name;
    if (type == fs::file_type::directory)
      return layout_.directories.contains(name) && set_writable(name, true);
    std::error_code unread;
    if (const auto link = layout_.links.find(name); link != layout_.links.end())
      return fs::read_symlink(path, unread).native() == link->second;
    if (type != fs::file_type::regular) return false;
    if (const auto text = layout_.texts.find(name); text != layout_.texts.end()) {
      const auto found = read_file(path, text->second.size() + 1);
      return found && *found == text->second;
    }
    const auto file = files.find(name);
    if (file == files.end() || renewed.contains(file->second->blob)) return false;
    const int number = files_.verify(*file->second, path);
    return number == 0 || number == ECANCELED;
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

TreeLayer::Outcome TreeLayer::build(const std::map<Digest, cache::BlobHandle>& foreign,
                                    const std::string& sibling,
                                    const std::set<Digest>& renewed) const {
  std::set<std::string> kept;
  Outcome outcome{prune(renewed, kept)};
  const VolumeFiles::Sources sources{foreign, sibling, root_ + ".copies"};
  if (outcome.problem.empty()) outcome = add_missing(kept, sources);
  remove(sources.scratch);
  outcome.has_added = kept.size() < layout_.files.size() + layout_.links.size() +
                                        layout_.texts.size() + layout_.directories.size();
  for (const std::string& directory : layout_.directories) {
    if (!set_writable(directory, false) && outcome.problem.empty())
      outcome.problem =
          "cannot set the rights of the files: " + std::generic_category().message(errno) +
          "; a private mount needs POSIX ACLs in node.data_dir and cache.disks, and waggled "
          "outside a user "
          "namespace";
  }
  const auto is_new_copy = [&kept](const VolumeFile& file) {
    return file.offset && !kept.contains(file.path);
  };
  if (std::ranges::any_of(layout_.files, is_new_copy))
    ::syncfs(Descriptor(::open(root_.c_str(), O_RDONLY | O_CLOEXEC)).get());
  return outcome;
}

TreeLayer::Outcome TreeLayer::add_missing(const std::set<std::string>& kept,
                                          const VolumeFiles::Sources& sources) const {
  const auto failure = [](const std::string& path, int number) {
    return Outcome{"cannot create " + mirror::quote_name(path) + ": " +
                   std::generic_category().message(number)};
  };
  for (const std::string& directory : layout_.directories) {
    const std::string path = root_ + "/" + directory;
    if (!kept.contains(directory) && ::mkdir(path.c_str(), 0700) != 0) return failure(path, errno);
  }
  for (const auto& [name, text] : layout_.texts) {
    if (kept.contains(name)) continue;
    if (const int number = VolumeFiles::write_text(root_ + "/" + name, text))
      return failure(name, number);
  }
  for (const auto& [name, target] : layout_.links) {
    if (!kept.contains(name) && ::symlink(target.c_str(), (root_ + "/" + name).c_str()) != 0)
      return failure(name, errno);
  }
  Outcome outcome;
  std::mutex mutex;
  const auto place = [&](const VolumeFile* file) {
    const VolumeFiles::Placed placed = files_.place(*file, root_ + "/" + file->path, sources);
    const std::lock_guard lock(mutex);
    if (placed.error == EBADMSG) outcome.damaged.emplace(file->blob, placed.blob_inode);
    outcome.unplanned_bytes += placed.unplanned_bytes;
    note(outcome, *file, placed.error);
    return placed.error == 0 || placed.error == EBADMSG;
  };
  std::vector<const VolumeFile*> hashed;
  for (const VolumeFile& file : layout_.files) {
    if (kept.contains(file.path)) continue;
    const bool is_hashed = file.offset || file.is_executable == true;
    if (is_hashed) hashed.push_back(&file);
    if (!is_hashed && !place(&file)) return outcome;
  }
  all_in_parallel((hashed.size() + files_per_batch - 1) / files_per_batch, [&](std::size_t batch) {
    const auto rest = std::span(hashed).subspan(batch * files_per_batch);
    return std::ranges::all_of(rest.first(std::min(rest.size(), files_per_batch)), place);
  });
  return outcome;
}

std::set<Digest> TreeLayer::damaged_copies(std::set<std::uint64_t>& sound_inodes) const {
  std::set<Digest> blobs;
  for (const VolumeFile& file : layout_.files) {
    const std::string path = root_ + "/" + file.path;
    struct stat status {};
    if (file.size == 0 || ::lstat(path.c_str(), &status) != 0 ||
        sound_inodes.contains(status.st_ino) || files_.is_blob(file, path))
      continue;
    const int error = files_.strict().verify(file, path);
    if (error == 0) sound_inodes.insert(status.st_ino);
    if (error == EBADMSG) blobs.insert(file.blob);
  }
  return blobs;
}

TreeLayer::Outcome TreeLayer::relink(const std::set<Digest>& blobs) const {
  Outcome outcome;
  // Other users may enter the volume's folder, but not this one.
  const std::string folder = root_ + ".new";
  const std::string staged = folder + "/file";
  remove(folder);
  ::mkdir(folder.c_str(), 0700);
  for (const VolumeFile& file : layout_.files) {
    if (!blobs.contains(file.blob)) continue;
    if (file.offset && files_.rewrite(file, root_ + "/" + file.path) == 0) continue;
    const std::string parent = std::filesystem::path(file.path).parent_path();
    int number = files_.place(file, staged, {{}, "", folder}).error;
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

TreeLayer::Outcome TreeLayer::rewrite(const std::set<Digest>& blobs) const {
  Outcome outcome;
  for (const VolumeFile& file : layout_.files) {
    const int number =
        blobs.contains(file.blob) ? files_.rewrite(file, root_ + "/" + file.path) : 0;
    if (number != 0) outcome.damaged.emplace(file.blob, 0);
    note(outcome, file, number);
  }
  return outcome;
}

std::string TreeLayer::label_for_containers() const {
  if (::access(root_.c_str(), F_OK) != 0) return {};
  bool is_labeled = set_container_label(root_);
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator entry(root_, error), end;
       is_labeled && !error && entry != end; entry.increment(error))
    is_labeled = set_container_label(entry->path());
  return is_labeled ? "" : std::generic_category().message(errno);
}

void TreeLayer::remove(const std::string& root) {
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
