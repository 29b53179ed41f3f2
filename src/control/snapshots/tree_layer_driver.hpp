// The part of a volume's tree that lies on one disk: hard links to the cache's blobs, which
// therefore share their bytes and their page cache. Every call blocks.
#pragma once

#include "control/snapshots/volume_files_driver.hpp"
#include "control/snapshots/volume_layout.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>

namespace waggle::node {

class TreeLayer {
 public:
  struct Outcome {
    std::string problem;
    /// Blobs whose files are wrong or missing, with their inodes or 0. Another job may have
    /// replaced such a file since.
    std::map<Digest, std::uint64_t> damaged{};
    /// Of copies that were made because a blob is linked with another mode.
    std::uint64_t unplanned_bytes = 0;
    bool has_added = false;
  };

  struct Readers {
    std::optional<std::uint32_t> only;  ///< set: no other user but root and waggled's may enter
    /// They can change while the tree is mounted. Then each directory has the rights, and not only
    /// the root, because a bind mount of a subdirectory bypasses the root.
    bool may_change = false;
  };

  /// @param layout, files  must outlive the object
  TreeLayer(std::string root, const VolumeLayout& layout, const VolumeFiles& files, Readers readers)
      : root_(std::move(root)), layout_(layout), files_(files), readers_(readers) {}

  /// See VolumeTree::build(). @param renewed  blobs whose present files are wrong
  [[nodiscard]] Outcome build(const std::map<Digest, cache::BlobHandle>& foreign,
                              const std::string& sibling, const std::set<Digest>& renewed) const;
  /// See VolumeTree::damaged_copies().
  [[nodiscard]] std::set<Digest> damaged_copies(std::set<std::uint64_t>& sound_inodes) const;
  /// Replaces the files of these blobs by the cache's present ones. A copy is repaired in place,
  /// because other trees share it.
  [[nodiscard]] Outcome relink(const std::set<Digest>& blobs) const;
  /// The same, but the files keep their inodes.
  [[nodiscard]] Outcome rewrite(const std::set<Digest>& blobs) const;
  /// See VolumeTree::label_for_containers().
  [[nodiscard]] std::string label_for_containers() const;
  static void remove(const std::string& root);

  /// Only sets the rights of the directories that exist. False if that fails for one.
  [[nodiscard]] bool set_readers() const;

 private:
  /// @param directory  below the root; empty: the root  @return false, with errno set
  [[nodiscard]] bool set_writable(const std::string& directory, bool is_writable) const;
  /// Removes all that does not belong into the tree, and makes its directories writable.
  /// @param kept  gets the paths below the root that are left
  /// @return the problem, or empty
  [[nodiscard]] std::string prune(const std::set<Digest>& renewed,
                                  std::set<std::string>& kept) const;
  [[nodiscard]] Outcome add_missing(const std::set<std::string>& kept,
                                    const VolumeFiles::Sources& sources) const;
  static void note(Outcome& outcome, const VolumeFile& file, int number);

  std::string root_;
  const VolumeLayout& layout_;
  const VolumeFiles& files_;
  Readers readers_;
};

}  // namespace waggle::node
