// When a session is dialled again, and to which addresses.
#include "transfer/io/session_path.hpp"

#include <doctest/doctest.h>

#include <optional>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

using RedialCause = Redial::Cause;

Endpoint on_network(std::uint8_t network) { return Endpoint::v4(10, network, 0, 2, 7947); }

/// A session with a peer that prefers network 1 to network 2.
struct PathBench {
  TimePoint now{};
  std::vector<Endpoint> addresses{on_network(1), on_network(2)};
  std::vector<ConnectionReading> readings{{.id = ConnectionId{1}}};
  bool loses_packets = true;
  SessionPath path;
  Redial redial;  ///< the last one

  explicit PathBench(std::uint8_t network = 1, bool outgoing = true)
      : path(now, on_network(network), outgoing, {}) {}

  /// How long it takes until a dial is due; `limit` if none is.
  Duration until_redial(Duration limit = 1h, std::uint64_t acked_per_step = 0) {
    for (const TimePoint began = now; now - began < limit; now += 50ms) {
      readings.back().acked_bytes += acked_per_step;
      readings.back().retransmissions += loses_packets ? 1 : 0;
      path.observe(now, readings);
      if (const auto due = path.plan(now, addresses)) {
        redial = *due;
        return now - began;
      }
    }
    return limit;
  }
  void stall(unsigned timeouts, Duration quiet_for) {
    readings.back().pending_bytes = 50'000;
    readings.back().timeouts = timeouts;
    readings.back().quiet_for = quiet_for;
  }
  void replace(std::uint8_t network) {
    SessionPath next(now, on_network(network), true, {});
    next.take_over(path, redial);
    path = next;
    readings = {{.id = ConnectionId{1}, .segment_bytes = redial.plan.segment_bytes}};
  }
};

}  // namespace

TEST_SUITE("transfer/session_path") {
  TEST_CASE("a quiet path fails over, but not if its address answers or the session recovers") {
    PathBench bench;
    bench.stall(1, 400ms);
    CHECK(bench.until_redial() == 0ms);
    CHECK(bench.redial.cause == RedialCause::failover);
    CHECK(bench.redial.plan.segment_bytes == 0);
    CHECK(bench.path.wants(bench.redial, on_network(2)));
    CHECK_FALSE(bench.path.wants(bench.redial, on_network(1)));
    CHECK_FALSE(bench.path.handle_failure(bench.now, bench.redial, false));
    CHECK(bench.until_redial(5s) == 5s);
    bench.stall(0, 0ms);
    CHECK(bench.until_redial(1s) == 1s);
    CHECK_FALSE(bench.path.wants(bench.redial, on_network(2)));
  }

  TEST_CASE("a lossy link that makes progress, and a peer that does not read, are not silent") {
    PathBench bench;
    bench.stall(3, 100ms);
    CHECK(bench.until_redial(30s, 1) == 30s);
    bench.stall(0, 10s);
    CHECK(bench.until_redial(30s) == 30s);
  }

  TEST_CASE("one silent connection of two has the session replaced, or ended if no dial succeeds") {
    PathBench bench;
    bench.readings.push_back({.id = ConnectionId{2}});
    bench.stall(2, 1s);
    CHECK(bench.until_redial() == 1250ms);
    CHECK(bench.redial.cause == RedialCause::silence);
    CHECK(bench.path.wants(bench.redial, on_network(1)));
    CHECK(bench.path.handle_failure(bench.now, bench.redial, false));
  }

  TEST_CASE("full segments are tried later after each silence") {
    PathBench bench;
    for (const Duration hold : {30s, 120s, 480s}) {
      bench.stall(2, 0ms);
      bench.until_redial();
      CHECK(bench.redial.plan.segment_bytes == 1000);
      bench.replace(1);
      CHECK(bench.until_redial() == hold);
      CHECK(bench.redial.plan.segment_bytes == 0);
      bench.replace(1);
    }
  }

  TEST_CASE(
      "small segments that only trickle end the session, unless they have proven themselves") {
    PathBench bench(1, false);
    bench.readings.back().segment_bytes = 988;
    CHECK(bench.until_redial(10s) == 10s);
    bench.stall(0, 0ms);
    PathBench asking = bench;  // a steady stream of small messages
    asking.readings.back().pending_bytes = 100;
    CHECK(asking.until_redial(10s, 100) == 10s);
    PathBench slow = bench;
    slow.loses_packets = false;
    CHECK(slow.until_redial(10s, 100) == 10s);
    PathBench proven = bench;
    CHECK(proven.until_redial(1s, 100'000) == 1s);
    CHECK(proven.until_redial(10s, 1000) == 10s);
    CHECK(bench.until_redial(10s, 1000) == 300ms);
    CHECK(bench.redial.plan.addresses.empty());
    CHECK(bench.path.has_failed_trial());
    CHECK(bench.path.handle_failure(bench.now, bench.redial, false));
  }

  TEST_CASE("a quarantine ends by itself") {
    PathQuarantine quarantine;
    quarantine.add(TimePoint(), NodeId(), 15s);
    CHECK(quarantine.contains(TimePoint(14s), NodeId()));
    CHECK_FALSE(quarantine.contains(TimePoint(15s), NodeId()));
  }

  TEST_CASE("the dialler returns to the preferred address, and later each time that fails again") {
    CHECK(PathBench(2, false).until_redial(1min) == 1min);
    PathBench bench(2);
    for (const Duration hold : {3s, 6s, 12s}) {
      CHECK(bench.until_redial() == hold);
      CHECK(bench.redial.plan.addresses == std::vector{on_network(1)});
      bench.replace(1);
      bench.stall(1, 400ms);
      bench.until_redial();
      bench.replace(2);
    }
  }

  TEST_CASE("a session whose local address is gone is dialled again at once") {
    PathBench bench(1, false);
    bench.path.strand();
    CHECK(bench.until_redial() == 0ms);
    CHECK(bench.path.wants(bench.redial, on_network(1)));
  }

  TEST_CASE("a later address is a fallback only if this node has the family of an earlier one") {
    const Endpoint six = *Endpoint::parse("[fd09::2]:7947");
    const std::vector addresses{six, on_network(1)};
    CHECK(path_in_use(on_network(1), addresses, addresses).is_fallback);
    CHECK_FALSE(path_in_use(on_network(1), addresses, std::vector{on_network(3)}).is_fallback);
    CHECK_FALSE(path_in_use(six, addresses, addresses).is_fallback);
    CHECK_FALSE(path_in_use(on_network(3), addresses, addresses).advertised);
  }

  TEST_CASE("a peer on loopback is shown at its own address, although it connects from another") {
    const std::vector addresses{Endpoint::v4(127, 0, 0, 22, 7947)};
    CHECK(path_in_use(Endpoint::v4(127, 0, 0, 1, 40000), addresses, addresses).advertised ==
          addresses.front());
  }
}
