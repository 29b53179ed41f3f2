// When late pieces show that the uplink itself has collapsed.
#include "transfer/offers/uplink_watch.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

struct UplinkRig {
  /// For a second, a piece of 10,000 bytes that should take 0.1 ms leaves every 10 ms.
  /// @param wait_of  gives the time that the n-th piece has waited
  void send(std::uint32_t sessions, const auto& wait_of, bool is_witness = true) {
    for (std::uint32_t i = 0; i < 100; ++i) {
      now += 10ms;
      watch.piece_left(now, {SessionId{1 + i % sessions}, 10'000, 100us, now - wait_of(i)},
                       is_witness);
    }
  }
  static Duration long_wait(std::uint32_t /*piece*/) { return 100ms; }

  UplinkWatch watch;
  TimePoint now{1s};
};

}  // namespace

TEST_SUITE("transfer/uplink_watch") {
  TEST_CASE_FIXTURE(UplinkRig, "a queue that drains slowly gives its rate, once") {
    send(2, long_wait);
    CHECK(watch.take_rate().value_or(0) == doctest::Approx(1e6));
    CHECK_FALSE(watch.take_rate());
  }

  TEST_CASE_FIXTURE(UplinkRig, "pieces that have waited under another rate limit give no rate") {
    watch.restart();
    send(2, [](std::uint32_t piece) { return 5s + piece * 10ms; });
    CHECK_FALSE(watch.take_rate());
    send(2, long_wait);
    CHECK(watch.take_rate());
  }

  TEST_CASE_FIXTURE(UplinkRig, "one slow connection gives no rate, but calls for a test") {
    send(1, long_wait);
    CHECK_FALSE(watch.take_rate());
    CHECK(watch.take_doubt());
    CHECK_FALSE(watch.take_doubt());
  }

  TEST_CASE_FIXTURE(UplinkRig, "takers that are known to be slow say nothing about the uplink") {
    send(3, long_wait, false);
    CHECK_FALSE(watch.take_rate());
    CHECK_FALSE(watch.take_doubt());
  }

  TEST_CASE_FIXTURE(UplinkRig, "a piece that leaves in time clears the uplink") {
    send(3, [](std::uint32_t piece) { return piece % 20 == 0 ? 1ms : 100ms; });
    CHECK_FALSE(watch.take_rate());
  }

  TEST_CASE_FIXTURE(UplinkRig, "pieces that are late beside an idle link do not count against it") {
    send(3, [this](std::uint32_t piece) {
      if (piece % 20 == 0) watch.link_was_idle();
      return 100ms;
    });
    CHECK_FALSE(watch.take_rate());
  }

  TEST_CASE_FIXTURE(UplinkRig, "an uplink that is idle between late pieces is not measured") {
    send(3, [](std::uint32_t /*piece*/) { return 6ms; });
    CHECK_FALSE(watch.take_rate());
  }
}
