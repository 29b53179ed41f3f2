// Recognises a PING by its clear header: docs/internals/wire-gossip.md.
#include "node/network/join_attempts.hpp"

#include "base/limits.hpp"
#include "gossip/error.hpp"
#include "gossip/transport/packet_seal.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

constexpr std::size_t ping_flags_at = 3;
constexpr std::byte ping_flags_unicast{0};
constexpr std::byte ping_flags_multicast{2};

bool is_undirected_ping(ByteView datagram) {
  return datagram.size() >= gossip::seal_bytes &&
         (datagram[ping_flags_at] == ping_flags_unicast ||
          datagram[ping_flags_at] == ping_flags_multicast) &&
         datagram[0] == std::byte{gossip::wire_version} &&
         datagram[1] == static_cast<std::byte>(gossip::PacketType::ping) &&
         datagram.size() <= limits::datagram_bytes_max;
}

}  // namespace

void JoinAttempts::note(TimePoint now, const Endpoint& from, ByteView datagram) {
  if (!is_undirected_ping(datagram)) return;
  if (attempts_.size() >= senders_max && !attempts_.contains(from)) {
    attempts_.erase(std::ranges::min_element(attempts_, {},
                                             [](const auto& entry) { return entry.second.time; }));
  }
  Attempt& attempt = attempts_[from];
  attempt.time = now;
  attempt.datagram.assign(datagram.begin(), datagram.end());
}

std::vector<JoinAttempts::Rejected> JoinAttempts::rejected(TimePoint now, const KeyRing& keys,
                                                           const std::string& cluster_name) const {
  const gossip::PacketSeal seal(keys, cluster_name, NodeId{}, 0);  // it only opens
  std::vector<Rejected> senders;
  for (const auto& [from, attempt] : attempts_) {
    if (now - attempt.time >= kept_for) continue;
    const auto opened = seal.open(attempt.datagram);
    if (opened) continue;
    senders.push_back({from, opened.error() == gossip::GossipError::not_authentic,
                       attempt.datagram[ping_flags_at] == ping_flags_multicast});
  }
  return senders;
}

}  // namespace waggle::node
