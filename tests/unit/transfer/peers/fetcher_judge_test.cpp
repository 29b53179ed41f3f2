// Trials of a fetcher: node 2 fetches, and node 3 is another wanter.
#include "unit/transfer/swarm_rig.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

namespace {

/// The node has been receiving 2 MB/s, and has begun a trial.
struct JudgeRig : SwarmRig {
  JudgeRig() {
    add_wanter(2);
    add_wanter(3);
    receive_for(700ms, 2e6);
    judge.begin(now, total, {node(2), SessionId{2}, SessionId{3}, tag, ChunkIndex{0}});
  }

  void receive_for(Duration time, double rate) {
    for (const TimePoint end = now + time; now < end;) {
      now += 100ms;
      total += static_cast<std::uint64_t>(rate / 10);
      judge.tick(now, total);
    }
  }
  /// Node n answers its requests within 100 ms, in which this node receives at `rate` in all.
  void answer(std::uint64_t n, double rate) {
    receive_for(100ms, rate);
    for (const RequestMessage& request : sent<RequestMessage>(n))
      REQUIRE(judge.take_frame(now, total, SessionId{n},
                               {tag, request.chunk, request.offset, request.length}));
  }
  [[nodiscard]] bool finds_slow() const {
    return judge.latest_slow(now, [](const NodeId&) { return true; }) == node(2);
  }

  FetcherJudge& judge = context.judge;
  std::uint64_t total = 0;
};

}  // namespace

TEST_SUITE("transfer/fetcher_judge") {
  TEST_CASE("a fetcher is slow for ten minutes if only the other wanter can send more") {
    JudgeRig rig;
    rig.answer(3, 5e6);
    rig.answer(2, 2e6);
    rig.now += 9min;
    CHECK(rig.finds_slow());
    rig.now += 1min;
    CHECK_FALSE(rig.finds_slow());
  }

  TEST_CASE("a fetcher behind a scarce origin is not slow, and is not tried again") {
    JudgeRig rig;
    rig.answer(3, 5e6);
    rig.answer(2, 5e6);
    rig.receive_for(5s, 2e6);
    CHECK_FALSE(rig.finds_slow());
    CHECK_FALSE(rig.judge.wants_trial(rig.now, SwarmRig::node(2)));
  }

  TEST_CASE("a fetcher that pauses gets no verdict") {
    JudgeRig rig;
    rig.answer(3, 5e6);
    rig.receive_for(1s, 0);
    rig.receive_for(5s, 2e6);
    CHECK_FALSE(rig.finds_slow());
    CHECK(rig.judge.wants_trial(rig.now, SwarmRig::node(2)));
  }

  TEST_CASE("a node with a full link tries no fetcher until its rate falls") {
    JudgeRig rig;
    rig.answer(3, 2e6);
    CHECK(rig.sent<RequestMessage>(2).empty());
    rig.receive_for(5s, 2e6);
    CHECK_FALSE(rig.judge.wants_trial(rig.now, SwarmRig::node(4)));
    rig.receive_for(1300ms, 1e6);
    CHECK_FALSE(rig.judge.wants_trial(rig.now, SwarmRig::node(4)));
    rig.receive_for(2s, 1e6);
    CHECK(rig.judge.wants_trial(rig.now, SwarmRig::node(4)));
  }
}
