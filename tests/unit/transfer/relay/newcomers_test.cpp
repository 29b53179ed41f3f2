// Who becomes known to a swarm when its first stripes are on their way.
#include "unit/transfer/exchange_net.hpp"
#include "unit/transfer/relay/relay_hop.hpp"

#include "transfer/session/session_message.hpp"
#include "transfer/swarm/swarm.hpp"

#include <doctest/doctest.h>

#include <map>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

TEST_SUITE("transfer/newcomers") {
  TEST_CASE("those that want a blob have sessions with each other before their links are full") {
    Net net({.nodes = 24});
    const Blob blob = net.make_blob(64 * MiB);
    for (std::size_t n = 0; n < net.size(); ++n) net.pull(n, blob);
    net.run_for(50ms);
    CHECK(net.session_count() >= net.size() * (net.size() - 1) / 2);
  }

  TEST_CASE("in a large cluster those known first have sessions left for others") {
    Net net({.nodes = 100});
    const Blob blob = net.make_blob(64 * MiB);
    for (std::size_t n = 0; n < net.size(); ++n) net.pull(n, blob);
    net.run_for(50ms);
    const std::size_t pairs = net.size() * (net.size() - 1) / 2;
    CHECK(net.session_count() < pairs * 2 / 3);
  }

  TEST_CASE("who comes in the middle of a slow chunk need not ask for what had left of it") {
    Net net({.nodes = 3, .upstream_rate = 45e3, .upstream_in_blocks = true});
    const Blob blob = net.make_blob(MiB);  // four chunks, 6 s each
    net.pull(0, blob);
    net.pull(1, blob);
    net.run_for(9s);
    net.pull(2, blob);
    REQUIRE(net.run_until([&] { return net.all_complete(blob); }, 30s));
    CHECK(net.exchange(2).stats().relay_repairs == 0);
    CHECK(net.origin().bytes_out == blob.size);
  }

  TEST_CASE("a hop that has a stripe passes it on to newcomers, and gets the rest as before") {
    Hop hop;
    const auto tell = [&](SessionId from, std::uint32_t serial, const Identity& next) {
      hop.tell(from, RelayMessage{hop.key.tag(),
                                  ChunkIndex{0},
                                  0,
                                  hop.layout.size(),
                                  serial,
                                  {short_name(next.node_id())}});
    };
    tell(from_ann, 7, hop.bob);
    CHECK(hop.frame(0).has_value());
    CHECK(hop.left() == Left{"2 R", "2 B0"});
    tell(from_ann, no_bytes, hop.carol);
    CHECK(hop.left() == Left{"3 R", "3 B0"});
    CHECK(hop.frame(16 * KiB).has_value());
    CHECK(hop.left() == Left{"2 B16", "3 B16"});
  }

  TEST_CASE("who fetches a chunk gives its word for it once to each, also while others may come") {
    Hop hop;
    const FetchId fetch = hop.wait_for_own_fetch();
    const std::vector<ChunkHash> blocks = Hop::stripes(0);
    hop.exchange->fetch_bytes(hop.now, fetch, ChunkIndex{0}, 256 * KiB);
    hop.exchange->fetch_chunk(hop.now, fetch, ChunkIndex{0}, blocks, ChunkVerdict::ok);
    std::map<SessionId, std::uint64_t> vouched;
    for (int i = 0; i < 100; ++i) {
      while (auto output = hop.exchange->poll_output()) {
        const auto* sent = std::get_if<SendControl>(&*output);
        const auto message = decode_session_message(sent ? sent->message : Bytes{});
        const auto* vouch = message ? std::get_if<RelayVouchMessage>(&*message) : nullptr;
        if (vouch == nullptr) continue;
        CHECK((vouched[sent->session] & vouch->stripes) == 0);
        vouched[sent->session] |= vouch->stripes;
      }
      hop.sleep(100ms);
    }
    CHECK_FALSE(vouched.empty());
  }

  TEST_CASE("a hop that has none of the stripe yet passes it on when it comes") {
    Hop hop;
    hop.tell(to_bob, RelayMessage{hop.key.tag(),
                                  ChunkIndex{0},
                                  0,
                                  hop.layout.size(),
                                  no_bytes,
                                  {short_name(hop.carol.node_id())}});
    CHECK(hop.left().empty());
    hop.tell(from_ann, RelayMessage{hop.key.tag(), ChunkIndex{0}, 0, hop.layout.size(), 7, {}});
    CHECK(hop.frame(0).has_value());
    CHECK(hop.left() == Left{"3 R", "3 B0"});
  }

  TEST_CASE("what has left of a chunk is sent to a newcomer at once") {
    Hop hop;
    const FetchId fetch = hop.wait_for_own_fetch();
    hop.exchange->fetch_bytes(hop.now, fetch, ChunkIndex{0}, 64 * KiB);
    (void)hop.passing();
    hop.open(SessionId{4}, hop.dave);
    CHECK(hop.passing().size() == 1);
  }

  TEST_CASE("a newcomer that is granted a later extent before it knows the size waits for that") {
    const Identity self = identity_of(1);
    const SwarmKey key{sha256_of(as_bytes("content")), "https://r:443"};
    const BlobLayout layout(64 * MiB);
    const TimePoint now{};
    const ExchangeConfig config;
    FixedView view;
    Claims claims({.self = self.node_id()});
    Leases leases(self.node_id(), {}, {});
    ExchangeContext context{config, self, view, claims, leases, Prng(1)};
    Swarm swarm(context, SwarmId{1}, key, now);
    swarm.add_reader(now, ReaderId{1}, 0);
    swarm.extent_granted(now, ExtentIndex{1}, 1);
    swarm.hint_size(now, layout.size());
    swarm.blob_opened(now, std::vector<StoredChunk>{});
    swarm.settle(now);
    std::vector<std::uint64_t> offsets;
    for (const ExchangeOutput& output : context.out.queued()) {
      if (const auto* start = std::get_if<StartFetch>(&output)) offsets.push_back(start->offset);
    }
    CHECK(offsets == std::vector{layout.extent_size(ExtentIndex{0})});
  }
}
