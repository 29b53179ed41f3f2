// Turns in a row of zones and ids, and lists of hops split into trees.
#include "transfer/relay/relay.hpp"

#include "base/crypto/siphash.hpp"
#include "base/prng.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace waggle::transfer {
namespace {

/// The turns shift each round, so that nobody always comes after the same node, which may be slow
/// or gone.
constexpr std::size_t shift_step = relay_fan + 1;

/// Every node comes to every place, for the last ones have more or less to send: where the steps
/// would go round in a short circle, they slip by one place after each.
std::size_t shift_of(std::uint64_t round, std::size_t places) {
  const std::size_t circle = places / std::gcd(shift_step, places);  // [rounds]
  return round * shift_step + (circle < places ? round / circle : 0);
}

/// How many of a stripe's first `bytes` lie in its block at `offset`.
std::uint32_t block_part(std::uint32_t bytes, std::uint32_t offset) {
  return std::min(block_bytes, bytes - std::min(bytes, offset));
}

}  // namespace

std::uint64_t swarm_order(const SwarmTag& tag, const NodeId& node, ByteView what) {
  IdKey key;
  static_assert(sizeof(key.bytes) == sizeof(tag.bytes));
  key.bytes = tag.bytes;
  Bytes message(node.bytes.begin(), node.bytes.end());
  append(message, what);
  return siphash(key, message);
}

std::size_t inner_hops(std::size_t hops) { return hops <= relay_fan ? 0 : (hops - 1) / relay_fan; }

std::vector<RelayBranch> split_hops(const std::vector<HopName>& hops) {
  std::vector<RelayBranch> branches(std::clamp<std::size_t>(hops.size(), 1, relay_fan));
  const std::size_t inner = inner_hops(hops.size());
  auto next_inner = hops.begin();
  auto next_leaf = hops.begin() + static_cast<std::ptrdiff_t>(inner);
  const auto take = [](auto& next, std::size_t count, std::vector<HopName>& list) {
    list.insert(list.end(), next, next + static_cast<std::ptrdiff_t>(count));
    next += static_cast<std::ptrdiff_t>(count);
  };
  for (std::size_t i = 0; i < branches.size() && !hops.empty(); ++i) {
    const std::size_t own_inner = inner * (i + 1) / relay_fan - inner * i / relay_fan;
    // One for its first hop, three for each that passes it on; the last takes what there is.
    const std::size_t leaves = own_inner == 0 ? 1 : 1 + (relay_fan - 1) * own_inner;
    const auto left = static_cast<std::size_t>(hops.end() - next_leaf);
    take(next_inner, own_inner, branches[i].rest);
    take(next_leaf, std::min(leaves, left), branches[i].rest);
  }
  return branches;
}

std::uint32_t RelayedChunk::received_of_block(std::size_t block) const {
  const std::uint32_t offset = static_cast<std::uint32_t>(block) * block_bytes;
  return block_part(stripes[offset / stripe_bytes].received, offset % stripe_bytes);
}

void RelayedChunk::narrow() {
  std::vector<RelayStripe> narrowed;
  for (std::uint32_t offset = 0; offset < size; offset += block_bytes) {
    RelayStripe& stripe = narrowed.emplace_back(stripes[offset / stripe_bytes]);
    stripe.received = block_part(stripe.received, offset % stripe_bytes);
    if (stripe.received == 0) stripe.sender.reset();
    for (RelayBranch& branch : stripe.branches)
      branch.sent = block_part(branch.sent, offset % stripe_bytes);
  }
  stripes = std::move(narrowed);
  stripe_bytes = block_bytes;
}

