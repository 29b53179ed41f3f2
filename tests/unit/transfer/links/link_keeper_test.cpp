// Statuses, link tests and the verdict on a node's own link.
#include "transfer/links/link_keeper.hpp"

#include "base/msg.hpp"
#include "unit/identity_of.hpp"
#include "unit/transfer/fixed_view.hpp"

#include <doctest/doctest.h>
#include <deque>

namespace waggle::transfer::link_keeper_test {
namespace {

using namespace std::chrono_literals;
using testing::FixedView;
using waggle::testing::identity_of;

/// A node whose three partners echo its frames over one link.
struct EchoRig {
  EchoRig() {
    view.members = {self.node_id()};
    for (std::uint64_t i = 1; i <= 3; ++i) {
      view.members.push_back(identity_of(10 + i).node_id());
      sessions.add(now, SessionId{i}, view.members.back(), true);
    }
    keeper.wake(now);
  }

  void hear(std::size_t partner, std::uint64_t stated) {
    keeper.heard(now, view.members[partner], {stated});
  }

  void run_for(Duration time, const NodeActivity& activity = {}) {
    for (const TimePoint end = now + time; now < end;) {
      if (keeper.deadline().value_or(end) <= now) keeper.update(now, activity);
      while (const auto output = out.poll()) {
        if (const auto* frame = std::get_if<SendBlock>(&*output)) frames.push_back(*frame);
      }
      now += frames.empty() ? 1ms : from_seconds(frames.front().length / rate);
      if (!frames.empty()) echo();
    }
  }

  void echo() {
    const SendBlock frame = frames.front();
    PacketCounts& counts = packets[frame.session];
    counts.sent += frame.length / 1448;
    const bool is_lossy = to_value(frame.session) <= lossy_partners || frames.size() > queue_frames;
    if (is_lossy) counts.resent = counts.sent / 50;
    frames.pop_front();
    echoed += frame.length;
    keeper.test().packets_counted(frame.session, counts);
    keeper.received(now, frame.length);
    keeper.test().handle(now, frame.session, {link_test_tag, ChunkIndex{1}, 0, frame.length});
  }

