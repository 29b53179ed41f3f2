// One node as the sender of a multicast, and as a listener.
#include "transfer/precedence/precedence_message.hpp"
#include "unit/transfer/offers/scripted_node.hpp"

#include <doctest/doctest.h>

namespace waggle::transfer::cast_test {
namespace {

using namespace std::chrono_literals;
using testing::ScriptedNode;
using testing::ScriptSetup;

/// Node 1 fetches the blob, which nodes 2 and up want.
struct Caster {
  explicit Caster(const ScriptSetup& setup = {.fetches = true}, std::uint64_t wanters = 2)
      : node(setup) {
    node.exchange.group_opened(node.now);
    for (std::uint64_t n = 2; n < 2 + wanters; ++n) node.add_peer(n);
    node.begin_fetch();
  }

  /// Fetches the next chunk, whose frames leave within 100 ms. Returns true if it is cast.
  bool next_chunk() {
    const CellRun cells = node.cells(chunk);
    node.fetch_chunk(chunk++);
    for (Cell cell = cells.first; cell < cells.end; ++cell) {
      node.exchange.piece_sent(node.now, group_session, cell_bytes);
      node.pump();
      node.run_for(100'000us / cells.size());
    }
    return node.cells_sent(group_session).overlaps(cells);
  }
  void listen() {
    for (const std::uint64_t n : {2U, 3U}) node.need(n, node.all_cells(), true);
  }

  ScriptedNode node;
  std::uint32_t chunk = 0;
};

/// Node 2 casts the blob to node 1. Node 3 is another peer.
struct Listener {
  explicit Listener(const ScriptSetup& setup = {}) : node(setup) {
    node.exchange.group_opened(node.now);
    node.add_peer(2);
    node.add_peer(3);
    announce(node.all_cells());
  }

  void hear(const SessionMessage& message) {
    node.exchange.handle_group(node.now, ScriptedNode::id(2), encode(message));
    node.pump();
  }
  void announce(CellRun upcoming) {
    hear(CastMessage{node.tag, node.layout.size(), CellSet(upcoming)});
  }
  bool receive(Cell cell) { return node.receive(group_session, node.frame({cell, cell + 1})); }
  /// All cells of the chunk but `lost`, with its attestation.
  void receive_chunk(std::uint32_t chunk, Cell lost = cells_max) {
    const CellRun cells = node.cells(chunk);
    for (Cell cell = cells.first; cell < cells.end; ++cell) {
      if (cell + 1 == cells.end) hear(node.crec(chunk, node.signed_by(2, chunk)));
      if (cell != lost) CHECK(receive(cell));
    }
    announce({cells.end, node.all_cells().end});
  }

