// The replicated state of the announcement protocol: the logs of all origins, this node included,
// and the content index and name table that result from them. Format:
// docs/internals/wire-announcements.md.
#pragma once

#include "base/crypto/identity.hpp"
#include "base/crypto/siphash.hpp"
#include "base/ids.hpp"
#include "base/latency_histogram.hpp"
#include "base/time.hpp"
#include "gossip/announce/announcement_stats.hpp"
#include "gossip/announce/announcement_wire.hpp"
#include "gossip/index/content_index.hpp"
#include "gossip/index/name_table.hpp"
#include "gossip/index/node_slots.hpp"
#include "gossip/records.hpp"
#include "gossip/replica/origin_table.hpp"
#include "gossip/replica/unresolved_ids.hpp"
#include "gossip/snapshot/snapshot_import.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

namespace waggle::gossip {

/// The only writer of the logs and the index, which it keeps consistent with each other. It sends
/// nothing: each input returns what the caller has to request from peers.
class ReplicaSet {
 public:
  using Entry = OriginTable::Entry;

  /// Index entries of a previous incarnation stay until the new log has the same set, at most this
  /// long.
  static constexpr Duration old_facts_time = std::chrono::seconds(10);
  /// Index entries of a member that is down are hidden at once and kept this long for its return.
  static constexpr Duration down_facts_time = std::chrono::seconds(60);
  /// A sweep visits every origin, so sweeps are batched. Both times above may stretch by this much.
  static constexpr Duration sweep_interval = std::chrono::seconds(1);

  struct MemberChange {
    bool restarted = false;  ///< the incarnation rose and the log starts again
    bool came_up = false;    ///< the member was unknown or down
  };
  struct SliceResult {
    bool needs_set = false;  ///< a BASE record does not match the known set; nothing else is set
    bool has_hole = false;   ///< records before this slice are missing
    std::vector<Id64> unresolved;  ///< ids announced without a known definition
  };
  struct SetResult {
    bool bad_hash = false;                ///< the ids do not match the set's hash; nothing changed
    std::vector<Id64> unresolved_in_set;  ///< ids of the set without a known definition
    std::vector<Id64> unresolved_in_records;  ///< the same for buffered records that follow the set
  };

  /// @param self, incarnation  this node  @param seed  for the index's hash table
  /// @param stats  must outlive the object
  ReplicaSet(TimePoint now, const IdKey& key, const NodePublicKey& self, std::uint64_t incarnation,
             std::uint64_t seed, AnnouncementStats& stats);

  // Members.
  /// Refuses (and counts) a key that does not match the id, a member beyond limits::members_max and
  /// an incarnation jump beyond limits::incarnation_jump_max.
  MemberChange member_up(TimePoint now, const NodeId& id, std::uint64_t incarnation,
                         const NodePublicKey& key);
  /// Returns false unless `id` was a live remote member.
  bool member_down(TimePoint now, const NodeId& id);
  void set_load(TimePoint now, const NodeId& id, std::uint8_t load);
  [[nodiscard]] std::optional<TimePoint> sweep_deadline() const { return sweep_at_; }
  /// Clears expired index entries in one pass. Returns the members that it removed.
  std::vector<NodeId> sweep(TimePoint now);

  // The local log.
  /// Opens the local log with the set that the previous process announced. Returns the set's ids.
  [[nodiscard]] std::set<Id64> restore_own(const ToldLog& previous);
  /// Supplies the definition of a restored id. Returns false if the id stands for another digest.
  [[nodiscard]] bool confirm_own(Id64 id, const Definition& definition);
  /// Appends a HAVE. Returns false if the index refuses it. @pre this node does not hold `id`
  [[nodiscard]] bool add_own(TimePoint now, Id64 id, const Definition& definition);
  /// Appends a DROP. @pre this node holds `id`
  void drop_own(TimePoint now, Id64 id);
  /// Appends a NAME. @pre `name` is signed and newer than the known one
  void add_own_name(TimePoint now, const std::shared_ptr<const SignedName>& name);
  /// Starts a new local log. If the old log had records, the new one opens with BASE.
  void restart_own(std::uint64_t incarnation);
  /// Ends the current batch: the next local record gets a new append time.
  void mark_own_sent();

  // Remote logs.
  /// Applies the records that are next in sequence and buffers early ones.
  /// @pre `origin` is remote and the slice belongs to its current incarnation
  SliceResult apply_slice(TimePoint now, Entry origin, const LogSlice& slice);
  /// Replaces an origin's set if `set` is newer. At an equal sequence number only the origin itself
  /// can correct its set. Cost O(index ids).
  SetResult install_set(TimePoint now, const NodeId& from, const SetData& set);
  void add_definitions(std::span<const Definition> definitions);
  /// The ids whose definitions the next repair round requests.
  [[nodiscard]] std::vector<Id64> next_unresolved() { return unresolved_.next_batch(index_); }

  // Snapshots.
  /// Adds the index entries and names of a part. @pre as for SnapshotImport::apply
  SnapshotImport::Verdict import_part(SnapshotImport& import, const SnapshotPart& part);
  /// Removes the imported index entries of the origins that left the import.
  void discard_left(SnapshotImport& import);
  /// Sets an origin's log to the state that a finished import found. @pre the log is empty
  void install_column(TimePoint now, const SnapshotImport::Column& column);

  // Reads.
  [[nodiscard]] const OriginTable& origins() const { return origins_; }
  [[nodiscard]] Entry self() const { return self_; }
  [[nodiscard]] const ContentIndex& index() const { return index_; }
  /// The slot of this node is never live, so lookups return only other nodes.
  [[nodiscard]] const NodeSlots& slots() const { return slots_; }
  [[nodiscard]] const NameTable& names() const { return names_; }
  [[nodiscard]] const LatencyHistogram& lag() const { return lag_; }
  /// The records from `from_seq` on, ready to send; no records if the log lacks any of them.
  [[nodiscard]] LogSlice slice_from(TimePoint now, Entry origin, std::uint64_t from_seq) const;
  /// @param import  the running snapshot import, or null
  void check_invariants(const SnapshotImport* import) const;

 private:
  void append_own(TimePoint now, LogRecord record);
  void begin_transition(TimePoint now, Entry origin, std::uint64_t incarnation);
  /// Moves the previous incarnation's index entries aside before the first change of the new log.
  void open_new_slot(TimePoint now, Entry origin);
  void end_transition_if_caught_up(TimePoint now, Replica& replica);
  /// Returns false for a BASE record that does not match the known set.
  [[nodiscard]] bool apply(TimePoint now, Entry origin, const Record& record,
                           std::vector<Id64>& unresolved);
  void apply_have(Replica& replica, Id64 id, const Definition* definition,
                  std::vector<Id64>& unresolved);
  void apply_parked(TimePoint now, Entry origin, std::vector<Id64>& unresolved);
  void accept_name(const Replica& author, const std::shared_ptr<const SignedName>& name);
  void end_replay_if_due(Replica& replica);

  AnnouncementStats& stats_;
  NodeSlots slots_;
  ContentIndex index_;
  NameTable names_;
  OriginTable origins_;
  Entry self_;
  UnresolvedIds unresolved_;
  std::optional<TimePoint> sweep_at_;
  LatencyHistogram lag_;
};

}  // namespace waggle::gossip
