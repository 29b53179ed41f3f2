// Decides when and to whom new records go: by unicast, by the two-hop relay (relay_plan.hpp) or by
// multicast.
#pragma once

#include "base/crypto/siphash.hpp"
#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "gossip/announce/announcement_stats.hpp"
#include "gossip/announce/log_wire.hpp"
#include "gossip/announce/outbox.hpp"
#include "gossip/announce/relay_plan.hpp"
#include "gossip/records.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace waggle::gossip {

/// Owns the list of live members. Batches grow with the traffic (send_budget.hpp). Nothing is
/// retransmitted: apart from the relay's redundant copies, only anti-entropy repairs a loss.
class Broadcaster {
 public:
  /// From the first unsent local record to its batch.
  static constexpr Duration flush_delay = std::chrono::milliseconds(20);
  /// From meeting the first member to sending the local log; by then more members are known.
  static constexpr Duration first_member_delay = std::chrono::milliseconds(250);
  /// From receiving a record of this node's row to forwarding it.
  static constexpr Duration relay_delay = std::chrono::milliseconds(50);
  /// Hysteresis of BroadcastMode::automatic [members, this node included].
  static constexpr std::size_t unicast_below = 24;
  static constexpr std::size_t relay_above = 40;
  /// Under heavy traffic only one batch in this many carries its age.
  static constexpr std::uint64_t aged_batches_share = 8;
  /// The first protocol version with the relay, bucket hashes and snapshots.
  static constexpr std::uint8_t relay_version = 2;

  /// @param outbox, stats  must outlive the object
  Broadcaster(TimePoint now, const IdKey& key, const NodeId& self, BroadcastMode mode,
              Outbox& outbox, AnnouncementStats& stats);

  // Members.
  void add_member(const NodeId& id);
  void remove_member(const NodeId& id);
  /// The live members other than this node.
  [[nodiscard]] const RelayPlan& members() const { return plan_; }
  /// @param version  the highest protocol version that all live members speak
  void set_version(std::uint8_t version) { version_ = version; }
  [[nodiscard]] std::vector<NodeId> all_members() const;
  [[nodiscard]] std::uint8_t version() const { return version_; }
  [[nodiscard]] bool has_relay_version() const { return version_ >= relay_version; }
  /// The mode in effect; never `automatic`.
  [[nodiscard]] BroadcastMode mode() const;

  // Local records.
  /// Schedules a flush after `delay`, or later if the send budget spaces batches further apart.
  /// Never postpones a flush. Does nothing without members.
  void schedule_flush(TimePoint now, Duration delay = flush_delay);
  /// Schedules a flush after flush_delay, however recent the last batch is.
  void schedule_urgent_flush(TimePoint now);
  void cancel_flush() { flush_at_.reset(); }
  [[nodiscard]] std::optional<TimePoint> flush_deadline() const { return flush_at_; }
  void publish_records(TimePoint now, LogSlice slice, Prng& prng);
  /// Sends the local log's state in place of records that the log has discarded. Receivers pull the
  /// set. Outside unicast mode only this node's row is sent the state; anti-entropy spreads it.
  void publish_state(TimePoint now, const LogState& state);
  /// In unicast mode, sends the local log's state to a member that just came up.
  void greet(const NodeId& member, const LogState& state);

  // The second hop.
  /// Queues records of this node's row for forwarding. Drops (and counts) a slice that would take
  /// the batch beyond limits::relay_records_max. @param rows  the origin's row count
  void relay(TimePoint now, std::uint32_t rows, LogSlice slice);
  [[nodiscard]] std::optional<TimePoint> relay_deadline() const { return relay_at_; }
  void flush_relay(TimePoint now);

  void check_invariants() const;

 private:
  struct RelayBatch {
    TimePoint began;
    std::vector<LogSlice> slices;  // their ages are relative to `began`
    std::size_t records = 0;
  };

  [[nodiscard]] std::size_t cluster_size() const { return plan_.member_count() + 1; }

  Outbox& outbox_;
  AnnouncementStats& stats_;
  RelayPlan plan_;
  BroadcastMode configured_mode_;
  bool prefers_relay_ = false;  // in automatic mode
  std::uint8_t version_ = relay_version;
  std::optional<TimePoint> flush_at_;
  TimePoint last_flush_;
  std::map<std::uint32_t, RelayBatch> relay_batches_;  // by row count
  std::optional<TimePoint> relay_at_;
  TimePoint last_relay_;
};

}  // namespace waggle::gossip
