// The announcement half of gossip: which member holds which content, and the cluster's names.
// Membership supplies the live members; Gossip seals and sends the output. Format:
// docs/internals/wire-announcements.md.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/identity.hpp"
#include "base/crypto/siphash.hpp"
#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/latency_histogram.hpp"
#include "base/limits.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "base/timer_table.hpp"
#include "gossip/announce/announcement_stats.hpp"
#include "gossip/announce/announcement_wire.hpp"
#include "gossip/announce/broadcaster.hpp"
#include "gossip/announce/log_barrier.hpp"
#include "gossip/announce/outbox.hpp"
#include "gossip/records.hpp"
#include "gossip/repair/reconciler.hpp"
#include "gossip/repair/set_sync.hpp"
#include "gossip/replica/local_log.hpp"
#include "gossip/replica/replica_set.hpp"
#include "gossip/snapshot/snapshot_server.hpp"
#include "gossip/snapshot/snapshot_sync.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace waggle::gossip {

struct AnnouncementsConfig {
  IdKey id_key;
  NodeId self;
  std::uint64_t incarnation = 1;
  std::size_t message_bytes_max = 1200;  ///< of one UDP message body; at least 512
  std::uint64_t seed = 1;                ///< for random choices only
  BroadcastMode broadcast = BroadcastMode::automatic;
  /// Size of the packed entries in a snapshot part that this node serves; at most the default.
  std::size_t snapshot_part_bytes = limits::snapshot_part_bytes_max;
  /// What this node's previous process announced: the local log opens with that set.
  std::optional<ToldLog> told;
};

/// Every member writes a log of the blobs and names it holds, and replicates the logs of all other
/// members. This class routes inputs and timers to its parts and passes results between them:
///
///   ReplicaSet      all logs, the content index and the names
///   LocalLog        turns local changes into records and batches
///   Broadcaster     sends new records by unicast, relay or multicast
///   LogBarrier      waits until all members have the local log
///   Reconciler      finds and repairs losses by anti-entropy
///   SetSync         transfers a whole set when the logs have discarded the missing records
///   SnapshotSync    imports a member's whole index when many sets are missing
///   SnapshotServer  serves such imports
///   Outbox          queues and paces the output
///
/// Contract: after any input, drain poll_message and poll_bulk, then re-read poll_timeout, before
/// the next input. Time never runs backwards between inputs. Same config + same inputs = same
/// outputs.
class Announcements {
 public:
  /// @param identity  signs names; must outlive the object
  Announcements(const AnnouncementsConfig& config, const Identity& identity, TimePoint now);
  Announcements(const Announcements&) = delete;
  Announcements& operator=(const Announcements&) = delete;

  // Inputs.
  /// This node holds a complete blob. Repeats change nothing; refused (counted) beyond
  /// ids_per_origin_max, and for a second blob with the same id64 while the first is held.
  void announce(TimePoint now, const Digest& digest, std::uint64_t size);
  /// This node has stopped holding the blob.
  void withdraw(TimePoint now, const Digest& digest);
  /// Signs the name and announces it when it is newer than what the cluster has. Cost about 36 us.
  void announce_name(TimePoint now, const NameRecord& name, std::uint64_t hlc_ms);
  /// Keeps these names in every member's table however many others are announced, in place of
  /// those of the last call. Call it every few seconds.
  void hold_names(TimePoint now, std::vector<std::uint64_t> keys);
  /// Sends the unsent records at once. is_log_syncing() is then true until each live member has
  /// applied them or is given up (LogBarrier). Below LogBarrier::version nobody is waited for.
  void sync_log(TimePoint now);
  /// Another node is alive or suspect, with this incarnation and key. Repeats change nothing.
  void member_up(TimePoint now, const NodeId& id, std::uint64_t incarnation,
                 const NodePublicKey& key);
  /// A member is faulty or has left. Lookups omit it at once; its index entries are kept for 60 s
  /// in case it returns.
  void member_down(TimePoint now, const NodeId& id);
  /// Every blob that the store held at the start has been announced. Withdraws the other blobs that
  /// the previous process announced. @pre called once, when AnnouncementsConfig::told was given
  void store_scanned(TimePoint now);
  /// This node's incarnation was raised. A new log starts, with BASE instead of the whole set.
  void set_incarnation(TimePoint now, std::uint64_t incarnation);
  /// The highest version that all live members speak. Below Broadcaster::relay_version,
  /// announcements go by unicast.
  void set_version(std::uint8_t version) { broadcaster_.set_version(version); }
  /// A member reported its load: 0 = idle, 255 = every upload slot busy.
  void member_load(TimePoint now, const NodeId& id, std::uint8_t load) {
    replicas_.set_load(now, id, load);
  }
  /// An authenticated message of type "announcement". Cost O(records), about 100 us for each new
  /// name.
  void handle_message(TimePoint now, const NodeId& from, ByteView body);
  /// A bulk frame from an authenticated session. Cost O(index ids) for a set.
  void handle_bulk(TimePoint now, const NodeId& from, ByteView frame);
  void handle_timeout(TimePoint now);  ///< early or repeated calls change nothing

