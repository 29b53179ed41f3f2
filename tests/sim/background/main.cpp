// sim_background [NODES [SEED]]: prints one JSON line for each state of a cluster with all
// background protocols. The exit status is 1 if a row exceeds its goal.
#include "base/text.hpp"
#include "sim/background/background_world.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <span>

namespace {

using namespace waggle;
using namespace waggle::sim;
using namespace std::chrono_literals;

constexpr double idle_bytes_max = 2000;
constexpr double reading_bytes_max = 10'000;

class Report {
 public:
  explicit Report(std::size_t node_count) : node_count_(node_count) {}

  void print(std::string_view name, const std::string& fields) const {
    fmt::print(R"({{"name":"{}","nodes":{},{}}})", name, node_count_, fields);
    fmt::print("\n");
    static_cast<void>(std::fflush(stdout));
  }

  /// @param goal  [bytes/s]; 0: none
  void print(std::string_view name, const TrafficRates& rates, double goal = 0) {
    std::vector<std::string> protocols;
    for (const auto& [bytes, packets] : rates.protocols) {
      protocols.push_back(fmt::format(R"("{}":{{"bytes":{:.0f},"packets":{:.2f}}})",
                                      node::BackgroundTraffic::names.at(protocols.size()), bytes,
                                      packets));
    }
    print(name,
          fmt::format(R"("bytes":{:.0f},"bytes_max":{:.0f},"goal":{},"cached_share":{:.4f},{})",
                      rates.wire_bytes, rates.wire_bytes_max, goal, rates.cached_share,
                      fmt::join(protocols, ",")));
    has_missed_ = has_missed_ || (goal > 0 && rates.wire_bytes_max > goal);
  }

  [[nodiscard]] bool has_missed() const { return has_missed_; }

 private:
  std::size_t node_count_;
  bool has_missed_ = false;
};

std::string seconds_text(std::optional<Duration> time) {
  return time ? fmt::format("{:.4f}", to_seconds(*time)) : "null";
}

int play(std::size_t node_count, std::uint64_t seed) {
  BackgroundWorld world(node_count, seed);
  Report report(node_count);
  report.print("start", fmt::format(R"("link_tests_at_once":{})", world.testers_max()));
  report.print("idle", world.measure({}, 60s, 60s), idle_bytes_max);
  const auto first_read = world.time_read(0);
  const Duration first_write = world.time_write(1);
  report.print("after_pause",
               fmt::format(R"("read_seconds":{},"write_seconds":{},"next_write_seconds":{})",
                           seconds_text(first_read), seconds_text(first_write),
                           seconds_text(world.time_write(1))));
  report.print("reading", world.measure({.reads = true}, 45s, 30s), reading_bytes_max);
  const auto frozen = static_cast<NodeIndex>(node_count - 1);
  world.simulator().faults().pause(frozen, 100s);
  report.print("reading_beside_frozen", world.measure({.reads = true}, 0s, 40s));
  world.simulator().faults().pause(frozen - 1, 60s);
  report.print("first_write_beside_frozen",
               fmt::format(R"("write_seconds":{})", seconds_text(world.time_write(2))));
  world.measure({}, 0s, 90s);
  report.print("idle_with_churn", world.measure({.churns = true}, 30s, 60s));
  report.print("reading_with_churn", world.measure({.reads = true, .churns = true}, 30s, 60s));
  return report.has_missed() ? 1 : 0;
}

}  // namespace

int main(int argc, char** argv) {
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  unsigned long long nodes = 1000;
  unsigned long long seed = 1;
  if (argc > 3 || (argc > 1 && !mirror::parse_decimal(arguments[1], nodes)) ||
      (argc > 2 && !mirror::parse_decimal(arguments[2], seed)) || nodes < 4 ||
      nodes > limits::members_max) {
    fmt::print(stderr, "usage: sim_background [NODES [SEED]]; NODES: 4 to {}, by default 1000\n",
               limits::members_max);
    return 2;
  }
  return play(nodes, seed);
}
