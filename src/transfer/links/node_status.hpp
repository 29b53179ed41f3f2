// What a node tells the others about its link. It travels like a claim message; format:
// docs/internals/wire-claims.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"

#include <cstdint>

namespace waggle::transfer {

struct NodeStatus {
  std::uint64_t rate = 0;  ///< of its link [bytes/s]; 0: unknown
  bool is_slow = false;    ///< it has found that another node's link is clearly faster

  [[nodiscard]] Bytes encode() const;
  /// Fails for anything else, claim messages included.
  [[nodiscard]] static Result<NodeStatus> decode(ByteView payload);
  bool operator==(const NodeStatus&) const = default;
};

}  // namespace waggle::transfer
