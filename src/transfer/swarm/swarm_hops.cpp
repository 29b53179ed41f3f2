// To whom a swarm's stripes go next: who wants the blob, can be reached, and has time to pass them
// on.
#include "transfer/swarm/swarm.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

using namespace std::chrono_literals;

constexpr Duration redial_after = 1s;
constexpr std::size_t strangers_max = 2;  // dialled for one stripe: not all that want the blob
// So long what waits for the uplink will take; on a slow one a turn's work, which comes at once.
constexpr Duration behind = 50ms;
constexpr std::uint64_t turn_bytes = relay_fan * block_bytes;
constexpr int hops_compared = 4;  // the one for which least waits does the work
constexpr std::uint64_t slow_waits = UINT64_MAX / 2;
constexpr Duration known_after = 500ms;   // at the latest, that a node wants the blob
constexpr Duration dial_awaited = 200ms;  // a handshake on full links
constexpr std::uint32_t other_sources_min = 3;

/// Times as much as in a small cluster may wait before another node does a hop's work. There all
/// have sessions with each other; here it goes to the same few, and they fall behind in turn.
int leeway(const ExchangeContext& context) { return context.is_cluster_large() ? 4 : 1; }

}  // namespace

void Swarm::refresh_row() {
  if (!std::exchange(is_row_stale_, false)) return;
  std::vector<NodeId> others;
  for (const auto& [node, candidate] : candidates_) {
    if (!candidate.holder && !candidate.dead_end && context_.view.is_live(node))
      others.push_back(node);
  }
  row_.set_others(std::move(others));
}

// All that may pass stripes to each other, before their links are full: a hop that must be dialled
// first is skipped, and its turn is another node's work.
void Swarm::meet_hops(TimePoint now) {
  if (!context_.config.relays || readers_.empty() || proven_) return;
  if (context_.is_cluster_large()) return;  // all would dial the few that are known first
  refresh_row();
  if (may_use_group(now)) return;  // nobody passes anything on
  for (const NodeId& node : row_.others()) {
    if (!context_.sessions.newest(node)) dial_hop(now, node);
  }
}

const NodeId* Swarm::node_of(HopName name) {
  if (!hops_.contains(name)) {
    // The list's sender knows more of those that want the blob.
    const auto node = node_named(context_.view.registrar_candidates(), name);
    if (node) add_candidate(*node, false);
  }
  const auto known = hops_.find(name);
  return known == hops_.end() ? nullptr : &known->second;
}

std::optional<std::uint64_t> Swarm::waiting_for(HopName hop) {
  const NodeId* node = node_of(hop);
  const auto session = node == nullptr ? std::nullopt : context_.sessions.newest(*node);
  if (!session) return std::nullopt;
  return is_slow(hop) ? slow_waits : context_.sessions.find(*session)->relay_unsent;
}

std::size_t Swarm::idlest(const std::vector<HopName>& hops, std::size_t begin) {
  const auto lot = [&] { return begin + context_.prng.below(hops.size() - begin); };
  const auto waits = [&](std::size_t place) {
    return waiting_for(hops[place]).value_or(UINT64_MAX);
  };
  std::size_t best = lot();
  for (int i = 1; i < hops_compared; ++i) {
    const std::size_t other = lot();
    if (waits(other) < waits(best)) best = other;
  }
  return best;
}

// Were others to stand in for each hop that has to be dialled first, those with many sessions, the
// first of a large swarm, would do the work of hundreds.
bool Swarm::awaits_session(TimePoint now, HopName hop) {
  const NodeId* node = node_of(hop);
  if (node == nullptr || context_.sessions.newest(*node)) return false;
  PeerCandidate& candidate = candidates_.at(*node);
  if (candidate.holder || candidate.slow) return false;
  if (!candidate.awaited_until) candidate.awaited_until = now + dial_awaited;
  dial_hop(now, *node);
  return now < *candidate.awaited_until;
}

