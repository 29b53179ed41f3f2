// The schedule of anti-entropy rounds, and the exchange of roots, buckets, states and records.
#include "gossip/repair/reconciler.hpp"

#include "base/limits.hpp"
#include "base/timer_table.hpp"

#include <algorithm>
#include <utility>

namespace waggle::gossip {
namespace {

/// Approximate size of one log state in a reply, for the reply rate [bytes].
constexpr std::size_t state_reply_bytes = 13;

/// The origins with records here that lie in the range of a full state vector but are not in it.
/// The sender knows no record of them.
std::vector<OriginTable::Entry> unlisted_origins(const OriginTable& origins,
                                                 const AeStates& message) {
  std::vector<OriginTable::Entry> unlisted;
  auto next = message.states.begin();
  for (auto origin = origins.from_prefix(message.from); origin != origins.end(); ++origin) {
    const std::uint32_t prefix = NodeRef::prefix_of(origin->first);
    if (prefix > message.to) break;
    while (next != message.states.end() && next->origin.prefix() < prefix) ++next;
    const bool listed = next != message.states.end() && next->origin.prefix() == prefix;
    if (!listed && origin->second.log.seq() > 0) unlisted.push_back(origin);
  }
  return unlisted;
}

}  // namespace

Reconciler::Reconciler(TimePoint now, const ReplicaSet& replicas, const Broadcaster& broadcaster,
                       Outbox& outbox)
    : replicas_(replicas), broadcaster_(broadcaster), outbox_(outbox), started_(now) {}

std::size_t Reconciler::cluster_size() const { return broadcaster_.members().member_count() + 1; }

// ---- scheduling ----

bool Reconciler::member_came_up(TimePoint now) {
  if (!last_round_) return true;
  if (!round_at_) round_at_ = std::max(now, *last_round_ + join_interval);
  return false;
}

std::optional<NodeId> Reconciler::pick_peer(Prng& prng) {
  round_at_.reset();
  const RelayPlan& members = broadcaster_.members();
  if (members.member_count() > 0) return members.member(prng.below(members.member_count()));
  awaited_peer_.reset();
  last_round_.reset();
  return std::nullopt;
}

void Reconciler::start_round(TimePoint now, const NodeId& peer) {
  last_round_ = now;
  awaited_peer_ = peer;
  round_at_ = now + (is_joining(now) ? join_interval : retry_interval);
  outbox_.send({&peer, 1}, {encode(AeRoot{replicas_.origins().roots().root(), false})});
}

void Reconciler::note_answer(TimePoint now, const NodeId& from) {
  if (awaited_peer_ != from) return;
  awaited_peer_.reset();
  if (is_joining(now)) return;
  const bool large = cluster_size() > SendBudget::large_cluster;
  round_at_ = *last_round_ + (large ? round_interval_large : round_interval);
}

void Reconciler::hurry(TimePoint now) {
  if (last_round_) round_at_ = earliest(round_at_, std::max(now, *last_round_ + retry_interval));
}

bool Reconciler::is_joining(TimePoint now) const {
  return !matched_root_ && now - started_ < join_time;
}

// ---- roots and buckets ----

void Reconciler::handle_root(TimePoint now, const NodeId& from, const AeRoot& message) {
  const OriginTable& origins = replicas_.origins();
  if (message.answer) note_answer(now, from);
  if (origins.roots().root() == message.root) {
    matched_root_ = true;
    if (!message.answer) outbox_.reply(from, encode(AeRoot{message.root, true}));
    return;
  }
  if (message.answer) return;
  if (cluster_size() > limits::states_without_buckets_max && broadcaster_.has_relay_version()) {
    if (outbox_.admit_reply(now, index_buckets * sizeof(std::uint64_t))) {
      outbox_.reply(from, encode(AeBuckets{origins.roots().buckets()}));
    }
  } else if (outbox_.admit_reply(now, origins.size() * state_reply_bytes)) {
    send_states(from, 0, UINT32_MAX);
  }
}

void Reconciler::handle_buckets(TimePoint now, const NodeId& from, const AeBuckets& message) {
  note_answer(now, from);
  const auto& local = replicas_.origins().roots().buckets();
  const std::size_t all_states_bytes = replicas_.origins().size() * state_reply_bytes;
  for (std::size_t first = 0; first < index_buckets; ++first) {
    if (local[first] == message.hashes[first]) continue;
    std::size_t last = first;
    while (last + 1 < index_buckets && local[last + 1] != message.hashes[last + 1]) ++last;
    if (!outbox_.admit_reply(now, all_states_bytes * (last - first + 1) / index_buckets)) return;
    const auto [first_prefix, last_prefix] = RootTable::range_of(first, last);
    send_states(from, first_prefix, last_prefix);
    first = last;
  }
}

// ---- states ----

void Reconciler::send_states(const NodeId& to, std::uint32_t first, std::uint32_t last) {
  const OriginTable& origins = replicas_.origins();
  std::vector<LogState> states;
  for (auto origin = origins.from_prefix(first);
       origin != origins.end() && NodeRef::prefix_of(origin->first) <= last; ++origin) {
    if (origin->second.is_listed()) states.push_back(origins.wire_state(origin));
  }
  outbox_.reply(to, pack_full_states(states, first, last, outbox_.message_bytes_max()));
}

std::optional<Reconciler::Comparison> Reconciler::handle_states(TimePoint now, const NodeId& from,
                                                                const AeStates& message,
                                                                const SnapshotImport* import) {
  if (!outbox_.admit_reply(now, outbox_.message_bytes_max())) return std::nullopt;
  const OriginTable& origins = replicas_.origins();
  Comparison result;
  std::vector<LogState> ahead;  // logs whose whole set the peer has to pull
  std::vector<LogRange> wanted;
  const auto reconcile = [&](OriginTable::Entry origin, const LogState& remote) {
    if (origin->second.is_active(now) || (import != nullptr && import->has(origin->first))) return;
    const OriginState local = OriginTable::state_of(origin);
    switch (compare(local, remote, replicas_.self()->first, from)) {
      case Repair::none:
        break;
      case Repair::peer_behind:
        if (origin->second.live && message.full && !push_records(now, from, origin, remote.seq)) {
          ahead.push_back(origins.wire_state(origin));
        }
        break;
      case Repair::pull_records:
        wanted.push_back({remote.origin, remote.incarnation, local.seq + 1});
        break;
      case Repair::pull_set:
        result.sets.push_back(local.origin);
        break;
    }
  };
  for (const LogState& remote : message.states) {
    const auto origin = origins.resolve(remote.origin);
    if (origin == origins.end()) {
      ++result.unknown;
    } else {
      reconcile(origin, remote);
    }
  }
  if (message.full) {
    note_answer(now, from);
    for (const auto origin : unlisted_origins(origins, message)) {
      reconcile(origin, LogState{origins.ref_of(origin), 0, 0, 0, 0});
    }
  }
  std::sort(ahead.begin(), ahead.end());
  outbox_.reply(from, pack_some_states(ahead, outbox_.message_bytes_max()));
  outbox_.reply(from, pack_pulls(wanted, outbox_.message_bytes_max()));
  const std::size_t differences = ahead.size() + wanted.size() + result.sets.size();
  if (differences * few_differences_share >= std::max(cluster_size(), few_differences_share)) {
    hurry(now);
  }
  return result;
}

// ---- records ----

bool Reconciler::push_records(TimePoint now, const NodeId& to, OriginTable::Entry origin,
                              std::uint64_t peer_seq) {
  const AnnouncementLog& log = origin->second.log;
  if (peer_seq + 1 < log.first_kept() || peer_seq >= log.seq()) return false;
  const LogSlice slice = replicas_.slice_from(now, origin, peer_seq + 1);
  for (Bytes& body : pack_records(0, {&slice, 1}, outbox_.message_bytes_max())) {
    if (outbox_.admit_reply(now, body.size())) outbox_.reply(to, std::move(body));
  }
  return true;
}

void Reconciler::handle_pull(TimePoint now, const NodeId& from, const AePull& message) {
  std::vector<LogSlice> slices;
  for (const LogRange& range : message.ranges) {
    const auto origin = replicas_.origins().resolve(range.origin);
    if (origin == replicas_.origins().end() ||
        low_bits(origin->second.log.incarnation()) != range.incarnation) {
      continue;
    }
    LogSlice slice = replicas_.slice_from(now, origin, range.from_seq);
    if (slice.records.empty()) continue;
    if (!outbox_.admit_reply(now, slice.records.size() * sizeof(Id64))) break;
    slices.push_back(std::move(slice));
  }
  outbox_.reply(from, pack_records(0, slices, outbox_.message_bytes_max()));
}

void Reconciler::request_missing(OriginTable::Entry origin) {
  const AnnouncementLog& log = origin->second.log;
  const LogRange range{replicas_.origins().ref_of(origin), low_bits(log.incarnation()),
                       log.seq() + 1};
  outbox_.reply(origin->first, encode(AePull{{range}}));
}

}  // namespace waggle::gossip
