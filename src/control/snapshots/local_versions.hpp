// The versions of one publication that a node has, and which of them stay pinned. A core.
#pragma once

#include "control/snapshots/publication.hpp"

#include <map>
#include <string>
#include <vector>

namespace waggle::node {

class LocalVersions {
 public:
  struct Version {
    Publication publication;
    SnapshotPtr snapshot;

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

  /// Newest first, with selections of files and those of former owners.
  [[nodiscard]] const std::vector<Version>& all() const { return versions_; }
  /// Newest first, without selections.
  [[nodiscard]] std::vector<Version> of_owner(std::uint32_t owner) const;
  /// The pins that end when this version becomes the newest. Fixed pins stay.
  /// @param keep  how many of the owner's versions stay, with the new one
  [[nodiscard]] cache::PinTable::Filter outdated_by(const Digest& version, std::uint32_t owner,
                                                    std::size_t keep,
                                                    const cache::PinTable& pins) const;
  /// All pins of the versions that begin so, with those of their selections.
  [[nodiscard]] cache::PinTable::Filter pins_of(const std::string& version) const;

 private:
  std::string name_;
  std::vector<Version> versions_;
};

}  // namespace waggle::node
