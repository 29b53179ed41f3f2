// What a node does otherwise where hundreds want a blob: sessions, trees, lists of hops.
#include "unit/transfer/relay/relay_hop.hpp"

#include "transfer/claims/claim_table.hpp"
#include "transfer/session/hop_memory.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

namespace {

/// Sorted.
std::vector<NodeId> crowd(std::size_t count) {
  Prng prng(count);
  std::vector<NodeId> nodes(count);
  for (NodeId& node : nodes) store_le(std::span(node.bytes), prng.next());
  std::ranges::sort(nodes);
  return nodes;
}

/// How often one node sends to another in the first 12 stripes of a blob.
std::map<std::pair<HopName, HopName>, int> pairs_of(const SwarmTag& tag, std::size_t count) {
  RelayRow row(tag, {});
  row.set_others(crowd(count));
  std::map<std::pair<HopName, HopName>, int> pairs;
  for (std::uint64_t stripe = 0; stripe < 12; ++stripe) {
    for (const auto& pair : copies_of(0, row.hops(stripe), 1)) ++pairs[pair];
  }
  return pairs;
}

}  // namespace

TEST_SUITE("transfer/large_swarm") {
  TEST_CASE("hardly a connection carries more than two stripes of twelve") {
    for (const std::size_t count : {299, 499, 999}) {
      CAPTURE(count);
      const auto pairs = pairs_of({}, count);
      const auto heavy =
          std::ranges::count_if(pairs, [](const auto& one) { return one.second > 2; });
      CHECK(static_cast<std::size_t>(heavy) <= pairs.size() / 100);
    }
  }

  TEST_CASE("blobs that the same nodes want go over the same sessions") {
    CHECK(pairs_of({}, 299) == pairs_of({.bytes = {std::byte{5}, std::byte{9}}}, 299));
  }

  TEST_CASE("a long list of hops is sent once, and the same again by a word") {
    RelayMessage long_one{.size = MiB, .next = std::vector<HopName>(1000, 0xdeadbeef)};
    RelayMessage other = long_one, short_one = long_one;
    other.next.back() = 7;
    short_one.next.resize(3);
    HopMemory sender, receiver;
    std::vector<bool> is_small;
    for (const RelayMessage& message : {long_one, long_one, short_one, long_one, other, long_one}) {
      RelayMessage sent = message;
      sender.shorten(sent);
      is_small.push_back(encode(sent).size() < 64);
      auto received = std::get<RelayMessage>(*decode_session_message(encode(sent)));
      receiver.restore(received);
      CHECK(received.next == message.next);
    }
    CHECK(is_small == std::vector{false, true, true, true, false, false});
  }

  TEST_CASE("a stripe waits a moment for the session of whose turn it is") {
    for (const bool opens : {true, false}) {
      CAPTURE(opens);
      Hop hop;
      std::vector<HopName> hops = hop.open_four_more();
      hop.view.members = {hop.dave.node_id()};
      hops.front() = hop_name(hop.dave.node_id());
      hop.tell(from_ann, RelayMessage{hop.key.tag(), ChunkIndex{0}, 0, hop.layout.size(), 7, hops});
      CHECK(hop.frame(0).has_value());
      CHECK(hop.passing().empty());
      if (opens) hop.exchange->session_opened(hop.now, SessionId{9}, hop.dave.node_id());
      hop.sleep(400ms);
      const std::vector<SessionId> passing = hop.passing();
      REQUIRE(passing.size() == 1);
      CHECK((passing.front() == SessionId{9}) == opens);
    }
  }

  TEST_CASE("there is always room for one more session: the longest unused ends, and no peer's") {
    Hop hop;
    std::vector<SessionId> closed;
    std::uint64_t last = 10;
    for (const NodeId& node : crowd(2 * limits::sessions_max)) {
      hop.now += 10ms;
      hop.exchange->session_opened(hop.now, SessionId{++last}, node);
      while (auto output = hop.exchange->poll_output()) {
        const auto* close = std::get_if<CloseSession>(&*output);
        if (close == nullptr) continue;
        closed.push_back(close->session);
        hop.close(close->session);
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
