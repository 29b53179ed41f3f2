// One immutable version of an image, a model or a set of objects, and one mount of it. Design:
// docs/internals/snapshots.md. Their files: docs/internals/cache-format.md.
#pragma once

#include "base/digest.hpp"
#include "cache/pin_table.hpp"
#include "content/name_service.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

struct SnapshotEntry {
  std::string path;  ///< of a file; of a part, the key of the object that it belongs to, if any
  std::uint64_t size = 0;
  Digest digest;
  std::string etag{};  ///< of an object
  bool operator==(const SnapshotEntry&) const = default;
};

struct Snapshot {
  /// Of the last part, if that is the list of a pin's objects.
  static constexpr const char* list_path = "/";

  cache::ImagePin pin;           ///< its name, and the root under which it would be pinned
  std::string version;           ///< a commit, a manifest's digest, or a hash of the objects' ETags
  std::string selection{};       ///< "--include *.json", or empty for all of it
  std::string scope{};           ///< of the Hub's callers that may use it
  std::uint64_t bytes = 0;       ///< as users know its size
  std::uint64_t created_ms = 0;  ///< wall clock
  /// What a mount shows, each one whole blob. Empty if it cannot be mounted as it is.
  std::vector<SnapshotEntry> files{};
  /// Its other blobs: manifests, layers, the Hub's documents, the segments and packs of objects.
  std::vector<SnapshotEntry> parts{};
  /// Shared names by which other nodes find its metadata.
  std::map<std::string, content::NamedBlob, std::less<>> names{};
  // Of a publication's pin on this node.
  std::uint64_t pins_end_ms = 0;  ///< 0: never
  bool follows_keep = false;      ///< `publish` has made it, so newer versions on any node end it
  bool operator==(const Snapshot&) const = default;

  /// 32 hex digits. A snapshot replaces the one with the same id.
  [[nodiscard]] std::string id() const;
  /// True if some parts are packs of small objects. Those have no path.
  [[nodiscard]] bool has_packs() const;
  /// True if a mount of the other would show the same, though a URL's signature may differ.
  [[nodiscard]] bool has_same_files(const Snapshot& other) const;
  /// The list of a pin's objects. The sizes that users are told leave it out.
  [[nodiscard]] std::optional<Digest> object_list() const {
    return !parts.empty() && parts.back().path == list_path ? std::optional(parts.back().digest)
                                                            : std::nullopt;
  }
  /// Each once, in order, without that of no bytes.
  [[nodiscard]] std::vector<Digest> blobs() const;

  [[nodiscard]] std::string encode() const;
  /// nullopt for a damaged file, and for another version of the format.
  [[nodiscard]] static std::optional<Snapshot> decode(std::string_view file);
};
using SnapshotPtr = std::shared_ptr<const Snapshot>;

struct MountRecord {
  std::string directory;  ///< as the one who mounts sees it
  std::string layout;     ///< "files" or "hf-cache"
  std::string snapshot_id;
  /// "bind", "link" or "overlay"; empty until it is confirmed. "detaching" while `waggle umount`
  /// is at work, and "detached" afterwards if other mounts still show the volume.
  std::string kind{};
  std::string boot_id{};             ///< empty if waggled may not read it
  std::uint64_t uptime_seconds = 0;  ///< of the machine
  /// Of the directory's parent, once waggled has seen the mount itself; else 0.
  std::uint64_t parent_inode = 0;
  std::vector<std::string> further_ids{};  ///< of the snapshots of --with
  std::optional<std::uint32_t> user{};     ///< whose quota it takes; nullopt: an operator's
  bool operator==(const MountRecord&) const = default;

  [[nodiscard]] std::vector<std::string> snapshot_ids() const;
  [[nodiscard]] bool is_ending() const { return kind == "detaching" || kind == "detached"; }
  /// True if `waggle get` copies the tree, and nobody mounts it.
  [[nodiscard]] bool is_for_copy() const;
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<MountRecord> decode(std::string_view file);
};

}  // namespace waggle::node
