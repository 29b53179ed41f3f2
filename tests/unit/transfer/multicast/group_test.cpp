// Who may send to the multicast group, how fast, and what is kept of frames that come early.
#include "transfer/multicast/early_frames.hpp"
#include "transfer/multicast/link_pace.hpp"
#include "transfer/multicast/multicast_group.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint start = TimePoint{} + 100s;

struct GroupRig {
  GroupRig() { sessions.add(start, group_session, NodeId{}); }
  void send(TimePoint now) { group.send(now, {.session = group_session, .length = cell_bytes}); }

  SessionTable sessions;
  OutputQueue out{sessions, true};
  MulticastGroup group{out};
};

}  // namespace

TEST_SUITE("transfer/group") {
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
        next = pace.sent(now, datagram);
      }
      if (now == start + 2s) counted = sent;
    }
    const double share = (sent - counted) / 3 / link;
    CHECK(share > 0.94);
    CHECK(share < 0.985);
  }

  TEST_CASE("nothing waits on a link with room") {
    LinkPace pace;
    for (TimePoint now = start; now < start + 2s; now += 1ms) CHECK(pace.sent(now, 16'000) == now);
  }

  TEST_CASE_FIXTURE(GroupRig, "a node that takes pieces on a session stays off the group") {
    CHECK(group.may_send(start));
    group.piece_arrived(start);
    CHECK(!group.may_send(start + 1s));
    CHECK(group.may_send(start + 3s));
  }

  TEST_CASE("a sender that hears another one rests, unless it had finished") {
    for (const Duration between : {100ms, 1000ms}) {
      GroupRig rig;
      rig.send(start);
      rig.group.heard(start + between, NodeId{});
      CHECK(!rig.group.may_send(start + between));
      CHECK(rig.group.may_send(start + 5s) == (between == 1s));
    }
  }

  TEST_CASE_FIXTURE(GroupRig, "rests double while their cause lasts, up to five minutes") {
    TimePoint now = start + 1h;
    for (const Duration rest : {15s, 30s, 60s, 120s, 240s, 300s, 300s}) {
      send(now);
      group.rest(now);
      now += rest;
      CHECK(!group.may_send(now - 1ms));
      CHECK(group.may_send(now));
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
}
