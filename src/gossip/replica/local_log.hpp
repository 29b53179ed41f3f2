// The writer of this node's announcement log: decides which local changes become records, cuts them
// into batches, and reports each batch for the announcement journal.
#pragma once

#include "base/crypto/identity.hpp"
#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "gossip/announce/announcement_stats.hpp"
#include "gossip/announce/log_wire.hpp"
#include "gossip/records.hpp"
#include "gossip/replica/replica_set.hpp"

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <variant>
#include <vector>

namespace waggle::gossip {

/// The records themselves live in the ReplicaSet that each call receives. Every function that
/// returns bool returns true if it appended a record, in which case the caller schedules a flush.
class LocalLog {
 public:
  /// The unsent records, or only the log's state if the log has already discarded some of them.
  using Batch = std::variant<LogSlice, LogState>;

  /// An unchanged name is announced again after this long, so that it outranks older observations
  /// that arrive late [ms].
  static constexpr std::uint64_t name_refresh_ms = 60'000;

  /// @param identity, stats  must outlive the object
  LocalLog(const Identity& identity, AnnouncementStats& stats)
      : identity_(identity), stats_(stats) {}

  /// Continues from the set that the previous process announced. Announcing one of its blobs again
  /// only confirms it. @pre the log is empty
  void restore(ReplicaSet& replicas, const ToldLog& previous);
  /// Withdraws the restored blobs that were not confirmed.
  [[nodiscard]] bool drop_unconfirmed(TimePoint now, ReplicaSet& replicas);
  /// Refuses (and counts) a blob beyond limits::ids_per_origin_max or limits::blob_bytes_max, and a
  /// second blob with the id of a held one.
  [[nodiscard]] bool announce(TimePoint now, ReplicaSet& replicas, const Digest& digest,
                              std::uint64_t size);
  [[nodiscard]] bool withdraw(TimePoint now, ReplicaSet& replicas, const Digest& digest);
  /// Signs and appends the name if it is newer than the known one.
  /// @param hlc_ms  time of the observation; 0 for a name that was not observed at the registry
  [[nodiscard]] bool announce_name(TimePoint now, ReplicaSet& replicas, const NameRecord& record,
                                   std::uint64_t hlc_ms);
  /// A full NameTable evicts its oldest names, so these are announced again before their turn: by
  /// announce_name() for the limit of one author, and by this call for the limit of all.
  [[nodiscard]] bool hold_names(TimePoint now, ReplicaSet& replicas,
                                std::vector<std::uint64_t> keys);
  /// Starts the log of a new incarnation, with a BASE record if the old log had records.
  [[nodiscard]] bool restart(ReplicaSet& replicas, std::uint64_t incarnation);

  /// Returns the records appended since the last batch, if any, and queues a journal entry.
  [[nodiscard]] std::optional<Batch> take_batch(TimePoint now, ReplicaSet& replicas);
  /// Makes the next batch start at the first record.
  void rewind() { sent_seq_ = 0; }
  [[nodiscard]] std::optional<LogTold> poll_journal_entry();

 private:
  /// Signs and appends the name if it is newer than the known one.
  bool append_name(TimePoint now, ReplicaSet& replicas, const NameRecord& record,
                   std::uint64_t hlc_ms);
  /// The clock advances by only one, so that a renewal never outranks a later observation.
  bool renew_name(TimePoint now, ReplicaSet& replicas, const SignedName& name);
  /// @param records  the batch that starts at `first_seq`; empty if the log discarded some of it
  void queue_journal_entry(const ReplicaSet& replicas, std::uint64_t first_seq,
                           const std::vector<Record>& records);

  const Identity& identity_;
  AnnouncementStats& stats_;
  std::set<Id64> unconfirmed_;  // announced by the previous process, not yet found in the store
  std::vector<std::uint64_t> held_names_;
  std::uint64_t announced_name_count_ = 0;  // without renewals
  std::uint64_t sent_seq_ = 0;
  std::deque<LogTold> journal_entries_;
};

}  // namespace waggle::gossip
