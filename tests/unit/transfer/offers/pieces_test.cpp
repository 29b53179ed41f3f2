// What one node takes, accepts, offers and sends, whatever its peers do.
#include "unit/transfer/offers/scripted_node.hpp"

#include <doctest/doctest.h>

namespace waggle::transfer::pieces_test {
namespace {

using namespace std::chrono_literals;
using testing::ScriptedNode;

/// Its chunks are larger than any piece.
constexpr std::uint64_t large_size = 2 * limits::GiB;

HeadMessage head_of(const ScriptedNode& node, const Crec& crec) {
  return {node.tag, node.layout.size(), crec.hash, crec.signer, crec.signature};
}

TEST_SUITE("transfer/taking") {
  TEST_CASE_FIXTURE(ScriptedNode, "a frame is accepted once, as it was taken, from its sender") {
    add_peer(2);
    add_peer(3);
    const BlockFrame taken = frame(offer(2, cells(1)));
    const auto [_, chunk, offset, length, is_piece] = taken;
    for (const BlockFrame& other : std::vector<BlockFrame>{
             {tag, ChunkIndex{2}, offset, length, true},
             {tag, ChunkIndex{UINT32_MAX}, offset, length, true},
             {tag, chunk, offset + 1, length, true},
             {tag, chunk, offset + length, length, true},
             {tag, ChunkIndex{0}, offset + cells(0).size() * cell_bytes, length, true},
             {tag, chunk, offset, length - 1, true},
             {tag, chunk, offset, length + cell_bytes, true},
             {tag, chunk, offset, length, false},
         })
      CHECK(!receive(SessionId{2}, other));
    CHECK(!receive(SessionId{3}, taken));
    CHECK(receive(SessionId{2}, taken));
    CHECK(!receive(SessionId{2}, taken));
  }

  TEST_CASE("a cell is taken from a second sender only when the first has failed") {
    enum class Fault { withdraws, leaves, disconnects, stalls };
    for (const Fault fault : {Fault::withdraws, Fault::leaves, Fault::disconnects, Fault::stalls}) {
      CAPTURE(static_cast<int>(fault));
      ScriptedNode node;
      node.add_peer(2);
      node.add_peer(3);
      const CellRun piece = node.offer(2, node.cells(0));
      CHECK(node.offer(3, piece).empty());
      node.clear_outputs();
      if (fault == Fault::withdraws) node.tell(2, WithdrawMessage{node.tag, piece});
      if (fault == Fault::leaves) node.tell(2, CloseMessage{node.tag});
      if (fault == Fault::disconnects) node.exchange.session_closed(node.now, SessionId{2});
      node.pump();
      node.run_for(fault == Fault::stalls ? 1s : 10ms);
      CHECK(node.sent<NeedMessage>(3).at(0).need.contains(piece));
      CHECK(node.supply(3, piece) == piece.size());
      CHECK(!node.receive(SessionId{2}, node.frame(piece)));
      CHECK(node.exchange.banned(node.now).empty());
    }
  }

  TEST_CASE_FIXTURE(ScriptedNode, "a late piece counts, and only then is its sender used again") {
    add_peer(2);
    const CellRun piece = offer(2, cells(0));
    need(2, cells(1));
    run_for(900ms);
    CHECK(offer(2, cells(0)).empty());
    CHECK(receive(SessionId{2}, frame(piece)));
    CHECK(!offer(2, cells(1)).empty());
  }

  TEST_CASE_FIXTURE(ScriptedNode, "readers get a chunk only after a valid attestation proves it") {
    add_peer(2);
    CHECK(supply(2, cells(0)) == cells(0).size());
    tell(2, crec(0, signed_by(3, 1)));
    CHECK(emitted<VerifyChunk>().empty());
    tell(2, crec(0, signed_by(3, 0)));
    CHECK(emitted<VerifyChunk>().size() == 1);
    CHECK(emitted<ChunkReady>().empty());
    verify(ChunkVerdict::ok);
    CHECK(emitted<ChunkReady>().size() == 1);
    CHECK(offer(2, cells(0)).empty());
  }

  TEST_CASE_FIXTURE(ScriptedNode,
                    "wrong bytes ban only a sender that claims to have verified them") {
    add_peer(2);
    add_peer(3);
    add_peer(4);
    for (const std::uint64_t sender : {2U, 3U}) {
      const bool is_verified = sender == 3;
      if (is_verified) CHECK(offer(sender, cells(0)).empty());
      CHECK(supply(sender, cells(0), is_verified) == cells(0).size());
      tell(sender, crec(0, signed_by(5, 0)));
      verify(ChunkVerdict::mismatch);
      CHECK(exchange.banned(now) == (is_verified ? std::vector{id(3)} : std::vector<NodeId>()));
      CHECK(take_all(4, cells(0)).empty());
    }
    CHECK(emitted<ChunkReady>().empty());
    // After two failures the chunk is requested whole.
    CHECK(offer(4, cells(0), true).empty());
    tell(4, HaveMessage{tag, {ChunkIndex{0}}});
    CHECK(sent<RequestMessage>(4).size() == blocks().size());
  }

  TEST_CASE("chunks that are never completed hold bounded memory, and only for a while") {
    ScriptedNode node({.size = 8 * limits::GiB});
    node.add_peer(2);
    const auto buffered = [&] { return node.exchange.holdings().at("chunk_buffer_bytes"); };
    for (std::uint32_t chunk = 0; chunk < 100; ++chunk)
      node.supply(2, {node.cells(chunk).first, node.cells(chunk).first + 1});
    CHECK(buffered() > 0);
    CHECK(buffered() <= node.config.tuning.swarm.pieces.buffer_bytes_max);
    node.run_for(3s);
    CHECK(buffered() == 0);
  }

  TEST_CASE("a reader of a range takes nothing beyond it") {
    ScriptedNode node({.range_end = 1000});
    node.add_peer(2);
    CHECK(node.sent<NeedMessage>(2).back().need == CellSet(node.cells(0)));
    CHECK(node.supply(2, node.all_cells()) == node.cells(0).size());
  }
}

TEST_SUITE("transfer/offering") {
  TEST_CASE("cells are passed on before their chunk is verified, unless the node does not relay") {
    for (const bool relays : {true, false}) {
      for (const bool fetches : {true, false}) {
        CAPTURE(relays);
        CAPTURE(fetches);
        ScriptedNode node({.size = large_size, .fetches = fetches, .relays = relays});
        for (const std::uint64_t n : {2U, 3U, 4U}) node.add_peer(n);
        if (fetches) {
          node.begin_fetch();
          node.fetch_bytes(0);
        } else {
          node.supply(2, node.cells(0));
        }
        CHECK(node.take_all(3, node.cells(0)).contains(0) == relays);
        CHECK(node.emitted<SendBlock>().empty() == !relays);
        if (!relays) continue;  // whole chunks are requested instead
        node.need(3, {});
        if (fetches) {
          node.fetch_chunk(0);
        } else {
          node.tell(2, node.crec(0, node.signed_by(2, 0)));
          node.verify(ChunkVerdict::ok);
        }
        node.take_all(4, node.all_cells());
        CHECK(node.cells_sent(SessionId{4}) == CellSet(node.cells(0)));
        CHECK(node.sent<CrecMessage>(4).size() == 1);
      }
    }
  }

  TEST_CASE("nothing is sent for a TAKE that was not asked for, or that no frame can answer") {
    ScriptedNode node({.fetches = true});
    node.add_peer(2);
    node.begin_fetch();
    node.fetch_chunk(0);
    node.fetch_chunk(1);
    node.tell(2, TakeMessage{node.tag, 1, {0, 1}});
    const Cell border = node.cells(0).end;
    for (const CellRun piece :
         {CellRun{border - 1, border + 1}, CellRun{0, block_cells + 1},
          CellRun{2 * border, 2 * border + 1}, CellRun{cells_max - 1, cells_max}}) {
      node.need(2, node.all_cells());
      node.run_for(10ms);
      node.tell(2, TakeMessage{node.tag, node.sent<OfferMessage>(2).back().serial, piece});
      CHECK(node.sent<WithdrawMessage>(2).back().piece == piece);
    }
    CHECK(node.emitted<SendBlock>().empty());
  }

  TEST_CASE("a taker that does not answer gets no more offers, and holds nobody up") {
    ScriptedNode node({.fetches = true});
    node.add_peer(2);
    node.add_peer(3);
    node.begin_fetch();
    for (std::uint32_t chunk = 0; chunk < 16; ++chunk) node.fetch_chunk(chunk);
    node.need(2, node.all_cells());
    CHECK(node.take_all(3, node.cells(0)) == CellSet(node.cells(0)));
    CHECK(!node.sent<OfferMessage>(2).empty());
    node.clear_outputs();
    node.run_for(1s);
    CHECK(node.sent<OfferMessage>(2).empty());
    CHECK(node.exchange.holdings().at("upload_slots") == 0);
  }

  TEST_CASE("a node that is refused gets no more pieces, and one that is only banned does") {
    for (const bool is_refused : {true, false}) {
      CAPTURE(is_refused);
      ScriptedNode node;
      const SwarmKey cached{sha256_of(as_bytes("cached")), node.key.origin};
      node.exchange.blob_available(node.now, cached.digest, limits::MiB);
      node.add_peer(2);
      node.tell(2, OpenMessage{cached.tag(), cached.digest, cached.origin, {}, {}});
      node.tell(2, NeedMessage{cached.tag(), CellSet({0, 1})});
      const std::uint32_t serial = node.sent<OfferMessage>(2).at(0).serial;
      if (is_refused) {
        for (int i = 0; i < 2; ++i) node.tell(2, head_of(node, {}));
      } else {
        node.supply(2, node.cells(0));
        node.tell(2, node.crec(0, node.signed_by(2, 0)));
        node.verify(ChunkVerdict::contradiction);
      }
      REQUIRE(node.exchange.banned(node.now).size() == 1);
      node.clear_outputs();
      node.tell(2, TakeMessage{cached.tag(), serial, {0, 1}});
      CHECK(node.emitted<SendBlock>().empty() == is_refused);
      node.tell(2, NeedMessage{cached.tag(), CellSet({1, 2})});
      node.run_for(10ms);
      CHECK(node.sent<OfferMessage>(2).empty() == is_refused);
    }
  }
}

TEST_SUITE("transfer/head_attestation") {
  TEST_CASE("the fetcher signs the head, and sends it once with the first cell") {
    ScriptedNode node({.size = large_size, .fetches = true});
    node.add_peer(2);
    node.begin_fetch();
    node.exchange.head_hashed(node.now, node.fetch, chunk_hash(node.blocks()));
    node.fetch_bytes(0);
    CHECK(!node.take_all(2, {1, node.cells(0).end}).empty());
    CHECK(node.sent<HeadMessage>(2).empty());
    node.take_all(2, {0, 1});
    REQUIRE(node.sent<HeadMessage>(2).size() == 1);
    CHECK(encode(node.sent<HeadMessage>(2)[0]) ==
          encode(head_of(node, node.signed_by(1, 0, true))));
  }

  TEST_CASE("readers get the head once, when both its attestation and its bytes are here") {
    for (const bool are_bytes_first : {true, false}) {
      ScriptedNode node;
      node.add_peer(2);
      node.add_peer(3);
      const HeadMessage head = head_of(node, node.signed_by(4, 0, true));
      node.supply(2, {are_bytes_first ? 0U : 1U, 2});
      if (!are_bytes_first) node.tell(2, head);
      CHECK(node.emitted<HeadReady>().empty());
      if (are_bytes_first) node.tell(2, head);
      node.supply(2, {0, 8});
      node.tell(2, head);
      REQUIRE(node.emitted<HeadReady>().size() == 1);
      CHECK(node.emitted<HeadReady>()[0].hash == head.hash);
      node.take_all(3, {0, 1});
      CHECK(encode(node.sent<HeadMessage>(3).at(0)) == encode(head));
    }
  }

  TEST_CASE_FIXTURE(ScriptedNode, "a forged head is neither given out nor passed on") {
    add_peer(2);
    add_peer(3);
    add_peer(4);
    supply(2, {0, 1});
    HeadMessage changed = head_of(*this, signed_by(5, 0, true));
    changed.hash[0] ^= std::byte{1};
    tell(3, changed);
    tell(3, head_of(*this, signed_by(5, 0)));  // of the chunk
    CHECK(exchange.banned(now) == std::vector{id(3)});
    tell(2, head_of(*this, signed_by(3, 0, true)));
    CHECK(take_all(4, {0, 1}).contains(0));
    CHECK(sent<HeadMessage>(4).empty());
    CHECK(emitted<HeadReady>().empty());
  }
}

}  // namespace
}  // namespace waggle::transfer::pieces_test
