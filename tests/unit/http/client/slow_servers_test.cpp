// SlowServers: when a request is raced, and when a slow body is accepted.
#include "http/client/slow_servers.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;
using namespace std::chrono_literals;

TEST_SUITE("http/slow_servers") {
  TEST_CASE("a server that has answered late is not raced before its time, for a while") {
    SlowServers servers;
    const TimePoint now(1h);
    servers.note_late_answer(now, "a", 20s);
    CHECK(servers.race_after(now, "a", 10s) > 20s);
    CHECK(servers.race_after(now, "b", 10s) == 10s);
    CHECK(servers.race_after(now + SlowServers::remembered_for, "a", 10s) == 10s);
  }

  TEST_CASE("one trickling body is a bad connection, and the next one a slow server") {
    SlowServers servers;
    const TimePoint now(1h);
    CHECK_FALSE(servers.note_trickle(now, "a"));
    CHECK_FALSE(servers.note_trickle(now + 3s, "b"));
    CHECK(servers.note_trickle(now + 3s, "a"));
    CHECK_FALSE(servers.note_trickle(now + 10min, "a"));
  }
}
