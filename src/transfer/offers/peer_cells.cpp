// The unions only grow between two calls of refresh(), so a statement costs a few set operations.
#include "transfer/offers/peer_cells.hpp"

#include "transfer/offers/link_rates.hpp"

namespace waggle::transfer {

void PeerCells::set(const NodeId& node, const CellSet& cells) {
  const bool has_shrunk = !(std::exchange(by_peer_[node], cells) - cells).empty();
  return has_shrunk ? refresh() : count(node, cells);
}

void PeerCells::add(const NodeId& node, CellRun run) {
  by_peer_[node].add(run);
  count(node, CellSet(run));
}

void PeerCells::refresh() {
  std::erase_if(by_peer_, [&](const auto& entry) {
    const SwarmPeer* peer = peers_.find(entry.first);
    return peer == nullptr || peer->all;
  });
  near_ = far_ = level_ = all_ = {};
  ++version_;
  for (const auto& [node, cells] : by_peer_) count(node, cells);
}

void PeerCells::count(const NodeId& node, const CellSet& cells) {
  const SwarmPeer* peer = peers_.find(node);
  if (peer == nullptr || peer->banned || !peer->is_in_reach) return;
  const bool is_level = !is_slower(board_.of(node), board_.own());
  const auto grow = [&](CellSet& set) {
    CellSet grown = set | cells;
    if (grown == set) return;
    set = std::move(grown);
    ++version_;
  };
  grow(all_);
  if (is_level) grow(level_);
  if (node_.is_far(node)) {
    grow(far_);
  } else if (is_level) {
    grow(near_);
  }
}

}  // namespace waggle::transfer
