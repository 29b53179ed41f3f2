// ConnectionCounts against networks whose limits are known.
#include "transfer/io/connection_counts.hpp"

#include "base/prng.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

/// A node whose sessions send what the link and the limit of each connection allow.
struct SendingNode {
  double link_rate = 0;
  double connection_rate = 0;
  std::size_t sessions = 1;
  std::size_t connections_max = 8;
  bool can_dial = true;
  bool is_busy = true;
  TimePoint now{};
  ConnectionCounts counts{ConnectionTuning{}};

  [[nodiscard]] std::size_t wanted(std::size_t session = 0) const {
    return counts.wanted(SessionId{session});
  }
  /// Returns the share of the time in which the first session wanted more than one connection.
  double run(Duration time) {
    constexpr Duration step = 50ms;
    Duration with_more{};
    for (const TimePoint end = now + time; now < end;) {
      now += step;
      std::vector<std::size_t> open;
      double carrying = 0;
      for (std::size_t i = 0; i < sessions; ++i)
        carrying +=
            static_cast<double>(payload_connections(open.emplace_back(can_dial ? wanted(i) : 1)));
      const double each = std::min(connection_rate, link_rate / carrying) * to_seconds(step);
      for (std::size_t i = 0; i < sessions; ++i) {
        counts.add(now, SessionId{i},
                   {.bytes = payload_connections(open[i]) * static_cast<std::uint64_t>(each),
                    .busy = is_busy ? step : step / 2,
                    .connections = open[i],
                    .connections_max = connections_max});
      }
      counts.update(now, step);
      if (wanted() > 1) with_more += step;
    }
    return to_seconds(with_more) / to_seconds(time);
  }
};

}  // namespace

TEST_SUITE("transfer/connection_counts") {
  TEST_CASE("where each connection is limited, a session soon has all that it may have") {
    SendingNode node{.link_rate = 1e9, .connection_rate = 10e6};
    node.run(1s);
    CHECK(node.wanted() == 8);
    SendingNode bounded{.link_rate = 1e9, .connection_rate = 10e6, .connections_max = 3};
    bounded.run(1s);
    CHECK(bounded.wanted() == 3);
  }

  TEST_CASE("connections are added only until the link is full") {
    SendingNode node{.link_rate = 40e6, .connection_rate = 10e6};
    node.run(20s);
    CHECK(node.wanted() == 4);
  }

  TEST_CASE("on a full link, sessions keep one connection and try for more ever more rarely") {
    SendingNode node{.link_rate = 100e6, .connection_rate = 1e9, .sessions = 3};
    node.run(10s);
    CHECK(node.run(120s) < 0.01);
  }

  TEST_CASE("a link whose rate varies from round to round does not look like a gain") {
    SendingNode node{.connection_rate = 1e9, .sessions = 3};
    Prng prng(1);
    double with_more = 0;
    constexpr int rounds = 600;
    for (int round = 0; round < rounds; ++round) {
      node.link_rate = 6e6 + 1e6 * static_cast<double>(prng.below(8));
      with_more += node.run(100ms);
    }
    CHECK(with_more / rounds < 0.1);
  }

  TEST_CASE("connections that are no longer needed end while the session goes on") {
    SendingNode node{.link_rate = 1e9, .connection_rate = 10e6};
    node.run(2s);
    node.link_rate = 9e6;
    node.run(15s);
    CHECK(node.wanted() == 1);
  }

  TEST_CASE("a session that is slow, or often has nothing to send, never tries") {
    SendingNode slow{.link_rate = 1e9, .connection_rate = 0.5e6};
    CHECK(slow.run(20s) == 0);
    SendingNode waiting{.link_rate = 1e9, .connection_rate = 10e6, .is_busy = false};
    CHECK(waiting.run(20s) == 0);
  }

  TEST_CASE("connections that cannot be dialled are given up, and tried again later") {
    SendingNode node{.link_rate = 1e9, .connection_rate = 10e6, .can_dial = false};
    node.run(15s);
    CHECK(node.wanted() == 1);
    node.can_dial = true;
    node.run(40s);
    CHECK(node.wanted() == 8);
  }

  TEST_CASE("a session is idle after five seconds without payload") {
    SendingNode node{.link_rate = 1e9, .connection_rate = 10e6};
    node.run(2s);
    node.link_rate = 0;
    node.run(4s);
    CHECK_FALSE(node.counts.is_idle(node.now, SessionId{0}));
    node.run(2s);
    CHECK(node.counts.is_idle(node.now, SessionId{0}));
  }
}
