// Chunk leases: the wire format, the registrar's table and the asking side.
#include "unit/transfer/fixed_view.hpp"

#include "transfer/permits/leases.hpp"

#include "transfer/claims/claim_wire.hpp"

#include <doctest/doctest.h>

#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;

namespace {

using LeaseKind = LeaseMessage::Kind;

LeaseMessage lease_of(LeaseKind kind, std::uint32_t first, std::uint32_t end) {
  return {kind, SwarmTag{}, {first, end}};
}

/// A node whose registrar is another node.
struct LeaseAsker {
  NodeId registrar = identity_of(2).node_id();
  std::vector<LeaseMessage> sent;
  Leases leases{
      identity_of(1).node_id(), [this](const Digest&) { return registrar; },
      [this](const NodeId&, const Bytes& bytes) { sent.push_back(*decode_lease(bytes)); }};
  Leases::Blob blob{SwarmTag{}, sha256_of({})};
  TimePoint now{};

  void expire() {
    now = leases.poll_timeout().value();
    leases.handle_timeout(now);
  }
};

}  // namespace

TEST_SUITE("transfer/leases") {
  TEST_CASE("a lease message is [kind, tag, first, count], and is no claim message") {
    Bytes golden{std::byte{0x94}, std::byte{13}, std::byte{0xc4}, std::byte{16}};
    golden.resize(golden.size() + 16);
    append(golden, Bytes{std::byte{0xcc}, std::byte{200}, std::byte{3}});
    CHECK(encode_lease(lease_of(LeaseKind::ask, 200, 203)) == golden);
    CHECK(decode_lease(golden).value() == lease_of(LeaseKind::ask, 200, 203));
    CHECK_FALSE(decode_claim(golden).has_value());
    for (std::size_t size = 0; size < golden.size(); ++size)
      CHECK_FALSE(decode_lease(ByteView(golden).first(size)).has_value());
  }

  TEST_CASE("unknown kinds, empty runs and runs beyond the limits are malformed") {
    const auto decodes = [](const LeaseMessage& one) {
      return decode_lease(encode_lease(one)).has_value();
    };
    constexpr std::uint32_t beyond = limits::chunks_per_blob_max;
    CHECK(decodes(lease_of(LeaseKind::release, 0, lease_chunks_max)));
    CHECK_FALSE(decodes(lease_of(LeaseKind::ask, 0, lease_chunks_max + 1)));
    CHECK_FALSE(decodes(lease_of(LeaseKind::ask, 5, 5)));
    CHECK_FALSE(decodes(lease_of(LeaseKind::ask, beyond, beyond + 1)));
    CHECK_FALSE(decodes(lease_of(LeaseKind{12}, 0, 1)));
    CHECK_FALSE(decodes(lease_of(LeaseKind{18}, 0, 1)));
  }

  TEST_CASE("kept leases renew themselves for a while") {
    LeaseAsker asker;
    asker.leases.keep(asker.now, asker.blob, {4, 8});
    while (asker.leases.poll_timeout()) {
      const TimePoint before = asker.now;
      asker.expire();
      REQUIRE(asker.now - before < LeaseTable::lease_time);
      REQUIRE(asker.now < TimePoint{} + 9s);
    }
    CHECK(asker.now >= TimePoint{} + 8s);
    CHECK(asker.sent.back() == lease_of(LeaseKind::renew, 4, 8));
  }

  TEST_CASE("the end of a swarm releases its kept and its granted leases") {
    LeaseAsker asker;
    asker.leases.keep(asker.now, asker.blob, {4, 8});
    REQUIRE_FALSE(asker.leases.acquire(asker.now, asker.blob, {9, 11}).has_value());
    asker.leases.handle_message(asker.now, asker.registrar, lease_of(LeaseKind::grant, 9, 11));
    REQUIRE(asker.leases.acquire(asker.now, asker.blob, {9, 11}).has_value());
    asker.sent.clear();
    asker.leases.release_all(asker.now, asker.blob);
    asker.expire();
    CHECK(asker.sent ==
          std::vector{lease_of(LeaseKind::release, 4, 8), lease_of(LeaseKind::release, 9, 11)});
  }

  TEST_CASE("a chunk is leased to one node until it is released or its lease expires") {
    const NodeId ann = identity_of(1).node_id(), bob = identity_of(2).node_id();
    LeaseTable table;
    TimePoint now{};
    const auto ask = [&](const NodeId& node, std::uint32_t first, std::uint32_t end) {
      return table.handle(now, node, lease_of(LeaseKind::ask, first, end));
    };
    CHECK(ask(ann, 4, 6) == lease_of(LeaseKind::grant, 4, 6));
    CHECK(ask(bob, 2, 8) == lease_of(LeaseKind::grant, 2, 4));
    CHECK(ask(bob, 4, 8) == lease_of(LeaseKind::deny, 4, 6));
    CHECK_FALSE(table.handle(now, bob, lease_of(LeaseKind::release, 4, 6)));
    CHECK_FALSE(table.handle(now, ann, lease_of(LeaseKind::release, 3, 5)));
    CHECK(ask(bob, 4, 8) == lease_of(LeaseKind::grant, 4, 5));
    now += 900ms;
    CHECK_FALSE(table.handle(now, ann, lease_of(LeaseKind::renew, 4, 6)));
    CHECK(ask(ann, 2, 6) == lease_of(LeaseKind::deny, 2, 5));
    now += 200ms;
    CHECK(ask(bob, 5, 6) == lease_of(LeaseKind::deny, 5, 6));
    CHECK(ask(ann, 2, 6) == lease_of(LeaseKind::grant, 2, 6));
    table.sweep(now + 2s);
    CHECK(table.size() == 0);
  }

  TEST_CASE("a full table grants without recording") {
    LeaseTable table;
    for (std::uint32_t first = 0; first <= LeaseTable::chunks_max; first += lease_chunks_max) {
      const auto answer =
          table.handle({}, NodeId{}, lease_of(LeaseKind::ask, first, first + lease_chunks_max));
      REQUIRE(answer->kind == LeaseKind::grant);
    }
    CHECK(table.size() == LeaseTable::chunks_max);
  }

  TEST_CASE("a node asks once, takes what is granted and releases the rest") {
    LeaseAsker node;
    CHECK_FALSE(node.leases.acquire(node.now, node.blob, {3, 9}));
    CHECK_FALSE(node.leases.acquire(node.now, node.blob, {3, 9}));
    CHECK(node.sent == std::vector{lease_of(LeaseKind::ask, 3, 9)});
    node.leases.handle_message(node.now, NodeId{}, lease_of(LeaseKind::grant, 3, 9));
    CHECK_FALSE(node.leases.acquire(node.now, node.blob, {3, 9}));
    node.leases.handle_message(node.now, node.registrar, lease_of(LeaseKind::grant, 3, 6));
    CHECK(node.leases.acquire(node.now, node.blob, {3, 5}) == ChunkRun{3, 5});
    node.expire();
    CHECK(node.sent.back() == lease_of(LeaseKind::release, 5, 6));
    CHECK_FALSE(node.leases.poll_timeout());
  }

  TEST_CASE("a denied chunk is asked for again") {
    LeaseAsker node;
    CHECK_FALSE(node.leases.acquire(node.now, node.blob, {3, 4}));
    node.leases.handle_message(node.now, node.registrar, lease_of(LeaseKind::deny, 3, 4));
    CHECK(node.leases.is_denied(node.blob.tag, 3));
    node.expire();
    CHECK_FALSE(node.leases.acquire(node.now, node.blob, {3, 4}));
    CHECK(node.sent.size() == 2);
  }

  TEST_CASE("a silent registrar is waited for once, and again after it has answered") {
    LeaseAsker node;
    CHECK_FALSE(node.leases.acquire(node.now, node.blob, {3, 4}));
    node.expire();
    CHECK(node.leases.acquire(node.now, node.blob, {3, 4}) == ChunkRun{3, 4});
    CHECK(node.leases.acquire(node.now + 1h, node.blob, {7, 8}) == ChunkRun{7, 8});
    node.leases.handle_message(node.now + 1h, node.registrar, lease_of(LeaseKind::grant, 7, 8));
    CHECK_FALSE(node.leases.acquire(node.now + 1h, node.blob, {9, 10}));
  }
}
