// This node's copy of one origin's announcement log, with the state needed to apply it. An origin
// is a member in its role as the writer of a log. Only ReplicaSet modifies replicas.
#pragma once

#include "base/crypto/identity.hpp"
#include "base/time.hpp"
#include "gossip/announce/announcement_log.hpp"
#include "gossip/index/slot_words.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

namespace waggle::gossip {

/// One per member, so rarely used state is allocated on demand.
struct Replica {
  /// A log is active for this long after a record arrived.
  static constexpr Duration active_time = std::chrono::seconds(2);
  /// A hole in the log that is older than this will not close without repair.
  static constexpr Duration hole_time = std::chrono::seconds(1);

  /// The time at which one record was appended at its origin. For a remote log: the record whose
  /// lag is measured next, else the last one measured. For the local log: the first unsent record,
  /// else the first record of the last batch.
  struct AppendTime {
    std::uint64_t seq;
    TimePoint at;
    bool done;  ///< measured (remote log) or sent (local log)
  };
  /// The set of the previous incarnation. Its index entries stay until the new log has the same set
  /// or `until` passes: under `slot` before the first new record, under `old_slot` after it.
  struct Transition {
    Base former;
    std::uint64_t id_count = 0;
    TimePoint until;
  };
  /// A set from a snapshot whose index entries are ahead of the log. The set is complete once the
  /// records up to `until` are applied.
  struct Replay {
    std::uint64_t until = 0;
    std::uint64_t facts_hash = 0;  ///< XOR of id_hash() over the index entries
    std::size_t id_count = 0;      ///< number of index entries
  };

  /// True while further records are probably in flight, so that repair would be wasted.
  [[nodiscard]] bool is_active(TimePoint now) const;
  /// True if the log counts in the root hash and in state vectors.
  [[nodiscard]] bool is_listed() const { return live && log.seq() > 0; }
  /// Starts a lag measurement from the age of `slice`, unless one is pending or the slice's first
  /// record is already applied.
  void start_lag_sample(TimePoint now, const LogSlice& slice);
  /// Ends the pending measurement if its record is applied. Returns no sample for a record that is
  /// older than `up_since`.
  [[nodiscard]] std::optional<Duration> take_lag_sample(TimePoint now);
  /// Accounts for an index entry that a record added or removed during a replay.
  /// @param hash  id_hash() of the entry
  /// @pre `replay` is set
  void count_replayed(std::uint64_t hash, bool added);

  NodePublicKey key;
  AnnouncementLog log;
  NodeSlot slot = 0;
  std::optional<NodeSlot> old_slot;
  std::unique_ptr<Transition> transition;
  std::optional<AppendTime> append_time;
  TimePoint up_since;
  std::optional<TimePoint> clear_at;  ///< set while the member is down
  std::optional<TimePoint> last_record_at;
  std::optional<TimePoint> hole_since;  ///< set while a record is missing before a received one
  std::uint64_t root_hash = 0;          ///< current contribution to the RootTable
  bool live = true;
  /// False after a refused index entry and during a replay. Only complete sets are served.
  bool complete = true;
  std::unique_ptr<Replay> replay;
};

}  // namespace waggle::gossip