// The first goes off the list. One that would only get the stripe takes its place where it has not
// taken what it got before (TCP waits for what a full link lost, for seconds), takes nothing or
// cannot be reached. Then by lot: nobody gets all of another one's work. The first is then the
// last, and nobody waits behind it.
std::optional<SessionId> Swarm::next_hop(TimePoint now, std::vector<HopName>& rest) {
  const auto is_served = [&](HopName hop) {
    const NodeId* node = node_of(hop);
    return node == nullptr ? hop == hop_name(context_.self()) : candidates_.at(*node).holder;
  };
  while (!rest.empty() && is_served(rest.front())) rest.erase(rest.begin());
  if (rest.empty()) return std::nullopt;
  const std::size_t first_leaf = 1 + inner_hops(rest.size() - 1);
  const std::size_t leaves = rest.size() - first_leaf;
  const std::size_t lot = leaves > 0 ? context_.prng.below(leaves) : 0;
  const auto first_waits = waiting_for(rest.front());
  if (leaves > 0 && first_waits && *first_waits >= std::uint64_t{block_bytes} * leeway(context_)) {
    const std::size_t idle = idlest(rest, first_leaf);
    const auto idle_waits = waiting_for(rest[idle]);
    if (idle_waits && *first_waits >= *idle_waits + block_bytes)
      std::swap(rest.front(), rest[idle]);
  }
  std::size_t strangers = 0;
  for (std::size_t i = 0; i < rest.size(); ++i) {
    std::size_t index = i;  // the first, the leaves from the lot on, the others
    if (i > 0) index = i <= leaves ? first_leaf + (lot + i - 1) % leaves : i - leaves;
    const NodeId* node = node_of(rest[index]);
    if (node == nullptr || is_served(rest[index])) continue;
    // It would pass on what nobody takes.
    if (rest.size() > 1 && context_.scores.is_banned(now, *node)) continue;
    if (!context_.sessions.newest(*node) && ++strangers > strangers_max) continue;
    if (!is_fit_hop(now, *node)) continue;
    const auto at = [&](std::size_t place) {
      return rest.begin() + static_cast<std::ptrdiff_t>(place);
    };
    rest.erase(at(index));
    if (index > 0) std::rotate(at(0), at(1), rest.end());
    return context_.sessions.newest(*node);
  }
  return std::nullopt;
}

// A slow node passes nothing on in time. Its own links tell it of that too late to do anything
// about it, so the registrars compare how fast all get the blob.
bool Swarm::is_slow(HopName hop) const {
  const auto node = hops_.find(hop);
  return node != hops_.end() && candidates_.at(node->second).slow;
}

void Swarm::spare_slow(std::vector<HopName>& hops) const {
  const std::size_t inner = inner_hops(hops.size());
  std::size_t end = hops.size();
  for (std::size_t i = 0; i < inner; ++i) {
    if (!is_slow(hops[i])) continue;
    while (end > inner && is_slow(hops[end - 1])) --end;
    if (end == inner) return;
    std::swap(hops[i], hops[--end]);
  }
}

bool Swarm::is_fit_hop(TimePoint now, const NodeId& node) {
  const auto session = context_.sessions.newest(node);
  if (session) return context_.sessions.find(*session)->takes_stripes(now);
  dial_hop(now, node);
  return false;
}

void Swarm::dial_hop(TimePoint now, const NodeId& node) {
  PeerCandidate& candidate = candidates_.at(node);
  if (candidate.retry_at > now || candidate.relay_dial_at > now) return;
  candidate.relay_dial_at = now + redial_after;
  context_.emit(EnsureSession{node});
}

void Swarm::begin_stripe(TimePoint now, RelayStripe& stripe, std::uint64_t number) {
  if (may_use_group(now)) {
    stripe.cast_at = now;
    tell_listeners(now, stripe);
    stripe.branches.push_back({.rest = {}, .to = {}, .by_group = true});
  } else {
    begin_trees(stripe, number);
  }
}

void Swarm::begin_trees(RelayStripe& stripe, std::uint64_t number) {
  RelayBranch branch{row_.hops(number, [this](HopName hop) { return is_slow(hop); }), {}, 0};
  stripe.told.insert(branch.rest.begin(), branch.rest.end());
  stripe.branches.push_back(std::move(branch));
}

// Who hears the group may have heard it before this node knew that it wants the blob.
std::vector<HopName> Swarm::newcomers(TimePoint now, RelayStripe& stripe) {
  std::vector<HopName> names;
  if (stripe.cast_at && now - *stripe.cast_at < known_after) {
    tell_listeners(now, stripe);
    return names;
  }
  if (stripe.told_row == row_.version()) return names;
  for (const NodeId& node : row_.others()) {
    if (names.size() == limits::relay_hops_max) return names;
    if (!stripe.told.insert(hop_name(node)).second) continue;
    // That it wants the blob may become known seconds after it began to hear it.
    const bool has_heard =
        stripe.cast_at && context_.listeners.has_heard_since(node, *stripe.cast_at + known_after);
    if (!has_heard) names.push_back(hop_name(node));
  }
  stripe.told_row = row_.version();
  return names;
}

