// peerd's names and its order: p100 is the slowest read.
#include "cli/bench_report.hpp"

#include <doctest/doctest.h>

using namespace waggle::cli;

TEST_SUITE("cli/bench_report") {
  TEST_CASE("speeds fall with the percentile, failed reads count as errors only") {
    BenchSide side{"p2p", {}, 3};
    for (int i = 1; i <= 20; ++i)
      side.reads.push_back({1.0, static_cast<std::uint64_t>(i) * 1'000'000, false});
    CHECK(speed_at(side, 50) == doctest::Approx(11));
    CHECK(speed_at(side, 75) == doctest::Approx(6));
    CHECK(speed_at(side, 95) == doctest::Approx(2));
    CHECK(speed_at(side, 100) == doctest::Approx(1));
    CHECK(error_rate(side) == 0);
    for (int i = 0; i < 5; ++i) side.reads.push_back({0, 0, true});
    CHECK(speed_at(side, 100) == doctest::Approx(1));
    CHECK(error_rate(side) == doctest::Approx(0.2));
    CHECK(speed_at({}, 50) == 0);
  }

  TEST_CASE("the table shows the speed of a small read, and not 0.0") {
    const BenchSide side{"p2p", {{0.01, 420, false}}, 1};
    CHECK(report_table({side}).find(" 0.042 ") != std::string::npos);
  }

  TEST_CASE("a line of speeds per side and one of error rates, with peerd's names") {
    const BenchSide upstream{"upstream", {{1, 2'000'000, false}}, 1};
    const BenchSide p2p{"p2p", {{1, 4'000'000, false}, {0, 0, true}}, 1};
    const auto lines = report_lines({upstream, p2p}, {{"node", "n1"}, {"version", "1"}});
    REQUIRE(lines.size() == 3);
    for (const auto& line : lines) CHECK(line["node"] == "n1");
    for (const char* name :
         {"upstream.p50", "upstream.p75", "upstream.p90", "upstream.p95", "upstream.p100"})
      CHECK(lines[0][name] == 2.0);
    CHECK(lines[1]["p2p.p50"] == 4.0);
    CHECK(lines[1]["message"] == "speeds (MB/s)");
    CHECK(lines[2]["p2p.error_rate"] == 0.5);
    CHECK(lines[2]["upstream.error_rate"] == 0.0);
  }
}
