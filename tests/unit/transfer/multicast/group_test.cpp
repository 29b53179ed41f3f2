// Who hears the multicast group, what is sent there again, how fast, and who may send.
#include "transfer/exchange.hpp"
#include "transfer/multicast/early_frames.hpp"
#include "transfer/multicast/group_cast.hpp"
#include "transfer/multicast/group_floor.hpp"
#include "transfer/multicast/group_listeners.hpp"
#include "transfer/multicast/group_trial.hpp"
#include "transfer/multicast/link_pace.hpp"

#include <doctest/doctest.h>

#include <array>
#include <set>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint start = TimePoint{} + 100s;

NodeId node(unsigned value) {
  NodeId id;
  id.bytes.fill(static_cast<std::byte>(value));
  return id;
}

/// What `self` sees of a blob that comes by the group, fetched by another one.
struct Flow {
  static constexpr std::uint64_t rate = 2'000'000;  // bytes per second

  Flow() { go_on(3s); }
  void go_on(Duration time) {
    for (const TimePoint end = now + time; now < end; now += 50ms) {
      total += rate / 20;
      trial.fetches(now, fetcher);
      trial.measure(now, total);
    }
  }
  /// Whether the one that is next tries in vain.
  bool try_with(std::uint64_t own_rate, std::uint64_t rate_meanwhile) {
    trial.begin(now, self, total);
    REQUIRE(trial.is_on());
    CHECK_FALSE(trial.is_due(now + 100ms));
    now += 200ms;
    CHECK(trial.is_due(now));
    total += rate_meanwhile / 5;
    return trial.end(now, self, total, own_rate / 5);
  }

  NodeId fetcher = node(1), self = node(2);
  TimePoint now = start;
  std::uint64_t total = 0;
  GroupTrial trial;
};

}  // namespace

