// The unions only grow between two calls of refresh(), so a statement costs a few set operations.
#include "transfer/offers/peer_cells.hpp"

#include "transfer/claims/short_name.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/offers/link_rates.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

/// A refresh visits all peers, so the time between two grows with their number.
constexpr Duration refresh_pause_per_peer = std::chrono::microseconds(500);
/// Faster peers find out one after the other that they have no credential, and nobody fetches
/// meanwhile. After so many, this node fetches itself.
constexpr std::size_t refusals_max = 5;
/// A frozen peer keeps its session for a long time, and must not keep a node from the origin.
constexpr Duration mute_after = std::chrono::seconds(1);

/// One node may overstate its rate, and must not get all fetches by that.
bool is_surely_slow(const StatusBoard& board) {
  return board.own().is_slow || std::ranges::count_if(board.others(), [&](const auto& entry) {
                                  return is_much_slower(board.own(), entry.second);
                                }) > 1;
}

}  // namespace

void PeerCells::set(TimePoint now, const NodeId& node, const NeedMessage& message) {
  Entry& entry = by_peer_[node];
  if (entry.is_listening && message.is_listening) ++listener_statements_;
  const bool is_awaited = message.priority == NeedPriority::awaited;
  const CellSet wanted = message.can_fetch && is_awaited ? message.wanted : CellSet();
  const bool is_refused = !message.can_fetch && is_slower(board_.own(), board_.of(node)) &&
                          refused_.size() < refusals_max;
  const bool accuses = message.accused == short_name(node_.id());
  const bool has_shrunk = (is_refused && refused_.insert(node).second) ||
                          accuses != entry.accuses ||
                          !(entry.expected - message.expected).empty() ||
                          !(entry.importing - message.importing - message.expected).empty() ||
                          !(entry.wanted - wanted - message.expected).empty();
  entry = {message.expected,
           message.importing,
           wanted,
           message.is_partial ? cells_max : awaited_end(wanted, message.piece_cells),
           message.is_listening,
           accuses};
  count(node, entry);
  if (has_shrunk && !refresh_at_)
    refresh_at_ = refreshed_ + refresh_pause_per_peer * static_cast<Duration::rep>(by_peer_.size());
  handle_timeout(now);
}

void PeerCells::add(const NodeId& node, CellRun run) {
  by_peer_[node].expected.add(run);
  if (!is_too_slow(node)) stored_.add(run);
  count(node, {.expected = CellSet(run)});
}

void PeerCells::mute(TimePoint now, const CellSet& missed) {
  if (missed.empty()) return;
  const std::size_t before = mute_.size();
  for (const auto& [node, peer] : peers_.all()) {
    const Entry* entry = find_in(by_peer_, node);
    const bool has_promised = peer.all || (entry != nullptr && (entry->expected.first_in(missed) ||
                                                                entry->importing.first_in(missed)));
    if (has_promised && now - heard_.try_emplace(node, peer.since).first->second >= mute_after)
      mute_.insert(node);
  }
  if (mute_.size() > before) refresh();
}

void PeerCells::note_overdue(TimePoint now, const CellSet& overdue) {
  overdue_ = overdue_ | overdue;
  if (now - period_began_ < mute_after / 2) return;
  period_began_ = now;
  mute(now, std::exchange(overdue_before_, std::exchange(overdue_, {})));
}

void PeerCells::heard(TimePoint now, const NodeId& node) {
  heard_[node] = now;
  if (mute_.erase(node) > 0) refresh();
}

void PeerCells::handle_timeout(TimePoint now) {
  if (refresh_at_.value_or(TimePoint::max()) > now) return;
  refreshed_ = now;
  refresh();
}

void PeerCells::refresh() {
  std::erase_if(by_peer_, [&](const auto& entry) {
    const SwarmPeer* peer = peers_.find(entry.first);
    return peer == nullptr || peer->all;
  });
  std::erase_if(mute_, [&](const NodeId& node) { return peers_.find(node) == nullptr; });
  std::erase_if(heard_, [&](const auto& entry) { return peers_.find(entry.first) == nullptr; });
  refresh_at_.reset();
  is_accused_ = 2 * count_values(by_peer_, [](const Entry& entry) { return entry.accuses; }) >
                peers_.all().size();
  const CellSet before = std::exchange(covered_, {});
  near_ = far_ = wanted_ = ceded_ = {};
  for (const auto& [node, entry] : by_peer_) count(node, entry);
  if (!(before - covered_).empty()) work_.claims_changed();
}

void PeerCells::set_origin(bool may_change_fetcher, std::optional<double> rate) {
  origin_rate_ = rate;
  if (std::exchange(may_change_fetcher_, may_change_fetcher) != may_change_fetcher) refresh();
}

bool PeerCells::may_come(ChunkIndex chunk) const {
  return blob_.may_offer() && std::ranges::any_of(by_peer_, [&](const auto& entry) {
           const CellRun cells = cells_of(blob_.layout(), chunk);
           return entry.second.expected.overlaps(cells) || entry.second.wanted.overlaps(cells);
         });
}

bool PeerCells::is_too_slow(const NodeId& node) const {
  if (!may_change_fetcher_) return false;
  const NodeStatus& peer = board_.of(node);
  return is_much_slower(peer, board_.own()) && (!origin_rate_ || *origin_rate_ > rate_of(peer));
}

// A lease on an import is no promise that the cells exist: their fetcher may have given them up.
void PeerCells::count(const NodeId& node, const Entry& entry) {
  const SwarmPeer* peer = peers_.find(node);
  if (peer == nullptr || peer->banned || !peer->is_in_reach || is_mute(node)) return;
  const NodeStatus& status = board_.of(node);
  wanted_ = wanted_ | entry.wanted;
  if (!is_too_slow(node)) covered_ = covered_ | entry.expected;
  // Peers would fetch again what a node fetches that they take for a liar.
  const bool is_fitter = is_accused_ || (is_slower(board_.own(), status) && is_surely_slow(board_));
  if (may_change_fetcher_ && refused_.size() < refusals_max && is_fitter) {
    // A reader of a slice does not wait until a reader of the whole blob gets there.
    const bool is_patient = !readers_.are_partial() || readers_.are_in_order();
    ceded_ = ceded_ | (entry.wanted & CellSet({0, is_patient ? cells_max : entry.awaited_end}));
    covered_ = covered_ | ceded_;
  }
  if (node_.is_far(node) || !peer->has_offers) {
    far_ = far_ | entry.expected | entry.importing;
  } else if (!is_slower(status, board_.own())) {
    near_ = near_ | entry.expected | entry.importing;
  }
}

}  // namespace waggle::transfer
