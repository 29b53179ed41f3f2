// The versions of one publication that a node has, and which of them stay pinned. A core.
#pragma once

#include "control/snapshots/publication.hpp"

#include <map>
#include <string>
#include <vector>

namespace waggle::node {

/// Who has pinned a publication's snapshot on this node.
enum class Pinner : std::uint8_t {
  nobody,
  publish,  ///< also with `--copies`; newer versions end it
  name,     ///< an operator, as `warm --pin NAME`
  version,  ///< an operator, as `warm --pin NAME@VERSION`
};
[[nodiscard]] Pinner pinner_of(const Snapshot& snapshot, const cache::PinTable& pins);

class LocalVersions {
 public:
  struct Version {
    Publication publication;
    SnapshotPtr snapshot;
    /// The sequence of its latest publication, which another node may have made.
    std::uint64_t rank = publication.sequence;

    /// A selection has a manifest of its own, even if it matches all files.
    [[nodiscard]] bool is_selection() const {
      return snapshot->files.front().digest != publication.manifest.digest;
    }
  };

  /// all() of each name.
  [[nodiscard]] static std::map<std::string, std::vector<Version>> by_name(
      const std::map<std::string, SnapshotPtr>& snapshots);
  /// The blobs that only versions need of which this node has a newer, complete one.
  /// @param blobs  further candidates
  [[nodiscard]] static std::set<Digest> superseded_blobs(
      const std::map<std::string, SnapshotPtr>& snapshots, std::set<Digest> blobs,
      const std::function<bool(const Snapshot&)>& is_complete);

  LocalVersions(const std::map<std::string, SnapshotPtr>& snapshots, std::string name);

  /// Sets each version's rank, and so its place in the order.
  void rank_by(const std::function<std::uint64_t(const Snapshot&)>& rank_of);

  /// Newest first, with selections of files and those of former owners.
  [[nodiscard]] const std::vector<Version>& all() const { return versions_; }
  /// Newest first, without selections.
  [[nodiscard]] std::vector<Version> of_owner(std::uint32_t owner) const;
  /// The pins that end when this version becomes the newest. Fixed pins stay.
  /// @param keep  how many of the owner's versions stay, with the new one
  [[nodiscard]] cache::PinTable::Filter outdated_by(const Digest& version, std::uint32_t owner,
                                                    std::size_t keep,
                                                    const cache::PinTable& pins) const;
  /// The same for a copy that `publish --copies` makes here. An operator's pins stay.
  [[nodiscard]] cache::PinTable::Filter outdated_by_copy(const Digest& version,
                                                         const Publication& copied,
                                                         std::size_t keep,
                                                         const cache::PinTable& pins) const;
  /// The pins that an operator's pin of the name leaves behind. Those of `publish` stay.
  [[nodiscard]] cache::PinTable::Filter left_for(const Digest& version, const Publication& pinned,
                                                 const cache::PinTable& pins) const;
  /// Those of the `outdated` that may end before the new version is complete, oldest first: the
  /// pins of `publish`, except for the newest.
  [[nodiscard]] std::vector<SnapshotPtr> spare(const cache::PinTable::Filter& outdated,
                                               const cache::PinTable& pins) const;
  /// All pins of the versions that begin so, with those of their selections.
  [[nodiscard]] cache::PinTable::Filter pins_of(const std::string& version) const;

 private:
  /// All pins of the name but those of this version, the fixed ones, and those that `stays` names.
  [[nodiscard]] cache::PinTable::Filter all_but(
      const Digest& version, const cache::PinTable& pins,
      const std::function<bool(const Version&)>& stays) const;

  std::string name_;
  std::vector<Version> versions_;
};

}  // namespace waggle::node
