// CandidateSet: the nodes that hold or want one blob, whether or not they are peers, and the relay
// order of those that want it.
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
ZonePlan::Mode first_zone_mode(const LocalNode& node, const BlobState& blob) {
  const bool has_origin = blob.server().starts_with("http") && !is_transient(blob.key());
  if (node.config().zones_use_origin && has_origin) return ZonePlan::Mode::fenced;
  return blob.uses_offers() ? ZonePlan::Mode::open : ZonePlan::Mode::grouped;
}

}  // namespace

CandidateSet::CandidateSet(const LocalNode& node, const BlobState& blob, PendingWork& work,
                           const PeerBans& bans, const StatusBoard& board, OutputQueue& out,
                           Prng& prng)
    : node_(node),
      blob_(blob),
      work_(work),
      bans_(bans),
      board_(board),
      out_(out),
      prng_(prng),
      zones_(node.view().zone(node.id()), first_zone_mode(node, blob)),
      row_(
          blob.tag(), node.id(), [this](const NodeId& other) { return zone_of(other); },
          node.tuning().row) {}

void CandidateSet::add(const NodeId& node, bool holder) {
  if (node == node_.id()) return;
  const auto it = candidates_.find(node);
  if (it == candidates_.end()) {
    if (candidates_.size() >= tuning().candidates_max) return;
    by_name_.try_emplace(hop_name(node), node);
  } else if (it->second.holder || !holder) {
    return;
  }
  PeerCandidate& added = candidates_[node];
  added.holder = holder;
  added.was_wanter = added.was_wanter || !holder;
  added.zone = node_.view().zone(node);
  has_zones_ = has_zones_ || added.zone != zones_.own();
  if (holder && is_in_reach(node)) holders_.insert(node);
  if (holder) partial_.remove(node);
  is_row_stale_ = true;
  work_.want_peers();
}

void CandidateSet::remove(const NodeId& node) {
  if (candidates_.erase(node) > 0) by_name_.erase(hop_name(node));
  holders_.erase(node);
  partial_.remove(node);
  is_row_stale_ = true;
}

void CandidateSet::refresh_holders() {
  std::array<NodeId, holders_per_lookup> holders;
  if (!is_isolated(blob_.key().origin))
    indexed_holders_ = node_.view().holders(blob_.key().digest, holders);
  work_.claims_changed();
  for (const NodeId& node : holders_) candidates_.at(node).index_rank = UINT32_MAX;
  for (std::uint32_t i = 0; i < std::min(indexed_holders_, holders.size()); ++i) {
    add(holders[i], true);
    if (PeerCandidate* candidate = find_in(candidates_, holders[i])) candidate->index_rank = i;
  }
}

std::vector<NodeId> CandidateSet::apply_news(TimePoint now, const SwarmNews& news) {
  if (!std::exchange(has_news_, true)) work_.want_peers();
  for (const NodeId& node : news.holders) add(node, true);
  std::vector<NodeId> slowed;
  const auto take = [&](const std::vector<HopName>& names, bool is_called_slow, bool is_partial) {
    for (const HopName name : names) {
      const NodeId* node = resolve(name);
      if (node == nullptr) continue;
      if (!find(*node)->holder && partial_.reported(*node, is_partial)) {
        row_.touch();
        is_row_stale_ = true;
      }
      if (update_slow(now, *node, is_called_slow)) slowed.push_back(*node);
    }
  };
  take(news.wanters, false, false);
  take(news.partial, false, true);
  take(news.slow, true, false);
  return slowed;
}

void CandidateSet::apply_ranges(const NodeId& node, const WantRangesMessage& message) {
  add(node, false);
  if (find(node) == nullptr || find(node)->holder) return;
  const auto kind = [&] {
    return std::tuple(partial_.contains(node), partial_.names_ranges(node),
                      partial_.has_slice_readers());
  };
  const auto before = kind();
  partial_.stated(node, message);
  if (kind() != before) members_changed();
  row_.touch();
}

