// When a prefetch pauses for waiting clients, and when a link counts as busy.
#include "transfer/precedence/prefetch_pause.hpp"

#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

namespace {

using Notice = PrecedenceMessage::Kind;

struct PrefetchRig : SwarmRig {
  PrefetchRig() {
    state.readers.add(now, ReaderId{1}, 0, false, 0);
    state.readers.set_prefetch(ReaderId{1}, true);
    add_wanter(2);
    clear_outputs();
  }

  /// The share of a minute in which the prefetch pauses. It has a link of 20 MB/s, of which a
  /// waiting client gets 2 MB/s beside it, and `rate_alone` without it.
  double paused_share(std::uint64_t rate_alone, bool is_fetching = false) {
    int paused = 0;
    for (int tick = 0; tick < 600; ++tick, now += 100ms) {
      const bool is_paused = state.pause.is_paused(now);
      context.downlink.received(now, is_paused ? 0 : 1'800'000, true, true);
      context.downlink.received(now, is_paused ? rate_alone / 10 : 200'000, true, false);
      context.downlink.reader_waits(now);
      state.pause.tick(now, is_fetching);
      paused += is_paused ? 1 : 0;
    }
    return paused / 600.0;
  }

  [[nodiscard]] Notice last_notice() const {
    const auto sends = emitted<SendClaim>();
    REQUIRE_FALSE(sends.empty());
    CHECK(sends.back().to == node(2));
    return PrecedenceMessage::decode(sends.back().payload).value().kind;
  }
};

}  // namespace

TEST_SUITE("transfer/precedence") {
  TEST_CASE_FIXTURE(PrefetchRig,
                    "a prefetch pauses while a client gains by it, but never for good") {
    const double share = paused_share(20'000'000);
    CHECK(share > 0.75);
    CHECK(share < 0.95);
    CHECK(emitted<SendClaim>().empty());  // the others need not pause unless it fetches
    state.pause.tick(now += 300ms);
    CHECK_FALSE(state.pause.is_paused(now));
  }

  TEST_CASE_FIXTURE(PrefetchRig, "a prefetch that fetches asks the others to pause with it") {
    CHECK(paused_share(20'000'000, true) > 0.75);
    CHECK(last_notice() == Notice::yield);
  }

  TEST_CASE_FIXTURE(PrefetchRig, "a client that is slow for another reason leaves it the link") {
    CHECK(paused_share(2'000'000) < 0.1);
  }

  TEST_CASE("a pause is not judged while the prefetch's queues are still draining") {
    const PrecedenceTuning tuning;
    PauseTrial trial(tuning);
    TimePoint now = TimePoint{} + 100s;
    for (int tick = 0; tick < 20; ++tick, now += 100ms) {
      trial.reader_waits(now);
      REQUIRE(trial.update(now, 1e6, 9e6));
    }
    CHECK(trial.update(now, 5e6, 4e6));
    CHECK_FALSE(trial.update(now, 1e6, 0));
  }

  TEST_CASE_FIXTURE(PrefetchRig, "other nodes together get about half of a prefetch's time") {
    int paused = 0;
    for (int step = 0; step < 6000; ++step, now += 10ms) {
      state.pause.handle(now, Notice::yield);
      paused += state.pause.is_paused(now) ? 1 : 0;
      if (step == 299) CHECK(paused == 300);
    }
    CHECK(paused > 2700);
    CHECK(paused < 3600);
  }

  TEST_CASE_FIXTURE(PrefetchRig, "a blob for which a client waits is not paused") {
    state.pause.handle(now, Notice::yield);
    REQUIRE(state.pause.is_paused(now));
    SUBCASE("on another node") { state.pause.handle(now, Notice::need); }
    SUBCASE("on this node") {
      state.readers.add(now, ReaderId{2}, 0, false, 0);
      state.pause.tick(now);
      CHECK(last_notice() == Notice::need);
    }
    CHECK_FALSE(state.pause.is_paused(now));
  }

  TEST_CASE_FIXTURE(SwarmRig,
                    "a link is busy only while peers deliver at a rate like the origin's") {
    Downlink& downlink = context.downlink;
    downlink.received(now, 50'000'000, false, false);
    CHECK_FALSE(downlink.is_busy(now, {1ms, 20e6}));
    downlink.received(now, 5'000'000, true, false);
    CHECK(downlink.is_busy(now, {1ms, 20e6}));
    CHECK_FALSE(downlink.is_busy(now, {1ms, 90e6}));
    CHECK_FALSE(downlink.is_busy(now + 500ms, {1ms, 20e6}));
  }

  TEST_CASE("a notice is its kind and the tag, and does not decode when it is cut") {
    const Bytes wire = PrecedenceMessage{Notice::need, {{std::byte{7}}}}.encode();
    CHECK(to_hex(wire) == "9215c41007000000000000000000000000000000");
    for (std::size_t size = 0; size < wire.size(); ++size)
      CHECK(PrecedenceMessage::decode(ByteView(wire).first(size)).has_error());
  }
}
