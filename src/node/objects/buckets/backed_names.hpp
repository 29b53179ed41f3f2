// Tells the cluster which bucket names this node backs, so that no member uses one for a local
// bucket. A core; format: docs/internals/wire-claims.md.
#pragma once

#include "base/ids.hpp"
#include "content/name_service.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

/// A record counts only for the run that wrote it, because the next run does not know what to
/// withdraw. The incarnation tells runs apart: a refutation raises it by one, and a start to the
/// wall clock in milliseconds.
class BackedNames {
 public:
  /// A record ends when its node's incarnation has grown by this much.
  static constexpr std::uint64_t incarnation_span = 64;

  /// @param names  must outlive the object
  BackedNames(content::NameService& names, const NodeId& self) : names_(names), self_(self) {}

  /// Publishes the records that are missing or about to end, and withdraws those of the last call's
  /// other buckets. Call it periodically.
  void publish(std::vector<std::string> buckets, std::uint64_t incarnation);
  /// Cost: one lookup in memory. @param incarnation  the member's current one
  [[nodiscard]] bool backs(const NodeId& member, std::uint64_t incarnation,
                           std::string_view bucket) const;

 private:
  content::NameService& names_;
  NodeId self_;
  std::vector<std::string> published_;
};

}  // namespace waggle::node