const NodeId* CandidateSet::resolve(HopName name) {
  if (const NodeId* known = named(name)) return known;
  if (const auto node = node_named(node_.view().registrar_candidates(), name)) add(*node, false);
  const NodeId* added = named(name);
  // Among readers of ranges, a place in one stripe's list does not show that a node wants the rest.
  if (added != nullptr && partial_.has_slice_readers() && node_.view().knows_ranges(*added))
    partial_.reported(*added, true);
  return added;
}

bool CandidateSet::mark_banned(TimePoint now, const NodeId& node) {
  const bool is_refused = bans_.is_refused(now, node);
  if (PeerCandidate* candidate = find_in(candidates_, node)) {
    candidate->slow = had_slow_ = true;
    candidate->dead_end = candidate->dead_end || is_refused;
    is_row_stale_ = true;
  }
  return is_refused;
}

void CandidateSet::mark_dead_end(const NodeId& node) {
  candidates_[node].dead_end = true;
  is_row_stale_ = true;
}

bool CandidateSet::stop_awaiting(TimePoint now, const NodeId& node) {
  PeerCandidate* candidate = find_in(candidates_, node);
  if (candidate != nullptr) candidate->awaited_until = now;
  return candidate != nullptr;
}

void CandidateSet::dial_failed(TimePoint now, const NodeId& node) {
  PeerCandidate& candidate = candidates_[node];
  const Duration backoff =
      tuning().dial_backoff_first *
      (std::int64_t{1} << std::min(candidate.failures, tuning().dial_doublings_max));
  candidate.retry_at = now + std::min(tuning().dial_backoff_max, backoff);
  ++candidate.failures;
}

bool CandidateSet::await_session(TimePoint now, const NodeId& node, Duration wait) {
  auto& until = candidates_.at(node).awaited_until;
  if (!until) until = now + wait;
  return now < *until;
}

void CandidateSet::dial_hop(TimePoint now, const NodeId& node, Duration period) {
  PeerCandidate& candidate = candidates_.at(node);
  if (candidate.retry_at > now || candidate.relay_dial_at > now) return;
  candidate.relay_dial_at = now + period;
  out_.emit(EnsureSession{node});
}

void CandidateSet::rank(std::vector<NodeId>& holders, std::vector<NodeId>& wanters) {
  prng_.shuffle(std::span(holders));
  prng_.shuffle(std::span(wanters));
  put_neighbours_first(wanters);
  // The index knows the holders' load. Holders that it did not name come last.
  std::stable_sort(holders.begin(), holders.end(), [&](const NodeId& a, const NodeId& b) {
    return find(a)->index_rank < find(b)->index_rank;
  });
  mix_zones(holders);
  mix_zones(wanters);
  put_suppliers_first(holders, wanters);
}

void CandidateSet::put_suppliers_first(std::vector<NodeId>& holders,
                                       std::vector<NodeId>& wanters) const {
  // Later nodes connect by themselves.
  std::stable_partition(wanters.begin(), wanters.end(),
                        [&](const NodeId& node) { return order_of(node) != WaveOrder::later; });
  if (!is_following()) return;
  for (std::vector<NodeId>* nodes : {&holders, &wanters}) {
    std::ranges::stable_sort(*nodes, std::greater(),
                             [&](const NodeId& node) { return supplier_rank(node); });
  }
  // The registrars may yet name better suppliers.
  if (!has_news_) holders.resize(std::min(holders.size(), limits::swarm_peers_out / 2));
}

std::optional<SupplierRank> CandidateSet::supplier_rank(const NodeId& node) const {
  const PeerCandidate* candidate = find(node);
  if (candidate == nullptr) return std::nullopt;
  const bool is_holder = only_supplies(node, *candidate);
  if (!is_holder && candidate->order != WaveOrder::earlier) return std::nullopt;
  return waves_.rank(node, is_holder, is_far(node));
}

// A provisional swarm has no holders. A node that has finished calls itself partial, but names no
// ranges.
bool CandidateSet::has_finished_segment(const NodeId& node) const {
  return blob_.is_provisional() && partial_.contains(node) && !partial_.names_ranges(node);
}