  TimePoint now = TimePoint() + 1h;
  double rate = 5e6;
  std::uint64_t lossy_partners = 0, queue_frames = 100, echoed = 0;
  std::deque<SendBlock> frames;
  std::map<SessionId, PacketCounts> packets;
  const ExchangeConfig config{.sends_status = true};
  const Identity self = identity_of(1);
  FixedView view;
  LocalNode node{config, self, view};
  SessionTable sessions;
  OutputQueue out{sessions, true};
  StatusBoard board{node, out};
  LinkKeeper keeper{node, board, out};
};

TEST_SUITE("transfer/link_keeper") {
  TEST_CASE("a status has the seven fields that release 0.5.0 reads, and that release's are read") {
    const NodeStatus status{100, true};
    const Bytes bytes = status.encode();
    CHECK(std::ranges::equal(bytes, as_bytes("\x97\x17\x64\xc3\xc2\xc0\xc0\x90")));
    for (std::size_t size = 0; size < bytes.size(); ++size)
      CHECK(!NodeStatus::decode(ByteView(bytes).first(size)));
    MsgWriter old;
    old.array(7).uint(23).uint(100).boolean(true).boolean(true);
    old.array(2).uint(5).uint(7).array(2).uint(UINT32_MAX).uint(UINT64_MAX).array(32);
    for (int segment = 0; segment < 32; ++segment) old.uint(UINT64_MAX);
    CHECK(NodeStatus::decode(old.take()).value() == status);
  }

  TEST_CASE("a node measures its link once, with a bounded number of bytes") {
    for (const double rate : {5e5, 5e6, 125e6, 3e9}) {
      CAPTURE(rate);
      EchoRig rig;
      rig.rate = rate;
      rig.run_for(3s);
      CHECK(static_cast<double>(rig.board.own().rate) == doctest::Approx(rate).epsilon(0.05));
      CHECK(static_cast<double>(rig.echoed) <=
            std::clamp<double>(rate / 3, limits::MiB, 140 * limits::MiB));
      CHECK(!rig.keeper.deadline());
    }
  }

  TEST_CASE("the test waits while only ranges are read, and during a multicast") {
    for (const NodeActivity activity :
         {NodeActivity{.reads_ranges = true},
          NodeActivity{.reads_whole = true, .is_multicasting = true}}) {
      EchoRig rig;
      rig.run_for(3s, activity);
      CHECK(rig.echoed == 0);
      rig.run_for(3s);
      CHECK(rig.board.own().rate > 0);
    }
  }

  TEST_CASE("a node is slow only if a second test, with the faster node, agrees") {
    for (const double second : {12e6, 5e6, 1e6}) {
      CAPTURE(second);
      EchoRig rig;
      rig.run_for(3s);
      rig.rate = second;
      rig.hear(1, 12'000'000);
      rig.run_for(10s);
      CHECK(rig.board.own().is_slow == (second == 5e6));
      CHECK(rig.keeper.deadline().has_value() == rig.board.own().is_slow);
    }
  }

  TEST_CASE("an idle node that was wrongly found slow recovers") {
    for (const Duration busy : {3s, 15s, 60s}) {
      EchoRig rig;
      rig.hear(1, 12'000'000);
      rig.run_for(busy);
      REQUIRE(rig.board.own().is_slow);
      rig.rate = 12e6;
      rig.run_for(std::min<Duration>(80 * busy, 5min));
      CHECK(!rig.board.own().is_slow);
      CHECK(!rig.keeper.deadline());
    }
  }

  TEST_CASE("a node that is slow tests only five more times while it is idle") {
    EchoRig rig;
    rig.hear(1, 12'000'000);
    rig.run_for(2s);
    const std::uint64_t two_tests = rig.echoed;
    rig.run_for(3h);
    CHECK(rig.board.own().is_slow);
    CHECK(!rig.keeper.deadline());
    CHECK(rig.echoed <= 4 * two_tests);
  }

  TEST_CASE("the first test waits for the members with lower ids, unless a download has begun") {
    for (const bool is_downloading : {false, true}) {
      EchoRig rig;
      for (std::uint8_t i = 1; i <= 4; ++i)
        rig.view.members.push_back({{std::byte{0}, std::byte{i}}});
      rig.run_for(1500ms, {.reads_whole = is_downloading});
      CHECK((rig.echoed > 0) == is_downloading);
      rig.run_for(10s);
      CHECK(rig.echoed > 0);
    }
  }

  TEST_CASE("a slow node tests again after a download, and recovers") {
    EchoRig rig;
    rig.hear(1, 12'000'000);
    rig.run_for(40s, {.reads_whole = true});
    REQUIRE(rig.board.own().is_slow);
    rig.rate = 12e6;
    rig.run_for(3s);
    CHECK(!rig.board.own().is_slow);
  }

  TEST_CASE("a lossy link is slow; a lossy partner or a short queue does not make it so") {
    for (const std::uint64_t lossy : {0U, 1U, 3U}) {
      CAPTURE(lossy);
      EchoRig rig;
      rig.lossy_partners = lossy;
      rig.queue_frames = 6;
      rig.hear(1, 5'000'000);
      rig.run_for(3s);
      CHECK(rig.board.own().is_slow == (lossy == 3));
    }
  }

  TEST_CASE("a rate limit makes a node slow until it is lifted") {
    EchoRig rig;
    rig.hear(1, 5'000'000);
    for (const bool is_limited : {true, false}) {
      rig.keeper.set_limit(is_limited ? 1'000'000 : UINT64_MAX);
      rig.run_for(3s);
      CHECK(rig.board.own().is_slow == is_limited);
      rig.keeper.uplink_collapsed(rig.now, 100'000);
    }
  }
}

}  // namespace
}  // namespace waggle::transfer::link_keeper_test
