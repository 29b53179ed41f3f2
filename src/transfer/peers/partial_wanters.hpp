// The other nodes that want only some chunks of a blob.
#pragma once

#include "base/ids.hpp"
#include "transfer/map_helpers.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>

namespace waggle::transfer {

/// A node that is not listed wants everything. Registrars report that a node is partial. What it
/// states on its session takes precedence, because registrars can lag.
class PartialWanters {
 public:
  struct Statement {
    std::optional<std::uint64_t> chunks;  ///< how many it lacks and wants; empty: the whole blob
    bool is_in_order = false;             ///< its ranges so far form one run from the first byte
  };

  void reported(const NodeId& node, bool is_partial) {
    if (stated_.contains(node)) return;
    if (!is_partial) return static_cast<void>(wanters_.erase(node));
    wanters_.try_emplace(node);
  }
  void stated(const NodeId& node, const Statement& statement) {
    stated_.insert(node);
    if (!statement.chunks) return static_cast<void>(wanters_.erase(node));
    Wanter& wanter = wanters_[node];
    wanter.is_in_order = statement.is_in_order;
    wanter.named_chunks += *statement.chunks;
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
  [[nodiscard]] bool names_ranges(const NodeId& node) const {
    return wanters_.contains(node) && stated_.contains(node);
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

 private:
  static constexpr std::uint64_t slice_chunks_min = 4;
  struct Wanter {
    std::uint64_t named_chunks = 0;  ///< in all its statements
    bool is_in_order = true;
  };
  std::map<NodeId, Wanter> wanters_;
  std::set<NodeId> stated_;
  bool has_slice_readers_ = false;
};

}  // namespace waggle::transfer
