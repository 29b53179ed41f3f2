// PendingWork: the work that one swarm's inputs have made possible.
#include "transfer/swarm/pending_work.hpp"

namespace waggle::transfer {

std::vector<NodeId> PendingWork::take_woken_peers() {
  std::vector<NodeId> woken(woken_.begin(), woken_.end());
  woken_.clear();
  prng_.shuffle(std::span(woken));
  return woken;
}

void PendingWork::forget_woken_peers() {
  are_all_woken_ = false;
  woken_.clear();
}

}  // namespace waggle::transfer
