// What the cluster knows of one version of a publication, who may use it, and its snapshot.
// A core. Design: docs/internals/publications.md.
#pragma once

#include "content/place.hpp"
#include "content/shared_lookups.hpp"
#include "control/snapshots/snapshot.hpp"
#include "control/snapshots/tree_space.hpp"
#include "naming/publication_name.hpp"
#include "ops/commands.hpp"
#include "trees/tree_manifest.hpp"

#include <optional>
#include <string>

namespace waggle::node {

struct Publication {
  content::Piece manifest{};
  std::uint64_t sequence = 0;  ///< higher for a later version
  std::uint32_t owner = 0;
  bool is_public = false;
  bool operator==(const Publication&) const = default;

  /// The shared name of the newest version, or of the given one.
  [[nodiscard]] static std::string shared_name(const mirror::PublicationName& name);
  [[nodiscard]] content::NamedBlob encode() const;
  [[nodiscard]] static std::optional<Publication> decode(const content::NamedBlob& value);
  [[nodiscard]] static std::optional<Publication> find(const content::SharedLookups& lookups,
                                                       const mirror::PublicationName& name);
  /// nullopt for other content.
  [[nodiscard]] static std::optional<Publication> of(const Snapshot& snapshot);

  [[nodiscard]] bool is_readable_by(const ops::LocalCaller& caller) const {
    return is_public || caller.is_privileged || caller.uid == owner;
  }
  /// nullopt: everybody.
  [[nodiscard]] std::optional<std::uint32_t> sole_reader() const {
    return is_public ? std::nullopt : std::optional(owner);
  }
  /// Says whose the name is.
  [[nodiscard]] std::string refusal() const;
  /// Its first file is the manifest that a mount shows, and the others are that manifest's blobs.
  /// @param shown, shown_blob  the whole manifest, or a selection
  [[nodiscard]] Snapshot snapshot(const std::string& name, const Digest& version,
                                  const mirror::TreeManifest& shown,
                                  const content::Piece& shown_blob) const;
};

/// @pre it is the snapshot of a publication
[[nodiscard]] SnapshotPtr with_visibility(Snapshot snapshot, bool is_public);
/// The blobs that consist of nothing but this version: its manifests, and its files that are blobs.
/// A bundle or a delta may also tell of an earlier version. @pre it is the snapshot of a
/// publication
[[nodiscard]] std::vector<Digest> own_blobs_of(const Snapshot& snapshot);
/// True if a release before 0.6.0 has written this publication's snapshot.
[[nodiscard]] bool needs_upgrade(const Snapshot& snapshot);
/// Adds what that release has not stored. @param shown  the manifest that is its first file
[[nodiscard]] Snapshot upgraded(Snapshot snapshot, const mirror::TreeManifest& shown);
/// As users count them.
[[nodiscard]] std::uint64_t file_count_of(const Snapshot& snapshot);
[[nodiscard]] TreeSpace tree_space_of(const Snapshot& snapshot);

}  // namespace waggle::node
