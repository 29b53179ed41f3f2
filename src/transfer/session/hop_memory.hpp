// The last long list of hops in one direction of a session, so that it need not be sent again. For
// the session table; RELAY in docs/reference/wire-session.md.
#pragma once

#include "transfer/session/session_message.hpp"

#include <cstddef>
#include <vector>

namespace waggle::transfer {

/// A thousand names are 8 % of a stripe, on the one uplink that has no room; and a large swarm has
/// twelve trees, so a hop mostly gets the same names as before. Sender and receiver each keep one
/// of these, and pass every RELAY through it in the session's order. O(hops)
class HopMemory {
 public:
  static constexpr std::size_t long_list = 64;  ///< names: shorter ones are always sent

  void shorten(RelayMessage& message) {
    if (message.next.size() < long_list) return;
    message.has_same_hops = message.next == last_;
    last_ = message.next;
    if (message.has_same_hops) message.next.clear();
  }
  /// Before any long list the same hops are none.
  void restore(RelayMessage& message) {
    if (message.has_same_hops) message.next = last_;
    if (message.next.size() >= long_list) last_ = message.next;
    message.has_same_hops = false;
  }

 private:
  std::vector<HopName> last_;
};

}  // namespace waggle::transfer
