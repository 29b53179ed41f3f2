// Puts the claim messages for one node into one datagram. Format: docs/internals/wire-claims.md.
#pragma once

#include "base/bytes.hpp"
#include "base/ids.hpp"

#include <map>
#include <utility>
#include <vector>

namespace waggle::node {

class ClaimBundles {
 public:
  /// Returns false, and adds nothing, if the node's bundle would exceed `bytes_max`.
  [[nodiscard]] bool add(const NodeId& to, ByteView message, std::size_t bytes_max) {
    const auto found = bundles_.find(to);
    const std::size_t before = found == bundles_.end() ? 0 : found->second.size();
    if (before + length_bytes + message.size() > bytes_max) return false;
    Bytes& bundle = bundles_[to];
    bundle.reserve(bytes_max);
    append_le(bundle, static_cast<std::uint16_t>(message.size()));
    append(bundle, message);
    return true;
  }
  [[nodiscard]] bool empty() const { return bundles_.empty(); }
  [[nodiscard]] std::map<NodeId, Bytes> take() { return std::exchange(bundles_, {}); }

  /// The messages of a bundle, up to the first that is cut off.
  [[nodiscard]] static std::vector<ByteView> split(ByteView bundle) {
    std::vector<ByteView> messages;
    while (bundle.size() >= length_bytes) {
      const std::size_t length = load_le<std::uint16_t>(bundle);
      if (length > bundle.size() - length_bytes) break;
      messages.push_back(bundle.subspan(length_bytes, length));
      bundle = bundle.subspan(length_bytes + length);
    }
    return messages;
  }

 private:
  static constexpr std::size_t length_bytes = sizeof(std::uint16_t);

  std::map<NodeId, Bytes> bundles_;
};

}  // namespace waggle::node
