// A node's part of the segment directory: for each key of its partitions, who holds it and which
// version the server named last. Sans-IO. Holders publish their keys again, so nothing is stored.
#pragma once

#include "node/objects/segments/directory_message.hpp"
#include "node/objects/segments/holder_list.hpp"
#include "node/objects/segments/partitions.hpp"

#include <array>
#include <functional>
#include <map>
#include <utility>
#include <vector>

namespace waggle::node {

class DirectoryTable {
 public:
  /// Beyond this, a new key displaces another of its partition. An entry takes 33 to 75 bytes,
  /// and twice that with more than four holders.
  static constexpr std::size_t entries_max = 3'000'000;

  /// @param zone_of  equal for the nodes of one zone
  explicit DirectoryTable(
      std::function<bool(const NodeId&)> is_live,
      std::function<std::uint64_t(const NodeId&)> zone_of = [](const NodeId&) { return 0U; })
      : is_live_(std::move(is_live)), zone_of_(std::move(zone_of)) {}

  /// Returns the reply. @pre the kind is ask, claim, publish or confirm, and `values` is not empty
  DirectoryMessage handle(TimePoint now, const NodeId& from, const DirectoryMessage& message);
  /// The partition has had another home for a while.
  void forget(std::size_t partition) {
    entries_.clear(partition);
    further_.clear(partition);
  }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }

 private:
  using Holder = std::uint16_t;  ///< an index of nodes_, from 1
  struct Entry {
    std::uint64_t tag = 0;
    TimePoint confirmed = TimePoint::min();
    std::array<Holder, zone_holders_max> holders{};  ///< the oldest first, then zeros
  };

  [[nodiscard]] DirectoryMessage answer_ask(TimePoint now, const NodeId& from,
                                            const DirectoryMessage& ask);
  void confirm(TimePoint at, const DirectoryMessage& message);
  [[nodiscard]] Entry& entry_of(DirectoryKey key);
  [[nodiscard]] Holder number_of(const NodeId& node);
  [[nodiscard]] HolderList holders_of(DirectoryKey key, const Entry& entry);
  void set_holders(DirectoryKey key, Entry& entry, HolderList holders);
  /// Removes these nodes and the dead ones.
  void drop_holders(HolderList& holders, const std::vector<NodeId>& nodes) const;
  void add_holder(HolderList& holders, Holder holder) const;

  std::function<bool(const NodeId&)> is_live_;
  std::function<std::uint64_t(const NodeId&)> zone_of_;
  PartitionedMap<Entry> entries_;
  /// Continues Entry::holders. It stays empty in a cluster of one zone.
  PartitionedMap<std::array<Holder, HolderList::static_capacity - zone_holders_max>> further_;
  std::vector<NodeId> nodes_{NodeId()};
  std::map<NodeId, Holder> numbers_;
};

}  // namespace waggle::node