  ScriptedNode node;
};

TEST_SUITE("transfer/cast") {
  TEST_CASE("a blob is cast to two wanters or more, if all members relay and make offers") {
    CHECK(Caster().next_chunk());
    CHECK(!Caster({.fetches = true}, 1).next_chunk());
    CHECK(!Caster({.fetches = true, .relays = false}).next_chunk());
    CHECK(!Caster({.fetches = true, .has_relay_members = true}).next_chunk());
    CHECK(!Caster({.fetches = true, .range_end = limits::MiB}).next_chunk());
  }

  TEST_CASE_FIXTURE(Caster, "each cell is cast once, and a lost one is offered on a session") {
    node.exchange.head_hashed(node.now, node.fetch, {});
    listen();
    for (int i = 0; i < 4; ++i) CHECK(next_chunk());
    CHECK(node.sent<HeadMessage>(to_value(group_session)).size() == 1);
    CHECK(node.sent<CrecMessage>(to_value(group_session)).size() == 4);
    CHECK(node.take_all(2, {3, 4}) == CellSet({3, 4}));
    CHECK(node.cells_sent(group_session) == CellSet({0, node.cells(3).end}));
    CHECK(node.emitted<SendBlock>().size() == node.cells(3).end + 1);
  }

  TEST_CASE_FIXTURE(Caster, "the group's queue is bounded while no frame leaves") {
    listen();
    for (std::uint32_t i = 0; i < 16; ++i) node.fetch_chunk(i);
    CHECK(!node.emitted<SendBlock>().empty());
    CHECK(node.emitted<SendBlock>().size() * cell_bytes <= limits::MiB);
  }

  TEST_CASE("a cast ends after a YIELD, beside another sender, or if nobody listens") {
    enum class Cause { none, yield, rival, silence };
    for (const Cause cause : {Cause::none, Cause::yield, Cause::rival, Cause::silence}) {
      CAPTURE(static_cast<int>(cause));
      Caster caster;
      ScriptedNode& node = caster.node;
      if (cause != Cause::silence) caster.listen();
      REQUIRE(caster.next_chunk());
      const NodeId other = ScriptedNode::id(2);
      if (cause == Cause::yield)
        node.exchange.handle_claim(node.now, other, PrecedenceMessage{}.encode());
      if (cause == Cause::rival)
        node.exchange.handle_group(node.now, other, encode(CastMessage{{}, limits::MiB, {}}));
      node.pump();
      for (int i = 0; cause == Cause::silence && i < 14; ++i) caster.next_chunk();
      CHECK(caster.next_chunk() == (cause == Cause::none));
      if (cause == Cause::none) continue;
      CHECK(node.sent<CastMessage>(to_value(group_session)).back().upcoming.empty());
      const CellRun last = node.cells(caster.chunk - 1);
      CHECK(node.take_all(3, last) == CellSet(last));
    }
  }

  TEST_CASE_FIXTURE(Listener, "a listener needs only the cells that it has lost") {
    receive_chunk(0, 5);
    node.run_for(10ms);
    const NeedMessage need = node.sent<NeedMessage>(3).back();
    CHECK(need.is_listening);
    CHECK(need.need == CellSet({5, 6}));
    CHECK(node.supply(3, node.all_cells()) == 1);
    node.verify(ChunkVerdict::ok);
    CHECK(node.emitted<ChunkReady>().size() == 1);
  }

  TEST_CASE_FIXTURE(Listener, "the cells of a sender that falls silent are needed again") {
    node.run_for(1s);
    CHECK(!node.sent<NeedMessage>(3).back().is_listening);
    CHECK(node.sent<NeedMessage>(3).back().need == CellSet(node.all_cells()));
  }

  TEST_CASE("a datagram counts only if it is one whole cell that a reader wants and lacks") {
    Listener listener({.range_end = 1000});
    ScriptedNode& node = listener.node;
    CHECK(listener.receive(0));
    CHECK(!listener.receive(0));
    CHECK(!listener.receive(node.cells(1).first));
    const auto chunk_bytes = static_cast<std::uint32_t>(node.layout.chunk_bytes());
    for (const auto& [offset, length] :
         {std::pair(cell_bytes + 1, cell_bytes), std::pair(cell_bytes, cell_bytes - 1),
          std::pair(cell_bytes, 2 * cell_bytes), std::pair(chunk_bytes, cell_bytes)})
      CHECK(!node.receive(group_session, {node.tag, ChunkIndex{0}, offset, length, true}));
  }

  TEST_CASE_FIXTURE(Listener, "wrong bytes from the group reach no reader and ban no member") {
    receive_chunk(0);
    node.verify(ChunkVerdict::mismatch);
    CHECK(node.emitted<ChunkReady>().empty());
    CHECK(!receive(0));
    CHECK(node.supply(3, node.cells(0), true) == node.cells(0).size());
    node.tell(3, node.crec(0, node.signed_by(2, 0)));
    node.verify(ChunkVerdict::ok);
    CHECK(!receive(node.cells(1).first));
    CHECK(node.exchange.banned(node.now).empty());
  }

  TEST_CASE("a reader that starves beside a cast sends a YIELD, if a peer has what it waits for") {
    for (const bool has_source : {true, false}) {
      Listener listener;
      ScriptedNode& node = listener.node;
      listener.announce({});
      for (int i = 0; i < 40; ++i) {
        if (has_source) node.tell(3, HaveMessage{node.tag, {ChunkIndex{0}}});
        listener.hear(CastMessage{{}, limits::MiB, {}});
        node.run_for(100ms);
      }
      const auto yields = std::ranges::count_if(node.emitted<SendClaim>(), [](const auto& claim) {
        return claim.to == ScriptedNode::id(2) && claim.payload == PrecedenceMessage{}.encode();
      });
      CHECK((yields > 0) == has_source);
      CHECK(yields <= 8);
    }
  }
}

}  // namespace
}  // namespace waggle::transfer::cast_test
