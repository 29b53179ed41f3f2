// Tells the cluster which bucket names this node backs, so that no member uses one for a local
// bucket. A core; format: docs/reference/wire-claims.md.
#pragma once

#include "base/ids.hpp"
#include "content/name_service.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

/// A node's record holds a digest of its list of buckets, and a bucket's record counts while it has
/// the same digest. One record thus withdraws all buckets of an earlier run, whatever they were.
class BackedNames {
 public:
  /// The records of a member with an older gossip protocol are from before its downgrade.
  static constexpr std::uint8_t protocol_version = 5;

  /// @param names  must outlive the object
  BackedNames(content::NameService& names, const NodeId& self) : names_(names), self_(self) {}

  /// Publishes the records that are missing or outdated. Call it periodically: the index evicts
  /// records. An empty list is published too, since members may have a record of an earlier run
  /// that this node does not see. @param buckets  sorted
  void publish(const std::vector<std::string>& buckets);
  /// Cost: two lookups in memory.
  [[nodiscard]] bool backs(const NodeId& member, std::string_view bucket) const;

 private:
  content::NameService& names_;
  NodeId self_;
};

}  // namespace waggle::node
