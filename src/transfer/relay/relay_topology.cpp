// RelayTopology: chooses the next hops of one swarm's stripes among the nodes that want the blob,
// can be reached and have time to forward.
#include "transfer/relay/relay_topology.hpp"

#include "base/limits.hpp"
#include "transfer/relay/stripe_layout.hpp"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

namespace waggle::transfer {
namespace {

constexpr std::uint64_t slow_hop_backlog = UINT64_MAX / 2;  // worse than any real backlog

void append_hops(std::vector<HopName>& list, const std::vector<HopName>& more) {
  list.insert(list.end(), more.begin(), more.end());
}

}  // namespace

RelayTopology::RelayTopology(const LocalNode& node, const BlobState& blob, CandidateSet& candidates,
                             MulticastChannel& multicast, const PeerBans& bans, OutputQueue& out,
                             Prng& prng)
    : node_(node),
      blob_(blob),
      candidates_(candidates),
      multicast_(multicast),
      bans_(bans),
      out_(out),
      prng_(prng) {}

void RelayTopology::dial_wanters(TimePoint now) {
  if (!node_.config().relays || blob_.uses_offers() || blob_.is_proven()) return;
  if (node_.is_cluster_large()) return;  // all nodes would dial the few that are known first
  const RelayRow& row = candidates_.refresh_row();
  if (multicast_.is_usable(now)) return;  // nobody forwards anything
  for (const NodeId& node : row.others()) {
    if (!out_.sessions().newest(node)) candidates_.dial_hop(now, node, tuning().redial_after);
  }
}

// The uplink's rate is known from earlier blobs, and is that of all blobs together.
std::uint32_t RelayTopology::stripe_bytes() const {
  const SwarmTuning::Stripes& stripes = node_.tuning().stripes;
  const std::uint64_t least = out_.sessions().relayed_in(stripes.time_min);
  if (least < block_bytes) return block_bytes;
  const BlobLayout& layout = blob_.layout();
  // A segment's last stripes travel beside the next segment's first ones.
  const std::uint64_t widest = layout.size() / (blob_.is_provisional() ? 1 : stripes.per_blob_min);
  const std::uint64_t usual = std::min(out_.sessions().relayed_in(stripes.time), widest);
  return width_within(std::min({std::max(least, usual), layout.chunk_bytes(), layout.size()}));
}

bool RelayTopology::awaits_session(TimePoint now, HopName hop) {
  const NodeId* node = candidates_.resolve(hop);
  if (node == nullptr || out_.sessions().newest(*node)) return false;
  const PeerCandidate& candidate = *candidates_.find(*node);
  if (candidate.holder || candidate.slow) return false;
  candidates_.dial_hop(now, *node, tuning().redial_after);
  return candidates_.await_session(now, *node, tuning().dial_wait);
}

Zone RelayTopology::zone_of(HopName hop) {
  const NodeId* node = candidates_.resolve(hop);
  return node == nullptr ? candidates_.zones().own() : candidates_.zone_of(*node);
}

std::vector<HopName> RelayTopology::take_outside(Zone zone, std::vector<HopName>& hops) {
  std::vector<HopName> outside;
  if (!candidates_.has_zones()) return outside;
  std::erase_if(hops, [&](HopName hop) {
    if (zone_of(hop) == zone) return false;
    outside.push_back(hop);
    return true;
  });
  return outside;
}

// A zone in which nobody takes the stripe moves to the end, so that the others need not wait.
std::optional<SessionId> RelayTopology::next_hop(TimePoint now, std::vector<HopName>& rest,
                                                 std::uint32_t stripe_bytes) {
  if (!candidates_.has_zones()) return next_in_zone(now, rest, stripe_bytes);
  std::optional<SessionId> session;
  std::vector<HopName> skipped;
  while (!session && !rest.empty()) {
    const std::vector<HopName> later = take_outside(zone_of(rest.front()), rest);
    session = next_in_zone(now, rest, stripe_bytes);
    if (!session) append_hops(skipped, std::exchange(rest, {}));
    append_hops(rest, later);
  }
  append_hops(rest, skipped);
  return session;
}

// Normally that is the first of the list. A leaf takes its place if the first has a backlog (TCP
// may wait seconds for what a full link lost), takes no stripes or cannot be reached. The leaf is
// chosen at random, so that no node inherits all of another's work. The skipped node goes to the
// end of the list, where nobody waits behind it.
std::optional<SessionId> RelayTopology::next_in_zone(TimePoint now, std::vector<HopName>& rest,
                                                     std::uint32_t stripe_bytes) {
  while (!rest.empty() && needs_nothing(rest.front())) rest.erase(rest.begin());
  if (rest.empty()) return std::nullopt;
  const std::size_t first_leaf = 1 + inner_hops(rest.size() - 1);
  const std::size_t leaves = rest.size() - first_leaf;
  const std::size_t random_leaf = leaves > 0 ? prng_.below(leaves) : 0;
  const auto first_backlog = backlog_of(rest.front());
  if (leaves > 0 && first_backlog && *first_backlog >= std::uint64_t{stripe_bytes} * leeway()) {
    const std::size_t idle = least_backlogged(rest, first_leaf);
    const auto idle_backlog = backlog_of(rest[idle]);
    if (idle_backlog && *first_backlog >= *idle_backlog + stripe_bytes)
      std::swap(rest.front(), rest[idle]);
  }
  std::size_t dials = 0;
  for (std::size_t i = 0; i < rest.size(); ++i) {
    std::size_t index = i;  // the first, then the leaves from the random one on, then the others
    if (i > 0) index = i <= leaves ? first_leaf + (random_leaf + i - 1) % leaves : i - leaves;
    const NodeId* node = candidates_.resolve(rest[index]);
    if (node == nullptr || needs_nothing(rest[index])) continue;
    // Nobody would accept what a banned node forwards.
    if (rest.size() > 1 && bans_.is_banned(now, *node)) continue;
    const auto session = out_.sessions().newest(*node);
    if (!session && ++dials <= tuning().dials_per_stripe_max)
      candidates_.dial_hop(now, *node, tuning().redial_after);
    if (!session || !out_.sessions().find(*session)->takes_stripes(now)) continue;
    rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(index));
    if (index > 0) std::ranges::rotate(rest, rest.begin() + 1);
    return session;
  }
  return std::nullopt;
}