bool CandidateSet::only_supplies(const NodeId& node, const PeerCandidate& candidate) const {
  return candidate.holder || (has_finished_segment(node) && !board_.of(node).place);
}

// Readers of slices need each other's ranges, whenever they began.
void CandidateSet::plan_waves() {
  const bool has_waves = board_.has_waves() && !is_own_partial_ && !partial_.has_slice_readers();
  const bool is_fenced = zones_.mode() == ZonePlan::Mode::fenced;
  waves_.reset(has_zones_ && !is_fenced);
  has_finisher_ = false;
  has_slow_range_reader_ = is_own_partial_ && board_.own().is_slow;
  for (auto& [node, candidate] : candidates_) {
    candidate.order = WaveOrder::same;
    const bool reads_ranges = partial_.contains(node) && !has_finished_segment(node);
    if (reads_ranges && board_.of(node).is_slow) has_slow_range_reader_ = true;
    if (!has_waves || reads_ranges || candidate.dead_end || (is_fenced && is_far(node))) continue;
    candidate.order = waves_.add(node, only_supplies(node, candidate));
    if (candidate.order == WaveOrder::later && !candidate.holder)
      candidate.has_followed = had_followers_ = true;
    if (candidate.holder && candidate.was_wanter && candidate.order == WaveOrder::same &&
        zones_.is_in_group(candidate.zone))
      has_finisher_ = true;
  }
}

