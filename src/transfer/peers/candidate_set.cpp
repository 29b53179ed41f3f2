// Candidates come from the content index, from registrars, and from sessions that they open.
#include "transfer/peers/candidate_set.hpp"

#include "transfer/claims/registrars.hpp"
#include "transfer/swarm/scope.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <tuple>
#include <utility>

namespace waggle::transfer {
namespace {

constexpr std::size_t holders_per_lookup = 64;  // the length of a buffer on the stack

/// A transient swarm never asks the origin.
bool has_origin(const BlobState& blob) {
  return blob.server().starts_with("http") && !is_transient(blob.key());
}

}  // namespace

CandidateSet::CandidateSet(const LocalNode& node, const BlobState& blob, PendingWork& work,
                           const PeerBans& bans, const StatusBoard& board, Prng& prng)
    : node_(node),
      blob_(blob),
      work_(work),
      bans_(bans),
      board_(board),
      prng_(prng),
      is_fenced_(node.config().zones_use_origin && has_origin(blob)) {}

void CandidateSet::add(const NodeId& node, bool holder) {
  if (node == node_.id()) return;
  const PeerCandidate* known = find(node);
  if (known == nullptr ? candidates_.size() >= tuning().candidates_max : known->holder || !holder)
    return;
  PeerCandidate& added = candidates_[node];
  added.holder = holder;
  added.is_far = node_.is_far(node);
  has_zones_ = has_zones_ || added.is_far;
  if (holder && is_in_reach(node)) holders_.insert(node);
  if (holder) partial_.remove(node);
  work_.want_peers();
}

void CandidateSet::remove(const NodeId& node) {
  candidates_.erase(node);
  holders_.erase(node);
  partial_.remove(node);
}

void CandidateSet::refresh_holders() {
  std::array<NodeId, holders_per_lookup> holders;
  const std::size_t count =
      is_isolated(blob_.key().origin) ? 0 : node_.view().holders(blob_.key().digest, holders);
  work_.claims_changed();
  for (const NodeId& node : holders_) candidates_.at(node).index_rank = UINT32_MAX;
  for (std::uint32_t i = 0; i < std::min(count, holders.size()); ++i) {
    add(holders[i], true);
    if (PeerCandidate* candidate = find_in(candidates_, holders[i])) candidate->index_rank = i;
  }
}

void CandidateSet::apply_news(const SwarmNews& news) {
  if (!std::exchange(has_news_, true)) work_.want_peers();
  for (const NodeId& node : news.holders) add(node, true);
  for (const bool is_partial : {false, true}) {
    for (const ShortName name : is_partial ? news.partial : news.wanters) {
      const auto node = node_named(node_.view().registrar_candidates(), name);
      if (node) add(*node, false);
      const PeerCandidate* candidate = node ? find(*node) : nullptr;
      if (candidate != nullptr && !candidate->holder) partial_.reported(*node, is_partial);
    }
  }
}

void CandidateSet::apply_ranges(const NodeId& node, const PartialWanters::Statement& statement) {
  add(node, false);
  if (find(node) != nullptr && !find(node)->holder) partial_.stated(node, statement);
}

bool CandidateSet::mark_banned(TimePoint now, const NodeId& node) {
  const bool is_refused = bans_.is_refused(now, node);
  if (is_refused && find(node) != nullptr) mark_dead_end(node);
  return is_refused;
}

void CandidateSet::dial_failed(TimePoint now, const NodeId& node) {
  PeerCandidate& candidate = candidates_[node];
  const Duration backoff =
      tuning().dial_backoff_first *
      (std::int64_t{1} << std::min(candidate.failures, tuning().dial_doublings_max));
  candidate.retry_at = now + std::min(tuning().dial_backoff_max, backoff);
  ++candidate.failures;
}

void CandidateSet::rank(std::vector<NodeId>& holders, std::vector<NodeId>& wanters) {
  // The index knows the holders' load. Holders that it did not name come last.
  prng_.shuffle(std::span(holders));
  std::ranges::stable_sort(holders, {}, [&](const NodeId& node) { return find(node)->index_rank; });
  // The swarms of different blobs should choose the same peers, so that they share sessions.
  std::ranges::sort(wanters, {},
                    [&](const NodeId& node) { return peer_distance(node_.id(), node); });
  mix_zones(holders);
  mix_zones(wanters);
}

// Most requests stay in the zone, but each node needs some peers for the chunks that it brings in.
void CandidateSet::mix_zones(std::vector<NodeId>& nodes) const {
  const auto far = std::stable_partition(nodes.begin(), nodes.end(),
                                         [&](const NodeId& node) { return !is_far(node); });
  std::vector<NodeId> mixed;
  for (auto near = nodes.begin(), away = far; near != far || away != nodes.end();) {
    const bool is_far_turn = (mixed.size() + 1) % node_.tuning().peers.other_zone_one_in == 0;
    mixed.push_back(near == far || (away != nodes.end() && is_far_turn) ? *away++ : *near++);
  }
  nodes = std::move(mixed);
}

void CandidateSet::open_fence() {
  is_fenced_ = false;
  for (const auto& [node, candidate] : candidates_) {
    if (candidate.holder) holders_.insert(node);
  }
  work_.want_peers();
  work_.sources_changed();
}

bool CandidateSet::has_unreached_holders() const {
  return is_fenced_ && std::ranges::any_of(candidates_, [](const auto& entry) {
           return entry.second.holder && entry.second.is_far;
         });
}

bool CandidateSet::is_holder_due_back(TimePoint now, Duration within) const {
  return std::ranges::any_of(holders(), [&](const NodeId& node) {
    const PeerCandidate& holder = *find(node);
    return holder.failures == 0 && holder.retry_at > now && holder.retry_at <= now + within &&
           !is_excluded(now, node);
  });
}

}  // namespace waggle::transfer