std::optional<SessionId> RelayTopology::next_session(TimePoint now, RelayBranch& branch,
                                                     std::uint32_t stripe_bytes) {
  if (!branch.by_group) return next_hop(now, branch.rest, stripe_bytes);
  return multicast_.takes_stripes(now) ? std::optional(group_session) : std::nullopt;
}

std::vector<RelayBranch> RelayTopology::branches_of(std::vector<HopName> hops, bool has_entered) {
  std::vector<HopName> far = take_outside(candidates_.zones().own(), hops);
  if (far.empty()) return split_hops(hops);
  std::vector<std::size_t> borders{0};
  for (std::size_t i = 1; has_entered && i < far.size(); ++i) {
    if (zone_of(far[i]) != zone_of(far[i - 1])) borders.push_back(i);
  }
  std::vector<RelayBranch> branches;
  if (borders.size() > node_.tuning().zones.chain_max) {
    const auto middle = far.begin() + static_cast<std::ptrdiff_t>(borders[borders.size() / 2]);
    branches.push_back({{middle, far.end()}, std::nullopt, 0});
    far.erase(middle, far.end());
  }
  branches.push_back({std::move(far), std::nullopt, 0});
  if (!hops.empty()) std::ranges::move(split_hops(hops), std::back_inserter(branches));
  return branches;
}

// Every uplink is full, so a node that falls behind would stay behind, and with it all nodes that
// it feeds. Such a node sends the stripe once, to a leaf that does its work.
std::vector<RelayBranch> RelayTopology::split(TimePoint now, std::vector<HopName> hops,
                                              std::uint32_t stripe_bytes, bool has_entered) {
  const std::vector<HopName> far = take_outside(candidates_.zones().own(), hops);
  move_slow_to_leaves(hops);
  bool hands_over = hops.size() >= (far.empty() ? 2 : 1) &&
                    out_.sessions().has_relay_backlog(now, leeway() * tuning().backlog_usual,
                                                      leeway() * relay_fan * stripe_bytes);
  if (hands_over) {
    const auto heir =
        hops.begin() + static_cast<std::ptrdiff_t>(least_backlogged(hops, inner_hops(hops.size())));
    std::rotate(hops.begin(), heir, heir + 1);
    // The stripe would skip a busy heir, and come back to it from another zone.
    hands_over = far.empty() || has_room(hops.front());
  }
  // Other zones must not wait behind a slow node.
  hops.insert(hands_over && candidates_.is_slow(hops.front()) ? hops.begin() : hops.end(),
              far.begin(), far.end());
  if (!hands_over) return branches_of(std::move(hops), has_entered);
  return {RelayBranch{std::move(hops), std::nullopt, 0}};
}

