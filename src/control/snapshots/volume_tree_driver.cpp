// A tree that was built without layers never gets any, because a bind mount would show the links.
#include "control/snapshots/volume_tree_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "base/io/detached_thread_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/io/selinux_driver.hpp"
#include "control/snapshots/publication.hpp"
#include "node/system/state_files_driver.hpp"
#include "trees/tree_layers_driver.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <future>
#include <ranges>

namespace waggle::node {
namespace {

using cache::DiskId;
using cache::home_disk;
using mirror::TreeLayers;

/// Keeps a mount and a repair from moving the files of one tree at the same time.
Descriptor lock_folder_of(const std::string& root) {
  Descriptor folder(
      ::open(std::filesystem::path(root).parent_path().c_str(), O_RDONLY | O_CLOEXEC));
  ::flock(folder.get(), LOCK_EX);
  return folder;
}

mode_t mode_at(const std::string& path) {
  struct stat status {};
  return ::stat(path.c_str(), &status) == 0 ? status.st_mode & ACCESSPERMS : S_IRWXU;
}

}  // namespace

std::string volumes_directory_of(const cache::DiskSet& disks, DiskId disk) {
  return (std::filesystem::absolute(disks.at(disk).data_dir()) / "volumes").lexically_normal();
}

std::optional<mirror::TreeManifest> read_stored_manifest(const cache::DiskSet& disks,
                                                         const Digest& digest) {
  const auto text = read_file(disks.path_of(digest), mirror::TreeManifest::bytes_max);
  if (!text || sha256_of(as_bytes(*text)) != digest) return std::nullopt;
  return mirror::TreeManifest::decode(*text);
}

TreeLayer::Outcome write_on(const cache::DiskSet& disks, DiskId disk,
                            std::function<TreeLayer::Outcome()> work) {
  const auto done = std::make_shared<std::promise<TreeLayer::Outcome>>();
  auto outcome = done->get_future();
  try {
    run_detached([work = std::move(work), done] { done->set_value(work()); });
  } catch (const std::system_error&) {
    return {"waggled cannot start a thread; raise its limit of tasks"};
  }
  while (outcome.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready) {
    if (disks.access(disk) != cache::DiskSet::Access::write)
      return {"the disk of " + disks.at(disk).data_dir() + " has stopped"};
  }
  return outcome.get();
}

VolumeLayout VolumeTree::read_layout() const {
  using mirror::StoredListing;
  VolumeLayout layout;
  for (const SnapshotPtr& snapshot : snapshots_) {
    if (Publication::of(*snapshot)) {
      const auto manifest = read_stored_manifest(*disks_, snapshot->files.front().digest);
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
      const auto text = read_file(disks_->path_of(blob.digest), StoredListing::bytes_max);
      if (text && sha256_of(as_bytes(*text)) == blob.digest) listing = StoredListing::decode(*text);
      if (listing) break;
    }
    layout.add_repository(*snapshot, listing);
  }
  return layout;
}

std::optional<DiskId> VolumeTree::present_disk_of(const VolumeFile& file,
                                                  const std::string& target) const {
  std::error_code error;
  if (target.empty())
    return std::filesystem::is_regular_file(root() + "/" + file.path, error)
               ? std::optional(home_disk)
               : std::nullopt;
  for (DiskId disk = 1; disk < disks_->count(); ++disk) {
    if (disks_->access(disk) != cache::DiskSet::Access::none &&
        target == root_on(disk, id_) + "/" + file.path &&
        std::filesystem::is_regular_file(target, error))
      return disk;
  }
  return std::nullopt;
}

DiskId VolumeTree::spare_disk(const Disks& avoided) const {
  std::pair<std::uint64_t, DiskId> best{0, home_disk};
  for (DiskId disk = 0; disk < disks_->count(); ++disk) {
    if (!disks_->is_listed(disk) || !is_writable(disk) || avoided.contains(disk)) continue;
    if (const auto size = disks_->at(disk).disk_stats())
      best = std::max(best, {size->free_bytes, disk});
  }
  return best.second;
}

VolumeTree::Parts VolumeTree::split(VolumeLayout layout, const Foreign& foreign,
                                    const std::set<Digest>& renewed, const Disks& avoided) const {
  Parts parts;
  VolumeLayout& home = parts[home_disk] = std::move(layout);
  if (!TreeLayers::read(root()) && (disks_->count() == 1 || ::access(root().c_str(), F_OK) == 0))
    return parts;
  const DiskId spare = spare_disk(avoided);
  for (VolumeFile& file : std::exchange(home.files, {})) {
    std::error_code ignored;
    const std::string target = std::filesystem::read_symlink(root() + "/" + file.path, ignored);
    auto disk = renewed.contains(file.blob) ? std::nullopt : present_disk_of(file, target);
    if (disk && avoided.contains(*disk)) disk.reset();
    const auto source = disks_->find(file.blob);
    if (file.size == 0) disk = home_disk;
    if (!disk && !source && !foreign.contains(file.blob) && !target.empty()) {
      home.links[file.path] = target;  // until its blob is back
      continue;
    }
    if (!disk)
      disk = source && is_writable(*source) && !avoided.contains(*source) ? *source : spare;
    if (*disk != home_disk) home.links[file.path] = root_on(*disk, id_) + "/" + file.path;
    parts[*disk].add_parents(file.path);
    parts[*disk].files.push_back(std::move(file));
  }
  return parts;
}

bool VolumeTree::hides_files(const Parts& parts, DiskId disk) const {
  const std::string layer = root_on(disk, id_);
  return std::ranges::any_of(parts, [&](const auto& part) {
    return part.first != disk &&
           std::ranges::any_of(part.second.files, [&](const VolumeFile& file) {
             return ::access((layer + "/" + file.path).c_str(), F_OK) == 0;
           });
  });
}

VolumeTree::Outcome VolumeTree::work_on(DiskId disk, const VolumeLayout& layout,
                                        std::function<Outcome(const TreeLayer&)> work) const {
  if (disk == home_disk) return work(layer_on(disk, layout));
  return write_on(*disks_, disk, [tree = *this, disk, layout, work = std::move(work)] {
    if (!layout.files.empty()) tree.make_folder_on(disk);
    return work(tree.layer_on(disk, layout));
  });
}

VolumeTree::Outcome VolumeTree::build_anywhere(const VolumeLayout& whole, const Foreign& foreign,
                                               const std::string& sibling,
                                               const std::set<Digest>& renewed,
                                               bool has_changed) const {
  for (Disks avoided;;) {
    const Parts parts = split(whole, foreign, renewed, avoided);
    const std::size_t count = avoided.size();
    for (const auto& [disk, layout] : parts) {
      if (!is_writable(disk) && hides_files(parts, disk)) avoided.insert(disk);
    }
    if (avoided.size() > count) continue;
    Outcome outcome = build(parts, avoided, foreign, sibling, renewed, has_changed);
    if (avoided.size() == count || !disks_->is_listed(spare_disk(avoided))) return outcome;
  }
}

void VolumeTree::make_folder_on(DiskId disk) const {
  const std::string directory = volumes_directory_of(*disks_, disk);
  const std::string folder = directory + "/" + id_;
  ::mkdir(directory.c_str(), S_IRWXU);
  ::chmod(directory.c_str(), S_IRWXU | (mode_at(disks_->home().data_dir()) & (S_IXGRP | S_IXOTH)));
  ::mkdir(folder.c_str(), S_IRWXU);
  ::chmod(folder.c_str(), mode_at(volumes_directory_of(*disks_, home_disk) + "/" + id_));
}

VolumeTree::Outcome VolumeTree::build(const Foreign& foreign, const std::string& sibling) const {
  const VolumeLayout layout = read_layout();
  if (!layout.problem.empty()) return {layout.problem};
  if (disks_->count() == 1 && !TreeLayers::read(root()))
    return layer_on(home_disk, layout)
        .build(foreign, sibling.empty() ? "" : root_on(home_disk, sibling), {});
  const Descriptor lock = lock_folder_of(root());
  return build_anywhere(layout, foreign, sibling, {}, false);
}

VolumeTree::Outcome VolumeTree::build(const Parts& parts, Disks& failed, const Foreign& foreign,
                                      const std::string& sibling, const std::set<Digest>& renewed,
                                      bool has_changed) const {
  Outcome all;
  const auto earlier = TreeLayers::read(root());
  TreeLayers layers{earlier ? earlier->generation + 1 : 1, {}};
  // The tree itself comes last, so that its links lead to files.
  for (const auto& [disk, layout] : parts | std::views::reverse) {
    if (disk != home_disk) layers.roots.push_back(root_on(disk, id_));
    if (!is_writable(disk)) continue;
    const mode_t mode = mode_at(root_on(disk, id_));
    Outcome one =
        work_on(disk, layout,
                [foreign, renewed, other = sibling.empty() ? "" : root_on(disk, sibling)](
                    const TreeLayer& layer) { return layer.build(foreign, other, renewed); });
    if (disk != home_disk && !one.problem.empty() && one.damaged.empty()) {
      failed.insert(disk);
      return one;
    }
    if (all.problem.empty()) all.problem = std::move(one.problem);
    all.damaged.merge(one.damaged);
    all.unplanned_bytes += one.unplanned_bytes;
    all.has_added = all.has_added || one.has_added;
    has_changed = has_changed || mode_at(root_on(disk, id_)) != mode;
  }
  for (DiskId disk = 1; disk < disks_->count(); ++disk) {
    const std::string unused = root_on(disk, id_);
    if (parts.contains(disk) || !is_writable(disk) || ::access(unused.c_str(), F_OK) != 0) continue;
    static_cast<void>(work_on(disk, {}, [unused](const TreeLayer& /*layer*/) {
      TreeLayer::remove(unused);
      return Outcome();
    }));
  }
  if (!earlier && layers.roots.empty()) return all;
  if (!build_top(parts.at(home_disk)) && all.problem.empty())
    all.problem =
        "cannot set the rights of the files; a private mount needs POSIX ACLs in node.data_dir";
  if (earlier && !has_changed && !all.has_added && earlier->roots == layers.roots) return all;
  const auto written = write_file_atomically(TreeLayers::file_of(root()), layers.encode(), 0644);
  if (!written && all.problem.empty())
    all.problem = "cannot write " + TreeLayers::file_of(root()) + ": " + written.error().message();
  return all;
}

std::set<Digest> VolumeTree::damaged_copies(
    std::map<DiskId, std::set<std::uint64_t>>& sound_inodes) const {
  std::set<Digest> blobs;
  for (const auto& [disk, layout] : split(read_layout(), {}, {}))
    blobs.merge(layer_on(disk, layout).damaged_copies(sound_inodes[disk]));
  return blobs;
}

VolumeTree::Outcome VolumeTree::repair(const std::set<Digest>& blobs, bool is_overlay) const {
  const bool has_layers = TreeLayers::read(root()).has_value();
  if (!has_layers && blobs.empty()) return {};
  const VolumeLayout whole = read_layout();
  if (!whole.problem.empty()) return {whole.problem};
  if (!has_layers)
    return is_overlay ? layer_on(home_disk, whole).rewrite(blobs)
                      : layer_on(home_disk, whole).relink(blobs);
  const Descriptor lock = lock_folder_of(root());
  const Parts present = split(whole, {}, {});
  // A file that is repaired in place is right in every mount at once.
  std::set<Digest> renewed;
  for (const auto& [disk, layout] : present) {
    if (is_writable(disk)) {
      const Outcome rewritten =
          work_on(disk, layout, [blobs](const TreeLayer& layer) { return layer.rewrite(blobs); });
      renewed.insert_range(rewritten.damaged | std::views::keys);
      if (rewritten.problem.empty() || !rewritten.damaged.empty()) continue;
    }
    for (const VolumeFile& file : layout.files) {
      if (blobs.contains(file.blob) && disks_->find(file.blob) != disk) renewed.insert(file.blob);
    }
  }
  // An overlay may also show a disk as it was before it failed.
  Outcome outcome = build_anywhere(whole, {}, "", renewed, !blobs.empty());
  if (selinux_label_of(root()) == container_label) static_cast<void>(label_for_containers());
  return outcome;
}

std::string VolumeTree::label_for_containers() const {
  if (selinux_label_of(disks_->home().data_dir()).empty()) return {};
  std::string problem;
  for (DiskId disk = 0; disk < disks_->count() && problem.empty(); ++disk) {
    if (!is_writable(disk)) continue;
    problem = work_on(disk, {}, [](const TreeLayer& layer) {
                return Outcome{layer.label_for_containers()};
              }).problem;
  }
  return problem;
}

TreeLayer::Readers VolumeTree::readers() const {
  return {reader_, !snapshots_.empty() && Publication::of(*snapshots_.front())};
}

// An overlay's directory has the rights of the topmost layer that has it.
bool VolumeTree::build_top(const VolumeLayout& whole) const {
  VolumeLayout top;
  if (readers().may_change) top.directories = whole.directories;
  return TreeLayer(TreeLayers::top_of(root()), top, files_, readers())
      .build({}, "", {})
      .problem.empty();
}

bool VolumeTree::set_readers() const {
  const VolumeLayout none;
  const auto is_open = [this] { return (mode_at(root()) & S_IXOTH) != 0; };
  const bool was_open = is_open();
  bool is_set = layer_on(home_disk, none).set_readers();
  auto layers = TreeLayers::read(root());
  if (!layers) return is_set;
  is_set = TreeLayer(TreeLayers::top_of(root()), none, files_, readers()).set_readers() && is_set;
  for (DiskId disk = 1; disk < disks_->count(); ++disk) {
    if (!std::ranges::contains(layers->roots, root_on(disk, id_))) continue;
    const auto close = [](const TreeLayer& layer) {
      return Outcome{layer.set_readers() ? "" : "failed"};
    };
    const bool is_done =
        is_writable(disk) ? work_on(disk, none, close).problem.empty() : is_open() == was_open;
    is_set = is_set && is_done;
  }
  if (is_open() == was_open) return is_set;
  ++layers->generation;  // an overlay that was mounted private stays closed
  return write_file_atomically(TreeLayers::file_of(root()), layers->encode(), 0644) && is_set;
}

}  // namespace waggle::node
