// Many response bodies under one download limit, in virtual time.
#include "http/client/download_turns.hpp"

#include <doctest/doctest.h>

#include <vector>

using namespace waggle;
using namespace waggle::mirror;
using namespace std::chrono_literals;

TEST_SUITE("http/download_turns") {
  TEST_CASE("256 bodies keep the lowest limit, none falls silent, and a document passes them") {
    constexpr std::size_t rate = 65'536;
    DownloadTurns turns(std::make_shared<RateLimit>(rate));
    const TimePoint start{1h};
    std::vector<TimePoint> next(256, start);
    TimePoint now = start;
    std::size_t total = 0;
    Duration longest{};
    while (now < start + 20s) {
      TimePoint& due = *std::ranges::min_element(next);
      now = due;
      const std::size_t bytes = turns.turn_bytes(now, BodyKind::payload);
      due = turns.spend(now, BodyKind::payload, bytes);
      total += bytes;
      longest = std::max(longest, due - now);
    }
    CHECK(total >= 20 * rate);
    CHECK(total < 21 * rate);
    CHECK(longest < 1s);
    CHECK(turns.turn_bytes(now, BodyKind::document) == 4096);
    CHECK(turns.spend(now, BodyKind::document, 4096) < now + 500ms);
  }

  TEST_CASE("bodies wait for other users of the limit, and follow a change of its rate") {
    const auto limit = std::make_shared<RateLimit>();
    DownloadTurns turns(limit);
    const TimePoint now{1h};
    CHECK(turns.turn_bytes(now, BodyKind::payload) == SIZE_MAX);
    CHECK(turns.spend(now, BodyKind::payload, 1'000'000) == now);
    limit->set(100'000);
    CHECK(limit->spend(now, 102'000) == now + 1s);
    CHECK(turns.spend(now, BodyKind::document, 100'000) == now + 2s);
  }
}