// A stripe that another predecessor or fetcher starts anew has other lists: the successors of a
// lost node then follow this one. Two nodes that both took the stripe from a holder stand in each
// other's lists, so neither can rely on its own lists.
void RelayTopology::add_branches(TimePoint now, RelayStripe& stripe,
                                 const std::vector<HopName>& hops, std::uint32_t stripe_bytes,
                                 bool has_entered) {
  const auto is_reached = [&](HopName hop) {
    return std::ranges::any_of(stripe.branches, [&](const RelayBranch& branch) {
      const Session* session = branch.to ? out_.sessions().find(*branch.to) : nullptr;
      return (session != nullptr && hop_name(session->peer) == hop) ||
             (stripe.told.empty() && std::ranges::find(branch.rest, hop) != branch.rest.end());
    });
  };
  const bool is_new = stripe.branches.empty();
  if (stripe.branches.size() >= stripe_branches_max) return;
  std::vector<HopName> more;
  std::ranges::remove_copy_if(hops, std::back_inserter(more), is_reached);
  if (more.empty() && !is_new) return;
  std::ranges::move(split(now, std::move(more), stripe_bytes, has_entered),
                    std::back_inserter(stripe.branches));
}

bool RelayTopology::pulls_instead(const NodeId& node) const {
  const PeerCandidate* candidate = candidates_.find(node);
  return candidates_.partial().has_slice_readers() && candidate != nullptr &&
         (candidate->slow || candidate->is_behind);
}

RelayRow::Filter RelayTopology::wanters_of(ChunkIndex chunk, bool is_from_holder) const {
  if (candidates_.is_all_whole() && !candidates_.partial().has_slice_readers() &&
      !(is_from_holder && candidates_.has_zones()))
    return {};
  return [this, chunk, is_from_holder](const NodeId& node) {
    if (!is_from_holder && pulls_instead(node)) return false;
    return candidates_.partial().wants(node, chunk) &&
           (!is_from_holder || candidates_.is_in_own_group(node));
  };
}

void RelayTopology::start(TimePoint now, RelayStripe& stripe, std::uint64_t number,
                          const RelayRow::Filter& takes) {
  // A multicast would fill the links of those who read other slices.
  if (candidates_.partial().has_slice_readers() || !multicast_.is_usable(now))
    return start_tree(stripe, number, takes);
  stripe.cast_at = now;
  multicast_.add_listeners(now, stripe);
  stripe.branches.push_back({.rest = {}, .to = {}, .by_group = true});
}

void RelayTopology::start_tree(RelayStripe& stripe, std::uint64_t number,
                               const RelayRow::Filter& takes) {
  RelayBranch branch{candidates_.row().hops(
                         number, [this](HopName hop) { return candidates_.is_slow(hop); }, takes),
                     {},
                     0};
  stripe.told.insert(branch.rest.begin(), branch.rest.end());
  if (stripe.branches.empty() || !branch.rest.empty()) stripe.branches.push_back(std::move(branch));
}

void RelayTopology::cover_wanters(TimePoint now, RelayStripe& route, ChunkIndex chunk) {
  if (route.told.empty()) return start(now, route, to_value(chunk), wanters_of(chunk));
  add_branch(route, take_late_joiners(now, route, wanters_of(chunk)));
}

void RelayTopology::cover_wanters(TimePoint now, ChunkIndex chunk, std::size_t index,
                                  RelayedChunk& relayed) {
  RelayStripe& stripe = relayed.stripes[index];
  const std::uint64_t row = candidates_.row().version();
  RelayRow::Filter takes = wanters_of(chunk, relayed.source == relay_source);
  // A node that names a finished chunk has heard of it, and pulls it. So does a former follower.
  if ((takes || candidates_.had_followers()) && relayed.source == stored_source) {
    takes = [this, told = stripe.told](const NodeId& node) {
      const PeerCandidate* candidate = candidates_.find(node);
      const bool pulls =
          candidates_.partial().contains(node) || (candidate != nullptr && candidate->has_followed);
      return !pulls_instead(node) && (!pulls || told.contains(hop_name(node)));
    };
  }
  if (relayed.is_own && stripe.is_unsent() && std::exchange(stripe.told_row, row) != row) {
    stripe.branches.clear();
    stripe.told.clear();
  }
  if (stripe.told.empty())
    return start(now, stripe, stripe_number(blob_.layout(), chunk, index, relayed.stripe_bytes),
                 takes);
  auto joiners = take_late_joiners(now, stripe, takes);
  if (joiners.empty()) return;
  prng_.shuffle(std::span(joiners));  // the first ones forward it
  std::vector<HopName> unserved;
  for (std::vector<HopName> left = joiners; !left.empty();) {
    const Zone zone = zone_of(left.front());
    std::vector<HopName> in_zone = std::exchange(left, {});
    left = take_outside(zone, in_zone);
    const auto helper = random_recipient(now, stripe, joiners, zone);
    if (!helper) {
      unserved.insert(zone == candidates_.zones().own() ? unserved.begin() : unserved.end(),
                      in_zone.begin(), in_zone.end());
      continue;
    }
    out_.send(*helper, RelayMessage{blob_.tag(), chunk, relayed.stripe_offset(index), *blob_.size(),
                                    no_bytes, std::move(in_zone), relayed.attempt, false,
                                    relayed.stripe_bytes});
  }
  add_branch(stripe, std::move(unserved));
}