// Who became known after it had left gets it down a way of their own.
void Swarm::spread(TimePoint now, RelayStripe& stripe, std::uint64_t number) {
  if (stripe.told.empty()) return begin_stripe(now, stripe, number);
  add_way(stripe, newcomers(now, stripe));
}

// Bytes they get from one of those to which these went before. A copy for each who comes would fill
// this node's uplink, and all that it fetches would be late for everybody.
void Swarm::spread(TimePoint now, ChunkIndex chunk, std::size_t index, RelayedChunk& relayed) {
  RelayStripe& stripe = relayed.stripes[index];
  if (stripe.told.empty()) return begin_stripe(now, stripe, stripe_number(chunk, index));
  auto names = newcomers(now, stripe);
  if (names.empty()) return;
  context_.prng.shuffle(std::span(names));  // the first pass it on
  const auto helper = helper_of(now, stripe, names);
  if (!helper) return add_way(stripe, std::move(names));
  const std::uint32_t offset = static_cast<std::uint32_t>(index) * block_bytes;
  context_.send(*helper, RelayMessage{tag_, chunk, offset, *size_, no_bytes, std::move(names),
                                      relayed.attempt});
}

void Swarm::add_way(RelayStripe& stripe, std::vector<HopName> names) {
  if (names.empty() || stripe.branches.size() >= stripe_branches_max) return;
  stripe.branches.push_back({std::move(names), std::nullopt, 0});
}

std::optional<SessionId> Swarm::helper_of(TimePoint now, const RelayStripe& stripe,
                                          const std::vector<HopName>& newcomers) {
  std::vector<SessionId> able;
  for (const HopName hop : stripe.told) {
    if (is_slow(hop) || std::find(newcomers.begin(), newcomers.end(), hop) != newcomers.end())
      continue;
    const NodeId* node = node_of(hop);
    const auto session = node == nullptr ? std::nullopt : context_.sessions.newest(*node);
    if (session && context_.sessions.find(*session)->takes_stripes(now)) able.push_back(*session);
  }
  if (able.empty()) return std::nullopt;
  return able[context_.prng.below(able.size())];
}

// From a slow upstream a chunk comes for many seconds: who became known meanwhile need not wait
// until it is whole. Nor for a share of a scarce source: it came neither as a stripe nor as a
// repair.
void Swarm::spread_under_way(TimePoint now) {
  if (departing_.empty() && arriving_.empty()) return;
  refresh_row();
  if (row_.size() == 0) return;
  for (auto* each : {&departing_, &arriving_}) {
    for (auto& [chunk, relayed] : *each) {
      for (std::size_t i = 0; i < relayed.stripes.size(); ++i) {
        const RelayStripe& stripe = relayed.stripes[i];
        const bool began_here = stripe.received > 0 && !stripe.sender && !stripe.repaired_by;
        if (began_here) spread(now, chunk, i, relayed);
      }
    }
  }
}

// All that follows waits for this node's uplink, and others have the chunk. A slow node asks for as
// long as the fetch lasts, and for the rarest chunks: those whose stripes are on their way to
// others.
bool Swarm::is_busy_fetching(TimePoint now, ChunkIndex chunk, const NodeId& asker) const {
  if (!is_fetching()) return false;
  // Who is banned counts as slow, too, but would turn to upstream.
  const bool is_narrow = is_slow(hop_name(asker)) && !context_.scores.is_banned(now, asker);
  if (is_narrow && may_relay() && row_.size() > other_sources_min) return true;
  return availability_.count(chunk) >= other_sources_min &&
         context_.sessions.relay_backlog(now) >= behind;
}

// Every uplink is full, so who falls behind would stay so, and with it all that get stripes through
// it: it sends once, and one that would only get the stripe does the rest.
std::vector<RelayBranch> Swarm::ways_of(TimePoint now, std::vector<HopName> hops) {
  spare_slow(hops);
  const Duration usual = std::max(behind, context_.sessions.relay_time(turn_bytes));
  if (hops.size() < 2 || context_.sessions.relay_backlog(now) < leeway(context_) * usual)
    return split_hops(hops);
  const std::size_t heir = idlest(hops, inner_hops(hops.size()));
  std::rotate(hops.begin(), hops.begin() + static_cast<std::ptrdiff_t>(heir),
              hops.begin() + static_cast<std::ptrdiff_t>(heir) + 1);
  return {RelayBranch{std::move(hops), std::nullopt, 0}};
}

}  // namespace waggle::transfer
