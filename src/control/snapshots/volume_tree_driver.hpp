// The directory that a mount shows. Hard links cannot cross disks, so a file on another disk lies
// in a layer there, and the tree has a symbolic link to it. Every call blocks.
// Design: docs/internals/snapshots.md and disks.md.
#pragma once

#include "control/snapshots/tree_layer_driver.hpp"
#include "trees/tree_manifest.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace waggle::node {

/// nullopt if the cache has no sound copy. Blocks.
[[nodiscard]] std::optional<mirror::TreeManifest> read_stored_manifest(const cache::DiskSet& disks,
                                                                       const Digest& digest);

/// The directory of the volumes' folders on that disk.
[[nodiscard]] std::string volumes_directory_of(const cache::DiskSet& disks, cache::DiskId disk);

/// Runs `work`, which writes to that disk, and stops waiting for it when the disk stops taking
/// writes. `work` must therefore own what it uses.
[[nodiscard]] TreeLayer::Outcome write_on(const cache::DiskSet& disks, cache::DiskId disk,
                                          std::function<TreeLayer::Outcome()> work);

class VolumeTree {
 public:
  using Outcome = TreeLayer::Outcome;

  /// @param disks  must outlive the object
  /// @param record  its layout "hf-cache" needs snapshots of the Hub
  /// @param reader  set: no other user but root and waggled's may enter the tree
  /// @param is_cancelled  asked during long reads
  VolumeTree(const cache::DiskSet& disks, std::string id, std::vector<SnapshotPtr> snapshots,
             const MountRecord& record, std::optional<std::uint32_t> reader,
             std::function<bool()> is_cancelled)
      : disks_(&disks),
        id_(std::move(id)),
        snapshots_(std::move(snapshots)),
        is_hub_cache_(record.layout == "hf-cache"),
        reader_(reader),
        files_(disks, record.is_for_copy(), std::move(is_cancelled)) {}

  /// Of an existing tree it keeps what is right, and removes or replaces the rest. A blob that
  /// something has written to since it was verified is verified again. So are all copies and
  /// programs, and all files for 0.4.0's `waggle get`.
  /// @param foreign  the blobs without a file of their own in the cache; they are copied
  /// @param sibling  empty, or the id of a volume of the same manifest, whose copies it shares
  [[nodiscard]] Outcome build(const std::map<Digest, cache::BlobHandle>& foreign,
                              const std::string& sibling) const;
  /// The blobs of the copied files whose bytes are wrong.
  /// @param sound_inodes  by disk; are not read, and get those that it has verified
  [[nodiscard]] std::set<Digest> damaged_copies(
      std::map<cache::DiskId, std::set<std::uint64_t>>& sound_inodes) const;
  /// Gives the files of these blobs the cache's present bytes, and finds a new place for the files
  /// whose layers are gone.
  /// @param is_overlay  it would go on showing a file that was replaced below it
  [[nodiscard]] Outcome repair(const std::set<Digest>& blobs, bool is_overlay) const;
  /// Lets containers read the tree, if the cache has SELinux labels. @return the problem, or empty
  [[nodiscard]] std::string label_for_containers() const;
  /// Only sets the rights of the directories.
  [[nodiscard]] bool set_readers() const;

 private:
  /// What belongs on each disk.
  using Parts = std::map<cache::DiskId, VolumeLayout>;
  using Foreign = std::map<Digest, cache::BlobHandle>;
  using Disks = std::set<cache::DiskId>;

  [[nodiscard]] std::string root_on(cache::DiskId disk, const std::string& id) const {
    return volumes_directory_of(*disks_, disk) + "/" + id + "/tree";
  }
  [[nodiscard]] std::string root() const { return root_on(cache::home_disk, id_); }
  [[nodiscard]] TreeLayer::Readers readers() const;
  [[nodiscard]] TreeLayer layer_on(cache::DiskId disk, const VolumeLayout& layout) const {
    return {root_on(disk, id_), layout, files_, readers()};
  }
  [[nodiscard]] bool is_writable(cache::DiskId disk) const {
    return disk == cache::home_disk || disks_->access(disk) == cache::DiskSet::Access::write;
  }
  [[nodiscard]] VolumeLayout read_layout() const;
  /// A file stays where it is, unless its blob is among `renewed` or its disk among `avoided`.
  [[nodiscard]] Parts split(VolumeLayout layout, const Foreign& foreign,
                            const std::set<Digest>& renewed, const Disks& avoided = {}) const;
  /// True if the layer on that disk has a file that now belongs elsewhere, and would hide it.
  [[nodiscard]] bool hides_files(const Parts& parts, cache::DiskId disk) const;
  /// The readable disk whose layer has the file.
  /// @param target  of the tree's link; empty if the tree has none there
  [[nodiscard]] std::optional<cache::DiskId> present_disk_of(const VolumeFile& file,
                                                             const std::string& target) const;
  /// For copies of blobs that cannot be linked: the writable disk with the most free space.
  [[nodiscard]] cache::DiskId spare_disk(const Disks& avoided) const;
  /// Runs `work` on that disk's layer, and gives it up when the disk stops taking writes.
  [[nodiscard]] Outcome work_on(cache::DiskId disk, const VolumeLayout& layout,
                                std::function<Outcome(const TreeLayer&)> work) const;
  /// Builds all layers. If one cannot be written, its files go to other disks.
  [[nodiscard]] Outcome build_anywhere(const VolumeLayout& whole, const Foreign& foreign,
                                       const std::string& sibling, const std::set<Digest>& renewed,
                                       bool has_changed) const;
  /// @param failed  gets the disks whose layers could not be written
  [[nodiscard]] Outcome build(const Parts& parts, Disks& failed, const Foreign& foreign,
                              const std::string& sibling, const std::set<Digest>& renewed,
                              bool has_changed) const;
  /// Makes the overlay's top layer, whose rights are the overlay's. False if that fails.
  [[nodiscard]] bool build_top(const VolumeLayout& whole) const;
  /// Makes the volume's folder on another disk, no more open than the one in the data directory.
  void make_folder_on(cache::DiskId disk) const;

  const cache::DiskSet* disks_;
  std::string id_;
  std::vector<SnapshotPtr> snapshots_;
  bool is_hub_cache_;
  std::optional<std::uint32_t> reader_;
  VolumeFiles files_;
};

}  // namespace waggle::node
