// PeerBans: the node's bans.
#include "transfer/verify/peer_bans.hpp"

namespace waggle::transfer {

void PeerBans::score(TimePoint now, const NodeId& node, double points) {
  if (!scores_.add(now, node, points)) return;
  unapplied_.push_back(node);
  latest_ = node;
}

}  // namespace waggle::transfer
