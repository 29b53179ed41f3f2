// Checks the signatures of arriving CRECs on the sockets' threads, which spares the core's.
#pragma once

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "transfer/claims/claims.hpp"

#include <map>
#include <mutex>
#include <string>
#include <utility>

namespace waggle::node {

/// Thread-safe. The core checks whatever this has not found valid.
class CrecChecker {
 public:
  explicit CrecChecker(std::string cluster) : cluster_(std::move(cluster)) {}

  [[nodiscard]] bool knows(const SwarmTag& tag) const;
  /// A signature covers the key, which a CREC names only by its tag.
  void learn(const transfer::SwarmKey& key);
  /// True if the control frame is a CREC of a known swarm, with a valid signature.
  [[nodiscard]] bool check(ByteView frame) const;

 private:
  const std::string cluster_;
  mutable std::mutex mutex_;
  std::map<SwarmTag, transfer::SwarmKey> keys_;
};

}  // namespace waggle::node
