// What a node does otherwise where hundreds want a blob.
#include "base/prng.hpp"
#include "transfer/claims/claim_table.hpp"
#include "transfer/session/session_message.hpp"
#include "unit/transfer/fixed_view.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;
using limits::MiB;

namespace {

/// Sorted.
std::vector<NodeId> crowd(std::size_t count) {
  Prng prng(count);
  std::vector<NodeId> nodes(count);
  for (NodeId& node : nodes) store_le(std::span(node.bytes), prng.next());
  std::ranges::sort(nodes);
  return nodes;
}

}  // namespace

TEST_SUITE("transfer/large_swarm") {
  TEST_CASE("there is always room for one more session: the longest unused ends, and no peer's") {
    TimePoint now{};
    const Identity self = identity_of(1);
    FixedView view;
    Exchange exchange({}, self, view, now);
    const SwarmKey key{sha256_of(as_bytes("content")), "https://r:443"};
    exchange.add_reader(now, exchange.open(now, key).value(), ReaderId{1}, 0);
    for (std::uint64_t peer = 1; peer <= 3; ++peer) {
      exchange.session_opened(now, SessionId{peer}, identity_of(peer + 1).node_id());
      exchange.handle_control(now, SessionId{peer},
                              encode(OpenMessage{key.tag(), key.digest, key.origin, {}, {}}));
    }
    std::vector<SessionId> closed;
    std::uint64_t last = 10;
    for (const NodeId& node : crowd(2 * limits::sessions_max)) {
      now += 10ms;
      exchange.session_opened(now, SessionId{++last}, node);
      while (auto output = exchange.poll_output()) {
        const auto* close = std::get_if<CloseSession>(&*output);
        if (close == nullptr) continue;
        closed.push_back(close->session);
        exchange.session_closed(now, close->session);
      }
      REQUIRE(3 + last - 10 - closed.size() < limits::sessions_max);
    }
    CHECK(closed.front() == SessionId{11});
    CHECK(std::ranges::is_sorted(closed));
  }

  TEST_CASE("one that holders have no room for gets no extent while the others are served") {
    const std::vector<NodeId> nodes = crowd(5);
    TimePoint now{1000s};
    ClaimTable table(now, nodes[0]);
    std::vector<ExtentClaim> denied;
    const auto all_tell = [&](std::uint64_t received) {
      now += 1s;
      for (std::size_t i = 1; i < nodes.size(); ++i)
        table.want(now, nodes[i], {1, 1, 0, 64 * MiB, {}, {}, received}, denied);
    };
    table.unwant(now, nodes[0], {1, true});
    all_tell(1 * MiB);
    all_tell(2 * MiB);
    std::vector<ClaimTable::Granted> granted;
    CHECK(table.claim(now, nodes[1], {1, 1, 0, 1, true}, granted));
    all_tell(3 * MiB);
    CHECK(table.assign(now).empty());
    all_tell(3 * MiB);  // the holder has failed them all
    CHECK(table.assign(now).size() == 1);
  }
}
