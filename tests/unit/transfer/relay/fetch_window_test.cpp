// How far who fetches gets ahead of the others, and what they tell it for that.
#include "transfer/relay/fetch_window.hpp"

#include "unit/transfer/relay/relay_hop.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

namespace {

NodeId peer(std::size_t number) { return {.bytes = {static_cast<std::byte>(number)}}; }

/// Upstream has ten chunks a second. Returns how many have left after a minute.
/// @param each  so long a chunk takes on the way of the first `late` peers; the others keep up
std::uint32_t fetched_in_a_minute(std::size_t peers, std::size_t late, Duration each) {
  FetchWindow window;
  std::uint32_t departed = 0, arrived = 0;
  TimePoint next_arrival{};
  for (TimePoint now{}; now < TimePoint{60s}; now += 100ms) {
    if (!window.is_full(now)) {
      window.departed(now, ChunkIndex{departed++}, MiB);
      for (std::size_t i = late; i < peers; ++i)
        window.arrived(now, peer(i), ChunkIndex{departed - 1});
    }
    if (now < next_arrival || arrived == departed) continue;
    for (std::size_t i = 0; i < late; ++i) window.arrived(now, peer(i), ChunkIndex{arrived});
    ++arrived;
    next_arrival = now + each;
  }
  return departed;
}

}  // namespace

TEST_SUITE("transfer/fetch_window") {
  TEST_CASE("it fetches what most of its peers get, and a second's worth more") {
    CHECK(fetched_in_a_minute(9, 9, 100ms) == 600);
    const std::uint32_t fetched = fetched_in_a_minute(9, 5, 200ms);
    CHECK(fetched >= 300);
    CHECK(fetched <= 300 + 11);
  }

  TEST_CASE("a few that are late, or a handful of peers, hold up nothing") {
    CHECK(fetched_in_a_minute(9, 4, 200ms) == 600);
    CHECK(fetched_in_a_minute(4, 4, 200ms) == 600);
  }

  TEST_CASE("what another node fetches counts, too") {
    FetchWindow window;  // a chunk a second: four may be under way
    TimePoint now{};
    for (std::uint32_t chunk = 0; chunk < 4; ++chunk)
      window.departed(now += 1s, ChunkIndex{chunk}, MiB);
    for (std::size_t i = 0; i < 9; ++i) window.arrived(now, peer(i), ChunkIndex{0});
    window.passes(now += 1s, MiB);
    CHECK_FALSE(window.is_full(now));
    window.passes(now += 1s, MiB);
    CHECK(window.is_full(now));
    for (std::size_t i = 0; i < 9; ++i) window.arrived(now, peer(i), ChunkIndex{1});
    CHECK_FALSE(window.is_full(now));
  }

  TEST_CASE("on a fast link at most 64 MiB are under way") {
    FetchWindow window;
    const TimePoint now{};
    window.departed(now, ChunkIndex{0}, 4 * MiB);
    for (std::size_t i = 0; i < 9; ++i) window.arrived(now, peer(i), ChunkIndex{0});
    for (std::uint32_t chunk = 1; chunk <= 17; ++chunk) {
      window.departed(now, ChunkIndex{chunk}, 4 * MiB);
      CHECK(window.is_full(now) == (chunk > 16));
    }
  }

  TEST_CASE("peers that fall silent cost one wait") {
    CHECK(fetched_in_a_minute(9, 9, 1h) >= 600 - 21);
  }

  TEST_CASE("who fetched a chunk is told that it has come, although it has it") {
    Hop hop;
    constexpr SessionId to_dave{4};
    hop.open(to_dave, hop.dave);
    for (const SessionId session : {to_bob, to_dave})
      hop.tell(session, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    hop.take_chunk();
    hop.sleep(300ms);
    CHECK(hop.told<HaveMessage>() == std::vector{from_ann, to_carol, to_dave});
  }
}
