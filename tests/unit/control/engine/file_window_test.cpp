// Files of 25 bytes pass through a cache of 100.
#include "control/engine/file_window.hpp"

#include <doctest/doctest.h>

using namespace std::chrono_literals;
using namespace waggle;

TEST_SUITE("control/file_window") {
  TEST_CASE("a file stays for a node that has not passed it, for a limited time") {
    std::vector<std::uint64_t> others{0};
    const TimePoint start{};
    node::FileWindow window(start, 100, [&others] { return others; });
    for (std::size_t file = 0; file < 3; ++file) {
      REQUIRE(window.open(start, 25));
      window.close(file);
    }
    CHECK(window.take_position() == 75);
    CHECK_FALSE(window.open(start + 5s, 25));
    CHECK_FALSE(window.open(start + 19s, 25));
    CHECK(window.released_count() == 0);
    CHECK(window.poll_timeout() == start + 20s);
    SUBCASE("it moves on") {
      others = {25};
      CHECK(window.open(start + 19500ms, 25));
    }
    SUBCASE("it is stuck") { CHECK(window.open(start + 20s, 25)); }
    CHECK(window.released_count() == 1);
  }
}