bool RelayTopology::needs_nothing(HopName hop) {
  const NodeId* node = candidates_.resolve(hop);
  return node == nullptr ? hop == hop_name(node_.id()) : candidates_.find(*node)->holder;
}

const Session* RelayTopology::session_of(HopName hop) {
  const NodeId* node = candidates_.resolve(hop);
  const auto session = node == nullptr ? std::nullopt : out_.sessions().newest(*node);
  return session ? out_.sessions().find(*session) : nullptr;
}

std::optional<std::uint64_t> RelayTopology::backlog_of(HopName hop) {
  const Session* session = session_of(hop);
  if (session == nullptr) return std::nullopt;
  return candidates_.is_slow(hop) ? slow_hop_backlog : session->relay_unsent;
}

bool RelayTopology::has_room(HopName hop) {
  const Session* session = session_of(hop);
  return session == nullptr || session->has_relay_room();
}

std::size_t RelayTopology::least_backlogged(const std::vector<HopName>& hops, std::size_t begin) {
  const auto draw = [&] { return begin + prng_.below(hops.size() - begin); };
  const auto backlog = [&](std::size_t i) { return backlog_of(hops[i]).value_or(UINT64_MAX); };
  std::size_t best = draw();
  for (int i = 1; i < tuning().hops_compared; ++i) {
    const std::size_t other = draw();
    if (backlog(other) < backlog(best)) best = other;
  }
  return best;
}

void RelayTopology::move_slow_to_leaves(std::vector<HopName>& hops) const {
  const std::size_t inner = inner_hops(hops.size());
  std::size_t end = hops.size();
  for (std::size_t i = 0; i < inner; ++i) {
    if (!candidates_.is_slow(hops[i])) continue;
    while (end > inner && candidates_.is_slow(hops[end - 1])) --end;
    if (end == inner) return;
    std::swap(hops[i], hops[--end]);
  }
}

std::vector<HopName> RelayTopology::take_late_joiners(TimePoint now, RelayStripe& stripe,
                                                      const RelayRow::Filter& takes) {
  std::vector<HopName> names;
  // A listener may have heard the stripe before this node learned that it wants the blob.
  if (stripe.cast_at && now - *stripe.cast_at < tuning().wanter_known_after) {
    multicast_.add_listeners(now, stripe);
    return names;
  }
  const RelayRow& row = candidates_.row();
  if (stripe.told_row == row.version()) return names;
  for (const NodeId& node : row.others()) {
    if (names.size() == limits::relay_hops_max) return names;
    if ((takes && !takes(node)) || !stripe.told.insert(hop_name(node)).second) continue;
    // That news may even come seconds after the node began to listen.
    const bool has_heard =
        stripe.cast_at &&
        multicast_.has_listened_since(node, *stripe.cast_at + tuning().wanter_known_after);
    if (!has_heard) names.push_back(hop_name(node));
  }
  stripe.told_row = row.version();
  return names;
}

void RelayTopology::add_branch(RelayStripe& stripe, std::vector<HopName> hops) {
  if (hops.empty() || stripe.branches.size() >= stripe_branches_max) return;
  stripe.branches.push_back({std::move(hops), std::nullopt, 0});
}

std::optional<SessionId> RelayTopology::random_recipient(TimePoint now, const RelayStripe& stripe,
                                                         const std::vector<HopName>& joiners,
                                                         Zone zone) {
  std::vector<SessionId> near, far;
  for (const HopName hop : stripe.told) {
    if (candidates_.is_slow(hop) || std::ranges::find(joiners, hop) != joiners.end()) continue;
    const NodeId* node = candidates_.resolve(hop);
    const auto session = node == nullptr ? std::nullopt : out_.sessions().newest(*node);
    // A full queue does not matter, because the recipient is only sent a list.
    if (session && now >= out_.sessions().find(*session)->relay_rests_until)
      (zone_of(hop) == zone ? near : far).push_back(*session);
  }
  // A stripe that has left this zone does not come back.
  const auto& able = near.empty() && zone != candidates_.zones().own() ? far : near;
  if (able.empty()) return std::nullopt;
  return able[prng_.below(able.size())];
}

}  // namespace waggle::transfer
