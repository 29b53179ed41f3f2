// The other nodes that want only some chunks of a blob, and which.
#pragma once

#include "base/ids.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/session/session_message.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace waggle::transfer {

/// A node that is not listed wants everything. Registrars only report that a node is partial. Its
/// ranges come over its session, and take precedence because registrars can lag.
class PartialWanters {
 public:
  /// Returns true if that changes what the node wants.
  bool reported(const NodeId& node, bool is_partial) {
    if (stated_.contains(node)) return false;
    return is_partial ? wanters_.try_emplace(node).second : wanters_.erase(node) > 0;
  }

  void stated(const NodeId& node, const WantRangesMessage& message) {
    const auto& runs = message.runs;
    stated_.insert(node);
    if (!runs) return static_cast<void>(wanters_.erase(node));
    Wanter& wanter = wanters_[node];
    wanter.runs = *runs;
    wanter.is_in_order = message.is_in_order;
    for (const ChunkRun& run : *runs) wanter.named_chunks += run.end - run.first;
    has_slice_readers_ = has_slice_readers_ || wanter.named_chunks >= slice_chunks_min;
  }

  /// The node's swarm or session has ended, and with it its statement.
  void closed(const NodeId& node) {
    stated_.erase(node);
    if (Wanter* wanter = find_in(wanters_, node)) *wanter = {};
  }

  void remove(const NodeId& node) {
    stated_.erase(node);
    wanters_.erase(node);
  }

  [[nodiscard]] bool empty() const { return wanters_.empty(); }
  [[nodiscard]] bool contains(const NodeId& node) const { return wanters_.contains(node); }
  [[nodiscard]] bool names_ranges(const NodeId& node) const {
    return contains(node) && stated_.contains(node);
  }
  /// The nodes that have stated that they need nothing at present.
  [[nodiscard]] std::size_t idle_count() const {
    return static_cast<std::size_t>(std::ranges::count_if(wanters_, [this](const auto& entry) {
      return entry.second.runs.empty() && stated_.contains(entry.first);
    }));
  }
  /// True once a node has wanted more than a header and a footer.
  [[nodiscard]] bool has_slice_readers() const { return has_slice_readers_; }

  /// True if several nodes read on from the first byte, and none reads elsewhere. The blob is then
  /// probably not being divided into slices.
  [[nodiscard]] bool do_all_read_in_order() const {
    std::size_t count = 0;
    for (const auto& [node, wanter] : wanters_) {
      if (!wanter.is_in_order) return false;
      if (wanter.named_chunks >= slice_chunks_min) ++count;
    }
    return count >= 2;
  }

  [[nodiscard]] bool wants(const NodeId& node, ChunkIndex chunk) const {
    const Wanter* wanter = find_in(wanters_, node);
    if (wanter == nullptr) return true;
    const auto run = std::ranges::upper_bound(wanter->runs, to_value(chunk), {}, &ChunkRun::end);
    return run != wanter->runs.end() && run->first <= to_value(chunk);
  }

 private:
  static constexpr std::uint64_t slice_chunks_min = 4;

  struct Wanter {
    std::vector<ChunkRun> runs;
    std::uint64_t named_chunks = 0;  ///< in all its statements
    bool is_in_order = true;
  };

  std::map<NodeId, Wanter> wanters_;
  std::set<NodeId> stated_;
  bool has_slice_readers_ = false;
};

}  // namespace waggle::transfer
