// Sends SET_PULL requests, and splits served sets into frames.
#include "gossip/repair/set_sync.hpp"

#include "base/limits.hpp"
#include "base/timer_table.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace waggle::gossip {

SetSync::SetSync(TimePoint now, const ReplicaSet& replicas, Outbox& outbox,
                 AnnouncementStats& stats)
    : replicas_(replicas),
      outbox_(outbox),
      stats_(stats),
      served_requests_(limits::set_pulls_served_per_second, limits::set_pulls_served_per_second,
                       now) {}

// ---- pulling ----

void SetSync::request(TimePoint now, const NodeId& peer, std::span<const NodeId> origins) {
  SetPull pull;
  for (const NodeId& origin : origins) {
    if (!pulls_.has_room()) {
      backlog_peer_ = peer;
    } else if (pulls_.start_pull(now, origin, peer)) {
      pull.origins.push_back(origin);
    }
  }
  if (pull.origins.empty()) return;
  outbox_.send_bulk(peer, encode_bulk(pull));
  advance_deadline();
}

std::optional<SetData> SetSync::take_part(TimePoint now, const NodeId& from, SetData part) {
  auto set = pulls_.take_part(now, from, std::move(part));
  advance_deadline();
  return set;
}

void SetSync::block(TimePoint now, const NodeId& origin) {
  pulls_.block(now, origin);
  advance_deadline();
}

std::optional<NodeId> SetSync::take_backlog_peer() {
  if (pulls_.pull_count() > 0) return std::nullopt;
  return std::exchange(backlog_peer_, std::nullopt);
}

void SetSync::handle_refusal(const NodeId& from, const SetNone& refusal) {
  pulls_.cancel(refusal.origin, from);
}

void SetSync::expire(TimePoint now) {
  pulls_.expire(now);
  expire_at_ = pulls_.next_deadline();
}

void SetSync::advance_deadline() { expire_at_ = earliest(expire_at_, pulls_.next_deadline()); }

// ---- serving ----

void SetSync::serve(TimePoint now, const NodeId& peer, const SetPull& request) {
  const bool admitted = served_requests_.take(now);
  if (!admitted) ++stats_.refused_questions;
  std::vector<OriginTable::Entry> served;
  std::vector<NodeSlot> slots;
  for (const NodeId& id : request.origins) {
    const auto origin = replicas_.origins().find(id);
    const bool available = admitted && origin != replicas_.origins().end() &&
                           origin->second.log.seq() > 0 && origin->second.complete;
    if (!available || (origin == replicas_.self() && !pulls_.admit_own_serve(now))) {
      outbox_.send_bulk(peer, encode_bulk(SetNone{id}));
      continue;
    }
    served.push_back(origin);
    slots.push_back(origin->second.slot);
  }
  if (served.empty()) return;
  auto ids = replicas_.index().ids_of(slots);
  for (std::size_t i = 0; i < served.size(); ++i) send_set(peer, served[i], std::move(ids[i]));
}

void SetSync::send_set(const NodeId& peer, OriginTable::Entry origin, std::vector<Id64> ids) {
  ++stats_.sets_served;
  const NodeId& id = origin->first;
  const AnnouncementLog& log = origin->second.log;
  const auto names = replicas_.names().names_of(id);
  const std::size_t per_frame = limits::set_names_per_frame_max;
  const std::size_t parts = 1 + (names.size() + per_frame - 1) / per_frame;
  SetData data{id, log.incarnation(), log.seq(), log.set_hash(), 0, parts, std::move(ids), {}};
  outbox_.send_bulk(peer, encode_bulk(data));
  data.ids.clear();
  for (std::size_t first = 0; first < names.size(); first += per_frame) {
    ++data.part;
    const std::size_t last = std::min(first + per_frame, names.size());
    data.names.assign(names.begin() + static_cast<std::ptrdiff_t>(first),
                      names.begin() + static_cast<std::ptrdiff_t>(last));
    outbox_.send_bulk(peer, encode_bulk(data));
  }
}

}  // namespace waggle::gossip
