// Peers of release 0.5.0 and earlier, which push blobs and request whole chunks.
#include "base/msg.hpp"
#include "transfer/claims/claim_wire.hpp"
#include "unit/transfer/offers/scripted_node.hpp"

#include <doctest/doctest.h>

namespace waggle::transfer::old_peers_test {
namespace {

using namespace std::chrono_literals;
using testing::ScriptedNode;

MsgWriter old_message(std::size_t fields, std::uint8_t kind, const SwarmTag& tag) {
  MsgWriter out;
  out.array(fields).uint(kind).bin(tag.bytes);
  return out;
}

/// RELAY with hops, RELAY of a wide stripe, RELAY_VOUCH, HEAR and LOST, as that release writes
/// them.
std::vector<Bytes> relay_messages(const SwarmTag& tag, std::uint64_t size) {
  return {
      old_message(8, 12, tag)
          .uint(0)
          .uint(0)
          .uint(size)
          .uint(9)
          .array(1)
          .uint(0xdeadbeef)
          .uint(1)
          .take(),
      old_message(9, 12, tag).uint(1).uint(0).uint(size).uint(10).nil().uint(1).uint(4).take(),
      old_message(6, 13, tag).uint(0).uint(9).uint(5).uint(0xdeadbeef).take(),
      old_message(2, 17, tag).take(),
      old_message(4, 18, tag).uint(0).array(2).uint(0).uint(3).take(),
  };
}

/// The registrar answers each request for a lease. Returns their number.
std::size_t answer_leases(ScriptedNode& node, LeaseMessage::Kind answer) {
  std::size_t count = 0;
  const auto claims = node.emitted<SendClaim>();
  node.clear_outputs();
  for (const SendClaim& claim : claims) {
    const auto lease = decode_lease(claim.payload);
    if (!lease || lease->kind != LeaseMessage::Kind::ask) continue;
    node.exchange.handle_claim(node.now, claim.to, encode_lease({answer, lease->tag, lease->run}));
    node.pump();
    ++count;
  }
  return count;
}

TEST_SUITE("transfer/old_peers") {
  TEST_CASE_FIXTURE(ScriptedNode, "the relay's messages are ignored, and its frames dropped") {
    add_peer(2, 0, false);
    clear_outputs();
    for (const Bytes& message : relay_messages(tag, layout.size())) {
      CHECK(std::get<RetiredMessage>(decode_session_message(message).value()).tag == tag);
      tell_bytes(2, message);
    }
    CHECK(!receive(SessionId{2}, frame({0, 1})));
    CHECK(!receive(SessionId{2}, frame(cells(1))));
    CHECK(outputs.empty());
    CHECK(exchange.banned(now).empty());
    CHECK(exchange.holdings().at("chunk_buffer_bytes") == 0);
  }

  TEST_CASE("an old peer learns of a chunk promptly, is served, and gets no NEED or OFFER") {
    ScriptedNode node({.fetches = true, .has_relay_members = true});
    node.add_peer(2, 0, false);
    node.add_peer(3);
    node.begin_fetch();
    node.fetch_chunk(0);
    node.run_for(50ms);
    CHECK(node.sent<HaveMessage>(2).at(0).chunks == std::vector{ChunkIndex{0}});
    node.tell(2, RequestMessage{node.tag, ChunkIndex{0}, 0, block_bytes, true});
    CHECK(node.sent<CrecMessage>(2).size() == 1);
    CHECK(!node.emitted<SendBlock>().at(0).relayed);
    node.run_for(2s);
    CHECK(node.cells_sent(SessionId{2}) == CellSet({0, block_cells}));
    CHECK(!node.sent<NeedMessage>(3).empty());
    CHECK(node.sent<NeedMessage>(2).empty());
    CHECK(node.sent<OfferMessage>(2).empty());
  }

  TEST_CASE("chunks are requested from an old peer only under an import lease") {
    for (const auto answer : {LeaseMessage::Kind::grant, LeaseMessage::Kind::deny}) {
      ScriptedNode node({.has_relay_members = true, .members = 12});
      node.add_peer(2, 1, false);
      CHECK(node.sent<RequestMessage>(2).empty());
      REQUIRE(answer_leases(node, answer) > 0);
      node.run_for(100ms);
      const auto requests = node.sent<RequestMessage>(2);
      CHECK(requests.empty() == (answer == LeaseMessage::Kind::deny));
      if (requests.empty()) continue;
      node.tell(2, node.crec(0, node.signed_by(2, 0)));
      for (const RequestMessage& request : requests)
        CHECK(
            node.receive(SessionId{2}, {node.tag, request.chunk, request.offset, request.length}));
      node.verify(ChunkVerdict::ok);
      node.add_peer(3);
      CHECK(node.take_all(3, node.all_cells()) == CellSet(node.cells(0)));
    }
  }

  TEST_CASE_FIXTURE(ScriptedNode, "a peer that makes offers is not asked for whole chunks") {
    add_peer(2, 0, false);
    add_peer(3, 4);
    run_for(2s);
    CHECK(sent<RequestMessage>(3).empty());
  }

  TEST_CASE("beside old members a WANT says partial, so that they push nothing") {
    for (const bool has_relay_members : {true, false}) {
      ScriptedNode node({.fetches = true, .has_relay_members = has_relay_members, .members = 4});
      node.run_for(100ms);
      std::size_t wants = 0;
      for (const SendClaim& claim : node.emitted<SendClaim>()) {
        const auto packet = decode_claim(claim.payload);
        const auto* want = packet ? std::get_if<WantMessage>(&packet->body) : nullptr;
        if (want == nullptr) continue;
        CHECK(want->is_partial == has_relay_members);
        ++wants;
      }
      CHECK(wants > 0);
    }
  }
}

}  // namespace
}  // namespace waggle::transfer::old_peers_test
