// Response bodies on one link, each of which moves one window in a round trip, in virtual time.
#include "http/client/receive_windows.hpp"

#include <doctest/doctest.h>

#include <vector>

using namespace waggle;
using namespace waggle::mirror;
using namespace std::chrono_literals;

namespace {

struct WindowedLink {
  static constexpr double capacity = 100e6;
  std::uint64_t stated_rate = static_cast<std::uint64_t>(capacity);
  Duration round_trip = 20ms;
  std::vector<double> server_rates{capacity};
};

struct WindowedOutcome {
  double flow = 0;       ///< the mean, after the first second
  double in_flight = 0;  ///< all windows together, at the end
  bool has_limit = false;
};

WindowedOutcome read_for_ten_seconds(const WindowedLink& link) {
  constexpr Duration step = 10ms;
  std::uint64_t received = 0, in_first_second = 0;
  ReceiveWindows windows([&] { return LinkUse{link.stated_rate, received}; });
  std::vector<TimePoint> fitted_at(link.server_rates.size());
  std::vector<double> window(link.server_rates.size());
  WindowedOutcome outcome;
  for (Duration passed{}; passed < 10s; passed += step) {
    if (passed == 1s) in_first_second = received;
    double flow = 0;
    outcome.in_flight = 0;
    for (std::size_t i = 0; i < window.size(); ++i) {
      if (windows.is_due(TimePoint{1h} + passed, fitted_at[i])) {
        window[i] = static_cast<double>(windows.has_limit() ? windows.window_bytes(link.round_trip)
                                                            : UINT32_MAX);
      }
      flow += std::min(link.server_rates[i], window[i] / to_seconds(link.round_trip));
      outcome.in_flight += window[i];
    }
    received +=
        static_cast<std::uint64_t>(std::min(flow, WindowedLink::capacity) * to_seconds(step));
  }
  outcome.flow = static_cast<double>(received - in_first_second) / 9;
  outcome.has_limit = windows.has_limit();
  return outcome;
}

}  // namespace

TEST_SUITE("http/receive_windows") {
  TEST_CASE("bodies keep the link full, and queue less than a round trip at it") {
    for (const std::size_t bodies : {1U, 3U, 16U}) {
      CAPTURE(bodies);
      const WindowedLink link{.server_rates = std::vector(bodies, WindowedLink::capacity)};
      const WindowedOutcome outcome = read_for_ten_seconds(link);
      CHECK(outcome.flow >= 0.99 * WindowedLink::capacity);
      CHECK(outcome.in_flight < 2 * WindowedLink::capacity * to_seconds(link.round_trip));
    }
  }

  TEST_CASE("a stated rate that is ten times too low does not slow the bodies") {
    for (const Duration round_trip : {1ms, 20ms, 200ms}) {
      CAPTURE(round_trip.count());
      const WindowedOutcome outcome =
          read_for_ten_seconds({.stated_rate = 10'000'000, .round_trip = round_trip});
      CHECK(outcome.flow >= 0.95 * WindowedLink::capacity);
    }
  }

  TEST_CASE("a fast body takes what slow ones leave") {
    const WindowedOutcome outcome =
        read_for_ten_seconds({.server_rates = {WindowedLink::capacity, 1e6, 1e6, 1e6, 1e6, 1e6}});
    CHECK(outcome.flow >= 0.85 * WindowedLink::capacity);
  }

  TEST_CASE("no window is limited if the server is the limit, or no peer depends on the link") {
    CHECK_FALSE(read_for_ten_seconds({.server_rates = {WindowedLink::capacity / 2}}).has_limit);
    CHECK_FALSE(read_for_ten_seconds({.stated_rate = 0}).has_limit);
  }
}