void RelayRow::set_others(std::vector<NodeId> others, bool is_one_tree) {
  if (others == others_ && is_one_tree == is_one_tree_) return;
  is_one_tree_ = is_one_tree;
  others_ = std::move(others);
  ++version_;
  using Place = std::pair<std::uint64_t, NodeId>;  // of its zone, in it
  const auto place_of = [&](const NodeId& node) { return Place(mix_seed(zone_of_(node)), node); };
  std::vector<Place> places;
  for (const NodeId& node : others_) places.push_back(place_of(node));
  if (!std::ranges::is_sorted(places)) std::ranges::sort(places);
  const auto own = std::upper_bound(places.begin(), places.end(), place_of(self_));
  own_place_ = static_cast<std::size_t>(own - places.begin());
  row_.clear();
  zones_.clear();
  for (std::size_t i = 0; i < places.size(); ++i) {
    if (i == 0 || (!is_one_tree && places[i].first != places[i - 1].first))
      zones_.push_back({i, i, places[i].first == place_of(self_).first});
    ++zones_.back().end;
    row_.push_back(places[i].second);
  }
}

// The order of the other zones rotates, because the last ones have less to send. A zone of slow
// nodes comes last.
std::vector<HopName> RelayRow::hops(std::uint64_t stripe, const IsSlow& is_slow,
                                    const Filter& takes) const {
  std::vector<HopName> all, last;
  std::vector<std::vector<HopName>> far;
  for (const ZoneRow& zone : zones_) {
    std::vector<HopName> fit, slow;
    for (const NodeId& node : std::span(row_).subspan(zone.begin, zone.end - zone.begin)) {
      if (!takes || takes(node)) (is_slow(hop_name(node)) ? slow : fit).push_back(hop_name(node));
    }
    const bool is_fit = !fit.empty();
    auto tree = tree_of(stripe, std::move(fit), std::move(slow), row_.size() >= tuning_.large);
    if (!is_fit) {
      last.insert(last.end(), tree.begin(), tree.end());
    } else if (zone.is_own) {
      all = std::move(tree);
    } else {
      far.push_back(std::move(tree));
    }
  }
  for (std::size_t i = 0; i < far.size(); ++i) {
    const auto& tree = far[(mix_seed(stripe / far.size()) % far.size() + stripe + i) % far.size()];
    all.insert(all.end(), tree.begin(), tree.end());
  }
  all.insert(all.end(), last.begin(), last.end());
  all.resize(std::min(all.size(), limits::relay_hops_max));
  return all;
}

// Were slow nodes to keep their places, their work would go to the same few in every round.
std::vector<HopName> RelayRow::tree_of(std::uint64_t stripe, std::vector<HopName> fit,
                                       std::vector<HopName> slow, bool is_large) const {
  if (fit.empty()) fit.swap(slow);
  const std::size_t size = std::min(fit.size(), limits::relay_hops_max);
  if (size == 0) return {};
  slow.resize(std::min(slow.size(), limits::relay_hops_max - size));
  stripe += std::to_integer<std::uint64_t>(tag_.bytes[0]);  // blobs begin with different turns
  const std::size_t turn = stripe % relay_fan;
  const std::uint64_t round = stripe / relay_fan;
  const std::size_t shift =
      is_large ? round % tuning_.large_shifts * (fit.size() / tuning_.large_shifts + 1)
               : shift_of(round, size);
  // Else neighbours in the row were the same in all four shifts: their connection would carry four
  // stripes where others carry one, and on a full link each gets the same.
  if (is_large && round % 2 == 1) std::ranges::reverse(fit);
  const std::size_t inner = 1 + inner_hops(size + slow.size() - 1);
  std::vector<HopName> first, rest;
  for (std::size_t place = 0; place < size; ++place) {
    // Every third may be one too few: then the last has two turns, and few to send to in both.
    const bool is_turn = place % relay_fan == turn || place == size - 1;
    const bool passes_on =
        first.size() < inner && (is_turn || size - place <= inner - first.size());
    (passes_on ? first : rest).push_back(fit[(place + shift) % fit.size()]);
  }
  first.insert(first.end(), rest.begin(), rest.end());
  first.insert(first.end(), slow.begin(), slow.end());
  return first;
}

std::vector<NodeId> RelayRow::neighbours() const {
  const std::size_t size = row_.size();
  if (size <= 2 * relay_fan) return row_;
  std::vector<NodeId> near;
  for (std::size_t i = 0; i < 2 * relay_fan; ++i)
    near.push_back(row_[(own_place_ + size - relay_fan + i) % size]);
  return near;
}

}  // namespace waggle::transfer
