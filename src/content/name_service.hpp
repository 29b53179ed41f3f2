// Mutable names for blobs, shared with the cluster as NAME records. The node implements it.
#pragma once

#include "base/digest.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::content {

struct NamedBlob {
  Digest digest;
  std::uint64_t size = 0;  ///< bytes
  std::string media_type;  ///< empty if unknown
  bool operator==(const NamedBlob&) const = default;
};

/// All protocols share one name space, so each starts its names with a prefix of its own, such as
/// "tag:". Only a hash of the name leaves the node. All calls on the node's thread.
class NameService {
 public:
  virtual ~NameService() = default;

  /// The latest observation that has reached this node, which may be stale. Does no I/O.
  [[nodiscard]] virtual std::optional<NamedBlob> resolve(std::string_view name) const = 0;
  /// The origin has just confirmed the name. The cluster keeps the latest observation.
  virtual void publish(std::string_view name, const NamedBlob& blob) = 0;
};

}  // namespace waggle::content
