// Remembers who lately tried to join this node, so that `waggle doctor` can name nodes that have
// another cluster key or name. No I/O.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/keys.hpp"
#include "base/endpoint.hpp"
#include "base/time.hpp"

#include <chrono>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace waggle::node {

/// Keeps the latest undirected PING of each address. Such a packet opens with the cluster's key and
/// name alone, so it can be judged later, under the keys that are in effect then.
class JoinAttempts {
 public:
  static constexpr std::size_t senders_max = 64;  ///< beyond: the oldest is dropped
  /// A node pings its join addresses at least every 30 s.
  static constexpr Duration kept_for = std::chrono::minutes(2);

  /// The sender is not authenticated: its address may be forged.
  struct Rejected {
    Endpoint from;
    bool has_known_key = false;  ///< the key id matches, so the cluster name differs
    bool is_multicast = false;
  };

  /// Ignores every other kind of datagram, at the cost of a look at its header.
  void note(TimePoint now, const Endpoint& from, ByteView datagram);
  /// The senders whose PING does not open, ordered by address.
  [[nodiscard]] std::vector<Rejected> rejected(TimePoint now, const KeyRing& keys,
                                               const std::string& cluster_name) const;

 private:
  struct Attempt {
    TimePoint time;
    Bytes datagram;
  };
  std::map<Endpoint, Attempt> attempts_;
};

}  // namespace waggle::node
