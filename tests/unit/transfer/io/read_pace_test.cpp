// How long stripes may wait in the sockets: not so long that a hop holds up a chain, and nothing
// else waits for long.
#include "transfer/io/read_pace.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

/// Stripes at that rate for `time`, in frames of 16 KiB from so many in turn.
/// @return the pause at the end
Duration pause_after(ReadPace& pace, TimePoint& now, double bytes_per_second, Duration time,
                     std::uint64_t sources = 1) {
  constexpr std::uint64_t frame = limits::relay_frame_bytes;
  const Duration step = from_seconds(static_cast<double>(frame) / bytes_per_second);
  std::uint64_t count = 0;
  for (const TimePoint end = now + time; now < end; now += step) {
    pace.received(ConnectionId{count++ % sources}, frame);
    (void)pace.pause(now);
  }
  return pace.pause(now);
}

}  // namespace

TEST_SUITE("transfer/read_pace") {
  TEST_CASE("in a pause the fullest socket gets 64 KiB, and it is 16 ms at most") {
    ReadPace pace;
    TimePoint now{1s};
    CHECK(pause_after(pace, now, 2e6, 1s) == 16ms);
    const Duration fast = pause_after(pace, now, 12.5e6, 1s);
    CHECK(fast > 4700us);  // 64 KiB / 12.5 MB/s = 5.2 ms, the window may begin within a frame
    CHECK(fast < 5800us);
    const Duration from_two = pause_after(pace, now, 12.5e6, 1s, 2);
    CHECK(from_two > 9400us);
    CHECK(from_two < 11600us);
    CHECK(pause_after(pace, now, 12.5e6, 1s, 7) == 16ms);
    CHECK(pause_after(pace, now, 125e6, 1s) == 0ms);  // a full gigabit: half a millisecond
  }

  TEST_CASE("what is waited for ends the pauses") {
    ReadPace pace;
    TimePoint now{1s};
    REQUIRE(pause_after(pace, now, 2e6, 1s) == 16ms);
    pace.hurry(now);
    CHECK(pace.pause(now) == 0ms);
    CHECK(pause_after(pace, now, 2e6, 90ms) == 0ms);
    CHECK(pause_after(pace, now, 2e6, 1s) == 16ms);
  }

  TEST_CASE("without stripes there is none, and soon after them neither") {
    ReadPace pace;
    TimePoint now{1s};
    CHECK(pace.pause(now) == 0ms);
    CHECK(pause_after(pace, now, 100e3, 2s) == 0ms);
    REQUIRE(pause_after(pace, now, 2e6, 1s) == 16ms);
    now += 100ms;
    (void)pace.pause(now);  // of the last window
    CHECK(pace.pause(now + 100ms) == 0ms);
  }
}
