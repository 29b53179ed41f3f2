// Connections with different sizes of records share one limit.
#include "transfer/io/upload_turn.hpp"
#include "base/rate_limit.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;
using limits::KiB;

TEST_SUITE("transfer/io/upload_turn") {
  TEST_CASE("connections get equal shares of the limit, whatever the size of their records") {
    struct Connection {
      std::size_t record_bytes = 0;
      std::size_t sent_bytes = 0;
      UploadTurn turn{};
    };
    constexpr auto duration = 100s;
    for (const std::size_t rate : {400'000UZ, 16'000'000UZ}) {
      RateLimit limit(rate);
      std::array<Connection, 4> connections{{{16 * KiB}, {32 * KiB}, {48 * KiB}, {64 * KiB}}};
      for (TimePoint now{}; now < TimePoint() + duration;) {
        Connection& next = *std::ranges::min_element(
            connections, {}, [](const Connection& each) { return each.turn.next_at(); });
        now = std::max(now, next.turn.next_at());
        next.sent_bytes += next.record_bytes;
        next.turn.sent(next.record_bytes, limit.spend(now, next.record_bytes));
      }
      const double share = static_cast<double>(rate) * to_seconds(duration) / connections.size();
      for (const Connection& connection : connections)
        CHECK(static_cast<double>(connection.sent_bytes) == doctest::Approx(share).epsilon(0.03));
    }
  }
}
