// One publication of a version, and its record. Format: docs/internals/name-records.md.
#pragma once

#include "control/snapshots/publication.hpp"
#include "node/names/name_records.hpp"

namespace waggle::node {

struct PublishedVersion {
  Publication publication;
  std::string version{};  ///< "sha256:" and its digits. If it is not recorded, they may be unknown
                          ///< in part or at all
  std::uint64_t bytes = 0;
  std::uint64_t pins_end_ms = 0;  ///< 0: never
  std::uint64_t keep = 0;         ///< of `--keep`; 0 if it is not known
  NodeId publisher{};             ///< zero if it is not known
  std::uint64_t claimed_ms = 0;   ///< when the owner took the name; 0 if that was not recorded
  bool awaits_copy = false;       ///< `--copies` has not made one yet
  bool is_recorded = false;

  [[nodiscard]] Bytes encode() const;
  [[nodiscard]] static std::optional<PublishedVersion> decode(ByteView value);
  /// @pre it is the snapshot of a publication
  [[nodiscard]] static PublishedVersion of(const Snapshot& snapshot);

  /// True if one owner has published the same files in both.
  [[nodiscard]] bool is_same_version(const PublishedVersion& other) const;
};

/// Of two ends of a pin, of which 0 is never.
[[nodiscard]] inline std::uint64_t later_pin_end(std::uint64_t a_ms, std::uint64_t b_ms) {
  return a_ms == 0 || b_ms == 0 ? 0 : std::max(a_ms, b_ms);
}

}  // namespace waggle::node