  // Outputs.
  [[nodiscard]] std::optional<AnnouncementMessage> poll_message() {
    return outbox_.poll_message(now_);
  }
  [[nodiscard]] std::optional<AnnouncementBulk> poll_bulk() { return outbox_.poll_bulk(); }
  /// The changes of the local log that are being sent, to be persisted.
  [[nodiscard]] std::optional<LogTold> poll_told() { return local_log_.poll_journal_entry(); }
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;

  // Memory reads.
  /// Fills `out` with live holders other than this node, each once, in random order with the less
  /// loaded ones earlier (holder_choice.hpp). Returns the total number of holders. Allocates
  /// nothing; costs about a microsecond for 64 places and a tenth of that for a miss.
  /// @pre out.size() <= limits::lookup_holders_max
  [[nodiscard]] std::size_t lookup(TimePoint now, const Digest& digest, std::span<NodeId> out);
  /// Appends all live holders other than this node, in random order; for operators.
  void holders(const Digest& digest, std::vector<NodeId>& out);
  /// The size, if some node (this one included) announced the blob with its definition.
  [[nodiscard]] std::optional<std::uint64_t> content_size(const Digest& digest) const;
  [[nodiscard]] std::optional<NameRecord> find_name(std::uint64_t key64) const;
  [[nodiscard]] std::uint64_t name_clock_ms(std::uint64_t key64) const;
  [[nodiscard]] std::uint64_t name_write_count() const { return replicas_.names().write_count(); }
  [[nodiscard]] bool is_log_syncing() const { return barrier_.is_waiting(); }
  /// True once this node's root has equalled a peer's.
  [[nodiscard]] bool matched_root() const { return reconciler_.matched_root(); }
  /// The hash over the logs of the live nodes, this one included, that have records (RootTable).
  [[nodiscard]] std::uint64_t root() const { return replicas_.origins().roots().root(); }
  /// State of every live origin with records, ascending by id.
  [[nodiscard]] std::vector<OriginState> live_states() const {
    return replicas_.origins().live_states();
  }
  /// The broadcast mode in effect.
  [[nodiscard]] BroadcastMode spreading() const { return broadcaster_.mode(); }
  [[nodiscard]] std::size_t digest_count() const { return replicas_.index().id_count(); }
  [[nodiscard]] std::size_t fact_count() const { return replicas_.index().fact_count(); }
  [[nodiscard]] std::size_t index_bytes() const { return replicas_.index().memory_bytes(); }
  [[nodiscard]] const AnnouncementStats& stats() const { return stats_; }
  /// Time from the append of a record at its origin to its application here, without network
  /// latency: clocks are not compared, each sender adds how long it held the record. There is one
  /// sample per batch, for the first record, which waited longest; under heavy traffic one per
  /// Broadcaster::aged_batches_share batches. A record that waited for a lost one, or was repaired
  /// from a log, counts with that delay if its message carried an age. Records that arrive in a
  /// whole set, or that predate the origin's coming up here, do not count.
  [[nodiscard]] const LatencyHistogram& lag() const { return replicas_.lag(); }
  void check_invariants() const;

 private:
  /// Timers that are due at the same time fire in this order.
  enum class Timer { flush, relay, barrier, repair, expire, sweep, snapshot, count };

  [[nodiscard]] TimerTable<Timer> timers() const;
  /// False (and counted) unless `from` is a known remote member.
  [[nodiscard]] bool admit_sender(const NodeId& from);
  void flush(TimePoint now);
  void start_repair_round(TimePoint now, const NodeId& peer);
  void handle_records(TimePoint now, const NodeId& from, Records message);
  void handle_states(TimePoint now, const NodeId& from, const AeStates& message);
  void handle_sync(TimePoint now, const NodeId& from, const LogSync& message);
  void handle_set_data(TimePoint now, const NodeId& from, SetData part);
  void follow_up(TimePoint now, const SnapshotSync::Progress& progress);

  TimePoint now_;  // of the last input
  Prng prng_;
  AnnouncementStats stats_;
  Outbox outbox_;
  ReplicaSet replicas_;
  LocalLog local_log_;
  Broadcaster broadcaster_;
  LogBarrier barrier_;
  Reconciler reconciler_;
  SetSync sets_;
  SnapshotServer snapshot_server_;
  SnapshotSync snapshots_;
};

}  // namespace waggle::gossip
