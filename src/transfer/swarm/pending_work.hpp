// The work that one swarm's inputs have made possible. Parts set these flags, and the next settle()
// acts on them.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"

#include <set>
#include <span>
#include <utility>
#include <vector>

namespace waggle::transfer {

class PendingWork {
 public:
  explicit PendingWork(Prng& prng) : prng_(prng) {}

  /// The peer may be able to take more requests.
  void wake_peer(const NodeId& node) { woken_.insert(node); }
  void wake_all_peers() { are_all_woken_ = true; }
  /// The swarm's demand for extents may have changed, and it may have a part to request.
  void claims_changed() { have_claims_changed_ = has_parts_ = true; }
  void no_parts_left() { has_parts_ = false; }
  /// Both wake_all_peers() and claims_changed().
  void sources_changed() { are_all_woken_ = have_claims_changed_ = has_parts_ = true; }
  /// A peer has gone, a candidate has come, or time has passed.
  void want_peers() { are_peers_wanted_ = true; }

  [[nodiscard]] bool has_parts() const { return has_parts_; }
  [[nodiscard]] bool has_woken_peers() const { return !woken_.empty(); }
  [[nodiscard]] bool take_claims_changed() { return std::exchange(have_claims_changed_, false); }
  [[nodiscard]] bool take_all_peers_woken() { return std::exchange(are_all_woken_, false); }
  /// In random order, so that the nodes do not all ask the same peer first.
  [[nodiscard]] std::vector<NodeId> take_woken_peers() {
    std::vector<NodeId> woken(woken_.begin(), woken_.end());
    woken_.clear();
    prng_.shuffle(std::span(woken));
    return woken;
  }
  void forget_woken_peers() {
    are_all_woken_ = false;
    woken_.clear();
  }
  [[nodiscard]] bool take_peers_wanted() { return std::exchange(are_peers_wanted_, false); }

 private:
  Prng& prng_;
  std::set<NodeId> woken_;
  bool have_claims_changed_ = false;
  bool has_parts_ = false;
  bool are_all_woken_ = false;
  bool are_peers_wanted_ = true;
};

}  // namespace waggle::transfer