TEST_SUITE("transfer/group") {
  TEST_CASE("who says nothing while things are sent is deaf after two seconds, until it speaks") {
    GroupListeners listeners;
    TimePoint now = start;
    const auto send_for = [&](Duration time) {
      for (const TimePoint end = now + time; now < end; now += 100ms) {
        listeners.sent(now);
        (void)listeners.is_deaf(now, node(1));
        (void)listeners.is_deaf(now, node(2));
      }
    };
    send_for(1s);
    listeners.heard(now, node(1));
    CHECK_FALSE(listeners.is_deaf(now, node(2)));
    send_for(2s);
    CHECK(listeners.is_deaf(now, node(2)));
    CHECK_FALSE(listeners.is_deaf(now, node(1)));
    listeners.heard(now, node(2));
    CHECK_FALSE(listeners.is_deaf(now, node(2)));
  }

  TEST_CASE("when not one node has said that it hears, a second is enough") {
    GroupListeners listeners;
    const auto send = [&](TimePoint from, TimePoint until) {
      for (TimePoint now = from; now <= until; now += 100ms) listeners.sent(now);
    };
    CHECK_FALSE(listeners.is_deaf(start, node(1)));
    send(start, start + 900ms);
    CHECK_FALSE(listeners.is_deaf(start + 900ms, node(1)));
    CHECK_FALSE(listeners.has_any());
    send(start + 1s, start + 1100ms);
    CHECK(listeners.is_deaf(start + 1100ms, node(1)));
    listeners.heard(start + 1200ms, node(2));
    CHECK(listeners.has_any());
    CHECK(listeners.is_deaf(start + 1200ms, node(1)));
    CHECK_FALSE(listeners.is_deaf(start + 1200ms, node(3)));
  }

  TEST_CASE("where this node hears another one, others need more than a second to say so") {
    GroupListeners listeners;
    listeners.hears_another();
    CHECK_FALSE(listeners.is_deaf(start, node(1)));
    for (TimePoint now = start; now <= start + 1900ms; now += 100ms) {
      listeners.sent(now);
      CHECK_FALSE(listeners.is_deaf(now, node(1)));
    }
  }

  TEST_CASE("who hears nothing because nothing was sent is not deaf") {
    GroupListeners listeners;
    listeners.sent(start);
    listeners.heard(start, node(1));
    for (TimePoint now = start; now < start + 60s; now += 1s)
      CHECK_FALSE(listeners.is_deaf(now, node(1)));
  }

  TEST_CASE("a frame that many lack leaves once, and all together a small share") {
    GroupCast cast;
    // What left before all wanted the blob may leave again: a mebibyte.
    for (std::uint32_t frame = 0; frame < 64; ++frame)
      CHECK(cast.take(start - 10s, ChunkIndex{0}, frame * 16'384, 16'384));
    for (int i = 0; i < 1000; ++i) cast.sent(start - 5s, 16'384);
    const auto lacks = [&](TimePoint now, std::uint32_t frame) {
      return cast.take(now, ChunkIndex{1}, frame * 16'384, 16'384);
    };
    cast.sent(start, 16'384);
    CHECK(lacks(start, 0));
    for (int i = 0; i < 30; ++i) CHECK_FALSE(lacks(start + 10ms, 0));
    unsigned again = 1;
    for (std::uint32_t frame = 1; frame < 200; ++frame) again += lacks(start + 20ms, frame) ? 1 : 0;
    CHECK(again * 16'384 <= 64 * 1024);
    CHECK_FALSE(cast.rests(start + 20ms));
  }

  TEST_CASE("when others go on lacking more, the blob leaves the group for a while") {
    GroupCast cast;
    TimePoint now = start;
    for (std::uint32_t i = 0; i < 800 && !cast.rests(now); ++i, now += 10ms) {
      cast.sent(now, 16'384);
      (void)cast.take(now, ChunkIndex{i}, 0, 16'384);
    }
    CHECK(cast.rests(now));
    CHECK(now - start >= 3s);
    CHECK(now - start < 5s);
    CHECK_FALSE(cast.rests(now + 31s));
  }

  TEST_CASE("datagrams leave a few per cent of a full link to others") {
    LinkPace pace;
    constexpr double link = 2e6;  // bytes per second
    constexpr std::uint32_t datagram = 16'000;
    constexpr double socket = 80'000;
    double queued = 0, sent = 0, counted = 0;
    TimePoint next = start;
    for (TimePoint now = start; now < start + 5s; now += 1ms) {
      queued = std::max(0.0, queued - link / 1000);
      while (next <= now) {
        if (queued + datagram > socket) {
          pace.blocked(now);
          break;
        }
        queued += datagram;
        sent += datagram;
        next = pace.sent(now, datagram, false);
      }
      if (now == start + 2s) counted = sent;
    }
    const double share = (sent - counted) / 3 / link;
    CHECK(share > 0.94);
    CHECK(share < 0.985);
  }

  TEST_CASE("nothing waits on a link with room") {
    LinkPace pace;
    for (TimePoint now = start; now < start + 2s; now += 1ms)
      CHECK(pace.sent(now, 16'000, false) == now);
  }

  TEST_CASE("when somebody lacks nearly all, the blob leaves the group at once") {
    GroupCast cast;
    TimePoint now = start;
    std::uint32_t frame = 0;
    const auto send = [&](Duration time, bool is_lost) {
      for (const TimePoint end = now + time; now < end && !cast.rests(now); now += 8ms, ++frame) {
        cast.sent(now, 16'384);
        for (std::uint32_t i = 0; is_lost && i < 2; ++i)
          (void)cast.take(now, ChunkIndex{2 * frame + i}, 0, 16'384);
      }
    };
    send(5s, false);
    CHECK_FALSE(cast.rests(now));
    send(5s, true);
    CHECK(cast.rests(now));
    CHECK(now < start + 6500ms);
  }

  TEST_CASE("gently half of what usually leaves does") {
    LinkPace pace;
    TimePoint now = start;
    for (; now < start + 2s; now += 8ms) CHECK(pace.sent(now, 16'000, false) == now);
    std::uint64_t sent = 0;
    for (TimePoint next = now; now < start + 6s; now += 1ms) {
      if (next > now) continue;
      sent += 16'000;
      next = pace.sent(now, 16'000, true);
    }
    CHECK(sent > 3'600'000);  // in 4 s; usually 8 MB
    CHECK(sent < 4'400'000);
    CHECK(pace.sent(now + 1s, 16'000, false) == now + 1s);
  }

  TEST_CASE("room is made for who began late, and after half a minute the group is left") {
    GroupCast cast;
    TimePoint now = start;
    CHECK_FALSE(cast.makes_room(now));
    for (; now < start + 29s; now += 100ms) cast.make_room(now);
    CHECK(cast.makes_room(now));
    CHECK_FALSE(cast.makes_room(now + 1s));
    CHECK_FALSE(cast.rests(now));
    for (; now < start + 31s; now += 100ms) cast.make_room(now);
    CHECK(cast.rests(now));
    CHECK_FALSE(cast.makes_room(now));
    CHECK_FALSE(cast.rests(start + 61s));
  }

  TEST_CASE("who gets fresh chunks on a session sends its own there") {
    GroupFloor floor;
    floor.came_on_session(start);
    CHECK_FALSE(floor.is_open(start + 1s));
    CHECK(floor.is_open(start + 3s));
  }

  TEST_CASE("two that send at one time both leave the group; one after the other they keep it") {
    for (const Duration between : {100ms, 1000ms}) {
      GroupFloor first, second;
      first.sent(start);
      second.heard(start);
      const TimePoint then = start + between;
      CHECK(second.is_open(then));
      second.sent(then);
      first.heard(then);
      for (GroupFloor* floor : {&first, &second}) {
        floor->came_on_session(then);
        CHECK(floor->is_open(then + 5s) == (between == 1s));
        CHECK(floor->is_open(then + 11s));
      }
    }
  }

  TEST_CASE("what came of a blob before this node wanted it is there when it does, once") {
    EarlyFrames early;
    const SwarmTag wanted = SwarmKey{sha256_of(as_bytes("wanted")), "https://r:443"}.tag();
    const SwarmTag other = SwarmKey{sha256_of(as_bytes("other")), "https://r:443"}.tag();
    const Bytes data(limits::cell_bytes);
    const auto keep = [&](const SwarmTag& tag, std::uint32_t chunk) {
      early.keep(start, {tag, ChunkIndex{chunk}, 0, limits::cell_bytes, true}, data);
    };
    for (std::uint32_t chunk = 0; chunk < 3; ++chunk) {
      keep(other, chunk);
      keep(wanted, chunk);
    }
    const auto frames = early.begin(start, wanted);
    REQUIRE(frames.size() == 3);
    for (std::uint32_t chunk = 0; chunk < 3; ++chunk) {
      CHECK(frames[chunk].header.tag == wanted);
      CHECK(frames[chunk].header.chunk == ChunkIndex{chunk});
      CHECK(frames[chunk].data == data);
    }
    keep(wanted, 4);  // of no use the first time, of none later
    CHECK(early.begin(start, wanted).empty());
    for (std::uint32_t chunk = 3; chunk < 300; ++chunk) keep(other, chunk);
    CHECK(early.begin(start, other).size() == 256);  // 4 MiB, the last that came
    const SwarmTag third = SwarmKey{sha256_of(as_bytes("third")), "https://r:443"}.tag();
    keep(third, 0);
    early.expire(start + 10s);
    CHECK(early.begin(start + 10s, third).empty());
  }

  TEST_CASE(
      "a second node that fetches stops when no more comes, and waits before it tries again") {
    Flow flow;
    CHECK(flow.trial.is_next(flow.now, flow.self, {}));
    CHECK(flow.try_with(Flow::rate / 2, Flow::rate / 2));  // the link was full
    CHECK_FALSE(flow.trial.is_on());
    CHECK_FALSE(flow.trial.is_next(flow.now, flow.self, {}));
    flow.go_on(21s);
    CHECK(flow.trial.is_next(flow.now, flow.self, {}));
  }

  TEST_CASE("a second node that fetches stays when it brings half of what the first does") {
    CHECK_FALSE(Flow().try_with(Flow::rate * 6 / 10, Flow::rate));
    CHECK(Flow().try_with(Flow::rate * 4 / 10, Flow::rate));
    // A link that has room for ten times as much.
    CHECK_FALSE(Flow().try_with(Flow::rate * 9, Flow::rate));
  }

  TEST_CASE("who goes on with an extent of its own after another is not tried") {
    Flow flow;
    flow.trial.fetches(flow.now, flow.self);
    flow.trial.begin(flow.now, flow.self, flow.total);
    CHECK_FALSE(flow.trial.is_on());
  }

  TEST_CASE("of all that hear the group one tries at a time, and later another") {
    Flow flow;
    std::vector<NodeId> all;
    for (unsigned i = 1; i <= 12; ++i) all.push_back(node(i));
    std::set<NodeId> tried;
    for (int turn = 0; turn < 6; ++turn, flow.go_on(20s)) {
      std::vector<NodeId> next;
      for (const NodeId& each : all) {
        std::vector<NodeId> others = all;
        std::erase(others, each);
        if (each != flow.fetcher && flow.trial.is_next(flow.now, each, others))
          next.push_back(each);
      }
      REQUIRE(next.size() == 1);
      tried.insert(next.front());
    }
    CHECK(tried.size() >= 3);
  }

  TEST_CASE("who tried in vain and is granted an extent all the same is tried again") {
    Flow flow;
    flow.trial.begin(flow.now, flow.self, flow.total);
    flow.trial.fetches(flow.now, flow.self);
    flow.go_on(200ms);
    REQUIRE(flow.trial.end(flow.now, flow.self, flow.total, 1000));
    flow.trial.begin(flow.now, flow.self, flow.total);
    CHECK(flow.trial.is_on());
  }
}
