// The counters that the parts of the announcement protocol increment.
#pragma once

#include <cstdint>

namespace waggle::gossip {

/// What was refused, dropped or repaired since the start.
struct AnnouncementStats {
  std::uint64_t malformed = 0;       ///< messages and frames that did not decode
  std::uint64_t unknown_sender = 0;  ///< from nodes that membership did not name
  /// RECORDS of unknown origins, of other incarnations, or about this node.
  std::uint64_t refused_records = 0;
  std::uint64_t refused_facts = 0;      ///< beyond the limits of the index or of an origin
  std::uint64_t refused_names = 0;      ///< wrong signature, or a field beyond its limit
  std::uint64_t refused_sets = 0;       ///< sets that do not match their hash
  std::uint64_t refused_members = 0;    ///< wrong key for the id, table full, or incarnation jump
  std::uint64_t dropped_messages = 0;   ///< a queue was full; anti-entropy repairs the loss
  std::uint64_t refused_questions = 0;  ///< requests beyond a rate limit; the peer asks elsewhere
  std::uint64_t gaps = 0;               ///< records beyond the reorder window of their log
  std::uint64_t sets_pulled = 0;
  std::uint64_t sets_served = 0;
  std::uint64_t snapshots_taken = 0;  ///< completed imports
  std::uint64_t snapshot_parts_taken = 0;
  std::uint64_t refused_parts = 0;  ///< unsolicited or inconsistent snapshot parts
};

}  // namespace waggle::gossip
