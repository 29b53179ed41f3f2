// The order in which a reader asks the holders of a record. Sans-IO.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/queue.hpp"
#include "node/objects/segments/partitions.hpp"

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::node {

/// Whose reply a node's own search for a record is waiting for.
enum class AwaitedPeer : std::uint8_t { none, in_zone, in_other_zone };

/// True if a peer's read may wait for that search. The node that brings a record into a zone keeps
/// its neighbours waiting. It waits only at a node that awaits no peer, so there is no cycle.
[[nodiscard]] constexpr bool may_delay_read(AwaitedPeer awaited, bool is_reader_in_zone) {
  return awaited == AwaitedPeer::none ||
         (awaited == AwaitedPeer::in_other_zone && is_reader_in_zone);
}

/// A home names holders oldest first. A later one may still wait for an earlier one, and then
/// replies at once that it has nothing. It also takes over if the earlier one fails. So a holder
/// that is asked ahead of its place keeps that place.
class HolderQueue {
 public:
  explicit HolderQueue(const std::vector<NodeId>& oldest_first = {})
      : in_order_(oldest_first.begin(), oldest_first.end()) {}

  /// Ranks the holders: those in the reader's zone first, then by a hash of reader, key and holder.
  /// Those that rank above the oldest are asked ahead of it.
  void spread(const NodeId& reader, DirectoryKey key,
              const std::function<bool(const NodeId&)>& is_in_zone) {
    if (in_order_.size() < 2) return;
    const std::uint64_t salt = mix_seed(reader.prefix() ^ key);
    // Otherwise the whole zone ranks above the oldest.
    if (is_in_zone(in_order_.front())) std::ranges::stable_partition(in_order_, is_in_zone);
    ahead_ = in_order_;
    std::ranges::sort(ahead_, {}, [&](const NodeId& holder) {
      return std::pair(!is_in_zone(holder), mix_seed(holder.prefix() ^ salt));
    });
    ahead_.erase(std::ranges::find(ahead_, in_order_.front()), ahead_.end());
  }

  void append(const NodeId& node) { in_order_.push_back(node); }
  /// The node is not asked again in its place.
  void remove(const NodeId& node) { std::erase(in_order_, node); }
  [[nodiscard]] std::optional<NodeId> take() {
    return take_front(ahead_.empty() ? in_order_ : ahead_);
  }

  [[nodiscard]] bool contains(const NodeId& node) const {
    return std::ranges::count(in_order_, node) > 0;
  }
  [[nodiscard]] bool empty() const { return in_order_.empty(); }

 private:
  std::deque<NodeId> in_order_;
  std::deque<NodeId> ahead_;
};

}  // namespace waggle::node
