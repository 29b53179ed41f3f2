// Choice of the broadcast mode, spacing of batches, and forwarding for this node's relay row.
#include "gossip/announce/broadcaster.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "base/timer_table.hpp"
#include "gossip/announce/announcement_wire.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace waggle::gossip {
namespace {

/// Longer than any interval between batches: a batch sent this long ago delays nothing.
constexpr Duration long_ago = std::chrono::hours(1);

}  // namespace

Broadcaster::Broadcaster(TimePoint now, const IdKey& key, const NodeId& self, BroadcastMode mode,
                         Outbox& outbox, AnnouncementStats& stats)
    : outbox_(outbox),
      stats_(stats),
      plan_(key, self),
      configured_mode_(mode),
      last_flush_(now - long_ago),
      last_relay_(now - long_ago) {}

// ---- members ----

void Broadcaster::add_member(const NodeId& id) {
  plan_.add(id);
  if (cluster_size() > relay_above) prefers_relay_ = true;
}

void Broadcaster::remove_member(const NodeId& id) {
  plan_.remove(id);
  if (cluster_size() < unicast_below) prefers_relay_ = false;
}

BroadcastMode Broadcaster::mode() const {
  if (!has_relay_version()) return BroadcastMode::unicast;
  if (configured_mode_ != BroadcastMode::automatic) return configured_mode_;
  return prefers_relay_ ? BroadcastMode::relay : BroadcastMode::unicast;
}

std::vector<NodeId> Broadcaster::all_members() const {
  std::vector<NodeId> ids;
  ids.reserve(plan_.member_count());
  for (std::size_t i = 0; i < plan_.member_count(); ++i) ids.push_back(plan_.member(i));
  return ids;
}

// ---- local records ----

void Broadcaster::schedule_flush(TimePoint now, Duration delay) {
  if (plan_.member_count() == 0) return;
  const TimePoint allowed = last_flush_ + outbox_.budget().origin_interval(now, cluster_size());
  flush_at_ = earliest(flush_at_, std::max(now + delay, allowed));
}

void Broadcaster::schedule_urgent_flush(TimePoint now) {
  cancel_flush();
  last_flush_ = now - long_ago;
  schedule_flush(now);
}

void Broadcaster::publish_records(TimePoint now, LogSlice slice, Prng& prng) {
  last_flush_ = now;
  if (!outbox_.budget().is_light(now) && prng.below(aged_batches_share) != 0) slice.age.reset();
  const std::uint32_t rows = mode() == BroadcastMode::relay ? plan_.rows() : 0;
  auto bodies = pack_records(rows, {&slice, 1}, outbox_.message_bytes_max());
  if (mode() == BroadcastMode::multicast) {
    outbox_.multicast(std::move(bodies));
  } else if (mode() == BroadcastMode::relay) {
    outbox_.send(plan_.row_mates(), std::move(bodies));
    relay(now, rows, std::move(slice));
  } else {
    outbox_.send(all_members(), std::move(bodies));
  }
}

void Broadcaster::publish_state(TimePoint now, const LogState& state) {
  last_flush_ = now;
  auto bodies = pack_some_states({&state, 1}, outbox_.message_bytes_max());
  if (mode() == BroadcastMode::unicast) {
    outbox_.send(all_members(), std::move(bodies));
  } else {
    outbox_.send(plan_.row_mates(), std::move(bodies));
  }
}

void Broadcaster::greet(const NodeId& member, const LogState& state) {
  if (mode() != BroadcastMode::unicast) return;
  outbox_.send({&member, 1}, pack_some_states({&state, 1}, outbox_.message_bytes_max()));
}

// ---- the second hop ----

void Broadcaster::relay(TimePoint now, std::uint32_t rows, LogSlice slice) {
  RelayBatch& batch = relay_batches_[rows];
  if (batch.records + slice.records.size() > limits::relay_records_max) {
    ++stats_.dropped_messages;
    return;
  }
  if (batch.slices.empty()) batch.began = now;
  if (slice.age) *slice.age -= now - batch.began;
  batch.records += slice.records.size();
  LogSlice* const last = batch.slices.empty() ? nullptr : &batch.slices.back();
  const bool continues = last != nullptr && last->origin == slice.origin &&
                         last->incarnation == slice.incarnation &&
                         last->first_seq + last->records.size() == slice.first_seq;
  if (continues) {
    last->records.insert(last->records.end(), std::make_move_iterator(slice.records.begin()),
                         std::make_move_iterator(slice.records.end()));
  } else {
    batch.slices.push_back(std::move(slice));
  }
  if (relay_at_) return;
  const TimePoint allowed = last_relay_ + outbox_.budget().relay_interval(now, cluster_size());
  relay_at_ = std::max(now + relay_delay, allowed);
}

void Broadcaster::flush_relay(TimePoint now) {
  relay_at_.reset();
  last_relay_ = now;
  for (auto& [rows, batch] : std::exchange(relay_batches_, {})) {
    for (LogSlice& slice : batch.slices) {
      if (slice.age) *slice.age += now - batch.began;
    }
    outbox_.send(plan_.targets(rows, outbox_.budget().redundancy(now)),
                 pack_records(0, batch.slices, outbox_.message_bytes_max()));
  }
}

void Broadcaster::check_invariants() const {
  plan_.check_invariants();
  for (const auto& [rows, batch] : relay_batches_) {
    std::size_t records = 0;
    for (const LogSlice& slice : batch.slices) records += slice.records.size();
    WAGGLE_ASSERT(records == batch.records && records <= limits::relay_records_max);
  }
}

}  // namespace waggle::gossip
