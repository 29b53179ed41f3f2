// When a segment that is under way leaves its relay.
#include "content/segments/flight_state.hpp"

#include <doctest/doctest.h>

using namespace std::chrono_literals;
using waggle::mirror::FlightState;

TEST_SUITE("content/flight_state") {
  TEST_CASE("before its first byte, a relay is awaited only by a listener or during the lookup") {
    CHECK_FALSE(FlightState{}.must_wait());
    CHECK(FlightState{.awaits_lookup = true}.must_wait());
    CHECK(FlightState{.listened_for = 29s}.must_wait());
    CHECK_FALSE(FlightState{.listened_for = 30s}.must_wait());
  }

  TEST_CASE("a node with the lease fetches only once the relay is silent") {
    CHECK(FlightState{.silence = 500ms, .received_share = 0.1}.must_wait());
    CHECK_FALSE(FlightState{.silence = 1s, .received_share = 0.9}.must_wait());
  }

  TEST_CASE("a segment that is mostly here waits for its repair, and a slow one starts again") {
    FlightState state{.silence = 3s, .answer_age = 3s, .received_share = 0.9, .has_peers = true};
    REQUIRE(state.must_wait());
    SUBCASE("its peers are gone") { state.has_peers = false; }
    SUBCASE("the repair does not come") { state.silence = 5s; }
    SUBCASE("little has come") {
      state.silence = 0s;
      state.received_share = 0.2;
    }
    CHECK_FALSE(state.must_wait());
  }
}
