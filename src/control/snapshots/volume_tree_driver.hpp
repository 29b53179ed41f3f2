// The directory that a mount shows: hard links to the cache's blobs, which therefore share their
// bytes and their page cache. Every call blocks.
#pragma once

#include "cache/io/store_driver.hpp"
#include "cache/store_paths.hpp"
#include "control/snapshots/volume_files_driver.hpp"
#include "control/snapshots/volume_layout.hpp"
#include "trees/tree_manifest.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace waggle::node {

/// nullopt if the cache has no sound copy. Blocks.
[[nodiscard]] std::optional<mirror::TreeManifest> read_stored_manifest(
    const cache::StorePaths& store, const Digest& digest);

class VolumeTree {
 public:
  struct Outcome {
    std::string problem;
    /// Blobs whose files are wrong or missing, with their inodes or 0. Another job may have
    /// replaced such a file since.
    std::map<Digest, std::uint64_t> damaged{};
    /// Of copies that were made because a blob is linked with another mode.
    std::uint64_t unplanned_bytes = 0;
  };

  /// @param record  its layout "hf-cache" needs snapshots of the Hub
  /// @param reader  set: no other user but root and waggled's may enter the tree
  /// @param is_cancelled  asked during long reads
  VolumeTree(cache::StorePaths store, std::string root, std::vector<SnapshotPtr> snapshots,
             const MountRecord& record, std::optional<std::uint32_t> reader,
             std::function<bool()> is_cancelled)
      : store_(std::move(store)),
        root_(std::move(root)),
        snapshots_(std::move(snapshots)),
        is_hub_cache_(record.layout == "hf-cache"),
        reader_(reader),
        files_(store_, record.is_for_copy(), std::move(is_cancelled)) {}

  /// Of an existing tree it keeps what is right, and removes or replaces the rest. A blob that
  /// something has written to since it was verified is verified again. So are all copies and
  /// programs, and all files for 0.4.0's `waggle get`.
  /// @param foreign  the blobs without a file of their own in the cache; they are copied
  /// @param sibling  empty, or the root of a tree of the same manifest, whose copies it shares
  [[nodiscard]] Outcome build(const std::map<Digest, cache::BlobHandle>& foreign,
                              const std::string& sibling) const;
  /// The blobs of the copied files whose bytes are wrong.
  /// @param sound_inodes  are not read, and get those that it has verified
  [[nodiscard]] std::set<Digest> damaged_copies(std::set<std::uint64_t>& sound_inodes) const;
  /// Replaces the files of these blobs by the cache's present ones. A copy is repaired in place,
  /// because other trees share it.
  [[nodiscard]] Outcome relink(const std::set<Digest>& blobs) const;
  /// The same, but the files keep their inodes.
  [[nodiscard]] Outcome rewrite(const std::set<Digest>& blobs) const;
  /// Lets containers read the tree, if the cache has SELinux labels. @return the problem, or empty
  [[nodiscard]] std::string label_for_containers() const;
  static void remove(const std::string& root);

  /// Only sets the rights of the root.
  [[nodiscard]] bool set_readers() const { return set_writable("", false); }

 private:
  [[nodiscard]] VolumeLayout read_layout() const;
  /// @param directory  below the root; empty: the root  @return false, with errno set
  [[nodiscard]] bool set_writable(const std::string& directory, bool is_writable) const;
  /// Removes all that does not belong into the tree, and makes its directories writable.
  /// @param kept  gets the paths below the root that are left
  /// @return the problem, or empty
  [[nodiscard]] std::string prune(const VolumeLayout& layout, std::set<std::string>& kept) const;
  [[nodiscard]] Outcome add_missing(const VolumeLayout& layout, const std::set<std::string>& kept,
                                    const VolumeFiles::Sources& sources) const;
  static void note(Outcome& outcome, const VolumeFile& file, int number);

  cache::StorePaths store_;
  std::string root_;
  std::vector<SnapshotPtr> snapshots_;
  bool is_hub_cache_;
  std::optional<std::uint32_t> reader_;
  VolumeFiles files_;
};

}  // namespace waggle::node
