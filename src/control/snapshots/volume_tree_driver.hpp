// The directory that a mount shows: hard links to the cache's blobs, which therefore share their
// bytes and their page cache. Every call blocks.
#pragma once

#include "cache/io/store_driver.hpp"
#include "cache/store_paths.hpp"
#include "control/snapshots/volume_layout.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace waggle::node {

class VolumeTree {
 public:
  struct Outcome {
    std::string problem;
    /// Blobs whose files are wrong or missing, with their inodes or 0. Another job may have
    /// replaced such a file since.
    std::map<Digest, std::uint64_t> damaged{};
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
        hashes_all_(record.is_for_copy()),
        reader_(reader),
        is_cancelled_(std::move(is_cancelled)) {}

  /// Of an existing tree it keeps what is right, and removes or replaces the rest. A blob that
  /// something has written to since it was verified is verified again. So are all copies, which no
  /// scrub reads, and all files for `waggle get`.
  /// @param foreign  the blobs without a file of their own in the cache; they are copied
  [[nodiscard]] Outcome build(const std::map<Digest, cache::BlobHandle>& foreign) const;
  /// Replaces the files of these blobs by the cache's present ones.
  [[nodiscard]] Outcome relink(const std::set<Digest>& blobs) const;
  /// Lets containers read the tree, if the cache has SELinux labels. @return the problem, or empty
  [[nodiscard]] std::string label_for_containers() const;
  static void remove(const std::string& root);

 private:
  [[nodiscard]] VolumeLayout read_layout() const;
  /// 0 if the cache has no such file.
  [[nodiscard]] std::uint64_t inode_of(const Digest& blob) const;
  /// @param directory  below the root; empty: the root  @return false, with errno set
  [[nodiscard]] bool set_writable(const std::string& directory, bool is_writable) const;
  /// @return 0, an errno, or EBADMSG if the bytes are wrong
  [[nodiscard]] int place(const VolumeFile& file, const std::string& path,
                          const cache::BlobFile* foreign) const;
  [[nodiscard]] int verify(const VolumeFile& file, const std::string& path) const;
  /// Removes all that does not belong into the tree, and makes its directories writable.
  /// @param kept  gets the paths below the root that are left
  /// @return the problem, or empty
  [[nodiscard]] std::string prune(const VolumeLayout& layout, std::set<std::string>& kept) const;
  [[nodiscard]] Outcome add_missing(const VolumeLayout& layout, const std::set<std::string>& kept,
                                    const std::map<Digest, cache::BlobHandle>& foreign) const;
  static void note(Outcome& outcome, const VolumeFile& file, int number);

  cache::StorePaths store_;
  std::string root_;
  std::vector<SnapshotPtr> snapshots_;
  bool is_hub_cache_;
  bool hashes_all_;
  std::optional<std::uint32_t> reader_;
  std::function<bool()> is_cancelled_;
};

}  // namespace waggle::node
