// Running proofs that follow each other: who wants the blob stands in an order, each follows the
// first of its peers that stands before itself, and the first of all hashes chunk after chunk for
// everybody (running_proof.hpp; decision D-169).
#include "base/limits.hpp"
#include "transfer/swarm/swarm.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t states_told_min = 8;  // in one message, while the blob is still coming
constexpr Duration lead_wait = 1s;          // for its states, likewise
/// A node that has the whole blob waits a few times as long as it would take to hash the rest.
constexpr std::uint64_t alone_bytes_per_s = 64 * limits::MiB;

}  // namespace

// Whoever has the list checks each chunk alone, and where somebody lied, it is to be known soon
// what is true.
bool Swarm::may_follow(TimePoint now) const {
  return context_.config.hash_lanes > 1 && !has_links() && !careful_ && rejected_lists_.empty() &&
         !context_.tainted.contains(now, key_.digest);
}

void Swarm::choose_lead(TimePoint now) {
  if (!size_ || proven_ || !may_follow(now)) return;
  const NodeId* lead = nullptr;
  std::uint64_t place = turn_;
  for (const auto& [node, peer] : peers_) {
    const auto candidate = candidates_.find(node);
    if (!peer.counted || (candidate != candidates_.end() && candidate->second.slow)) continue;
    const std::uint64_t its_place = swarm_order(tag_, node, {});
    if (its_place >= place) continue;
    lead = &node;
    place = its_place;
  }
  SwarmPeer* before = current_lead();
  if (lead != nullptr && before == &peers_.at(*lead)) return;
  if (before != nullptr) {
    before->leads = false;
    context_.send(before->session, FollowMessage{tag_, limits::chunks_per_blob_max});
  }
  lead_.reset();
  untold_since_.reset();
  is_alone_ = false;
  if (lead == nullptr) return;
  lead_ = *lead;
  SwarmPeer& peer = peers_.at(*lead);
  peer.leads = true;
  context_.send(peer.session, FollowMessage{tag_, running_.prefix()});
}

/// nullptr: there is none, or its session ended.
SwarmPeer* Swarm::current_lead() {
  const auto peer = lead_ ? peers_.find(*lead_) : peers_.end();
  return peer != peers_.end() && peer->second.leads ? &peer->second : nullptr;
}

/// When to go on without the states that are not told.
std::optional<TimePoint> Swarm::lead_deadline() const {
  if (!untold_since_) return std::nullopt;
  if (!have_.all()) return *untold_since_ + lead_wait;
  const std::uint64_t rest = (have_.size() - running_.prefix()) * layout_.chunk_bytes();
  return *untold_since_ + from_seconds(static_cast<double>(rest) / alone_bytes_per_s);
}

void Swarm::tell_followers() {
  const std::size_t least = have_.all() ? 1 : states_told_min;
  for (auto& [node, peer] : peers_) tell_reached(peer, least);
}

void Swarm::tell_reached(SwarmPeer& peer, std::size_t least) {
  const auto reached = running_.midstates();
  while (peer.follows_from && reached.size() >= *peer.follows_from + least) {
    const auto rest = reached.subspan(*peer.follows_from);
    const auto part = rest.first(std::min(rest.size(), midstates_per_part_max));
    context_.send(peer.session,
                  ReachedMessage{tag_, *peer.follows_from, {part.begin(), part.end()}});
    *peer.follows_from += static_cast<std::uint32_t>(part.size());
  }
}

void Swarm::handle(TimePoint, SessionId session, const NodeId& node, const FollowMessage& message) {
  SwarmPeer* peer = peer_on(session, node);
  if (peer == nullptr) return;
  peer->follows_from = message.first;
  tell_reached(*peer, 1);
}

void Swarm::handle(TimePoint now, SessionId session, const NodeId& node,
                   const ReachedMessage& message) {
  SwarmPeer* peer = peer_on(session, node);
  if (peer == nullptr || peer != current_lead() || !size_) return;
  running_.tell(ChunkIndex{message.first}, message.part);
  untold_since_.reset();
  is_alone_ = false;
  advance_proof(now);
}

}  // namespace waggle::transfer