// Nodes that relay to each other should have sessions. Where not all nodes can have one, the swarms
// of different blobs should choose the same peers.
void CandidateSet::put_neighbours_first(std::vector<NodeId>& wanters) {
  if (node_.is_cluster_large()) {
    std::ranges::sort(wanters, {},
                      [&](const NodeId& node) { return peer_distance(node_.id(), node); });
    return;
  }
  if (!node_.config().relays) return;
  const auto neighbours = refresh_row().neighbours();
  std::stable_partition(wanters.begin(), wanters.end(), [&](const NodeId& node) {
    return std::ranges::find(neighbours, node) != neighbours.end();
  });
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

const RelayRow& CandidateSet::refresh_row() {
  if (!std::exchange(is_row_stale_, false)) return row_;
  plan_waves();
  std::vector<NodeId> others;
  for (const auto& [node, candidate] : candidates_) {
    if (zones_.mode() == ZonePlan::Mode::fenced && is_far(node)) continue;
    if (candidate.order != WaveOrder::same || (is_following() && !partial_.contains(node)))
      continue;
    if (!candidate.holder && !candidate.dead_end && node_.view().is_live(node))
      others.push_back(node);
  }
  row_.set_others(std::move(others), board_.has_old_members());
  if (has_zones_) plan_zones();
  return row_;
}

void CandidateSet::plan_zones() {
  std::set<Zone> with_holders, with_wanters;
  for (const NodeId& node : row_.others()) with_wanters.insert(zone_of(node));
  for (const auto& [node, candidate] : candidates_) {
    if (candidate.holder && !candidate.was_wanter && !candidate.dead_end)
      with_holders.insert(candidate.zone);
  }
  zones_.update(std::move(with_holders), with_wanters, load_le<std::uint64_t>(blob_.tag().bytes));
  holders_.clear();
  has_unreached_holders_ = false;
  for (const auto& [node, candidate] : candidates_) {
    if (!candidate.holder) continue;
    if (zones_.reaches(candidate.zone, true)) {
      holders_.insert(node);
    } else {
      has_unreached_holders_ = true;
    }
  }
  is_supplier_scarce_ = zones_.supplier() == zones_.own() && wanters_outnumber_holders(0);
  is_reach_changed_ = true;
}

void CandidateSet::widen_reach() {
  using enum ZonePlan::Mode;
  zones_.set_mode(zones_.mode() == fenced && !blob_.uses_offers() ? grouped : open);
  is_row_stale_ = true;
  refresh_row();
  work_.want_peers();
  work_.sources_changed();
}

bool CandidateSet::takes_at_supplier(const NodeId& node) const {
  return zone_of(node) == zones_.supplier() && is_in_own_group(node) &&
         (board_.has_waves() ? board_.order_by_rate(board_.of(node)) != WaveOrder::later
                             : !is_slow(hop_name(node)));
}

// A reader of the whole blob goes in order, and may get to a range only at the end.
bool CandidateSet::takes_in_time(const NodeId& node, ChunkIndex chunk) const {
  return partial_.contains(node) ? partial_.wants(node, chunk) : !is_own_partial_;
}

bool CandidateSet::is_taken_at_supplier(ChunkIndex chunk) const {
  return has_zones_ && zones_.supplier() != zones_.own() &&
         std::ranges::any_of(row_.others(), [&](const NodeId& node) {
           return takes_at_supplier(node) && takes_in_time(node, chunk);
         });
}

bool CandidateSet::is_named_by_faster(ChunkIndex chunk) const {
  if (blob_.uses_offers()) return false;  // see PeerCells::ceded
  return board_.own().is_slow && std::ranges::any_of(row_.others(), [&](const NodeId& node) {
           return (partial_.contains(node) || (has_holders() && is_in_own_group(node))) &&
                  takes_in_time(node, chunk) && !board_.of(node).is_slow;
         });
}

bool CandidateSet::is_slow(HopName name) const {
  const NodeId* node = had_slow_ ? named(name) : nullptr;
  return node != nullptr && candidates_.at(*node).slow;
}

CandidateSet::Group CandidateSet::own_group() const {
  if (is_all_whole() && !has_zones_) return {row_.size(), row_.size() + 1, row_.rank()};
  const bool is_supplier = zones_.supplier() == zones_.own();
  Group all{.takers = 1}, near{.takers = is_supplier ? 1U : 0U};
  for (const NodeId& other : row_.others()) {
    if (!is_in_own_group(other)) continue;
    near.others = ++all.others;
    ++all.takers;
    if (other < node_.id()) ++all.rank;
    if (!has_zones_ || !takes_at_supplier(other)) continue;
    ++near.takers;
    if (other < node_.id() || !is_supplier) ++near.rank;
  }
  return has_zones_ && near.takers > 0 ? near : all;
}

// Even two wanters would ask one holder for the same chunks, because both read in order.
bool CandidateSet::wanters_outnumber_holders(std::size_t complete_peers) const {
  const std::size_t holders =
      std::max(complete_peers, has_unreached_holders_ ? holders_.size() : indexed_holders_);
  const std::size_t others = own_group().others;
  // All takers of a rotation must agree on it, and older nodes begin one later.
  if (!is_own_partial_ && (board_.has_old_members() || !node_.config().sends_status))
    return others > tuning().wanters_per_scarce_holder * holders;
  return others >=
         (is_own_partial_ ? partial_.idle_count() : 0) + std::max<std::size_t>(holders, 1);
}

bool CandidateSet::update_slow(TimePoint now, const NodeId& node, bool is_called_slow) {
  PeerCandidate& candidate = candidates_.at(node);
  if (is_called_slow) {
    candidate.called_slow = now;
    if (const auto session = out_.sessions().newest(node))
      out_.sessions().find(*session)->slow_until = now + tuning().slow_for;
  }
  const bool was_called_slow =
      candidate.called_slow && now - *candidate.called_slow < tuning().slow_for;
  const bool was_slow =
      std::exchange(candidate.slow, was_called_slow || bans_.is_banned(now, node) ||
                                        board_.order_by_rate(board_.of(node)) == WaveOrder::later);
  had_slow_ = had_slow_ || candidate.slow;
  return candidate.slow && !was_slow;
}

bool CandidateSet::is_holder_due_back(TimePoint now, Duration within) const {
  return std::ranges::any_of(holders(), [&](const NodeId& node) {
    const PeerCandidate& holder = *find(node);
    return holder.failures == 0 && holder.retry_at > now && holder.retry_at <= now + within &&
           !is_excluded(now, node);
  });
}

}  // namespace waggle::transfer
