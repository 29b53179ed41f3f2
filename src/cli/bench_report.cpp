// Percentiles over speeds, fastest first.
#include "cli/bench_report.hpp"

#include "cli/table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>

namespace waggle::cli {
namespace {

constexpr std::array<unsigned, 5> percents = {50, 75, 90, 95, 100};
constexpr double megabyte = 1e6;

}  // namespace

double speed_at(const BenchSide& side, unsigned percent) {
  std::vector<double> speeds;
  for (const auto& read : side.reads) {
    if (!read.failed && read.seconds > 0)
      speeds.push_back(static_cast<double>(read.bytes) / megabyte / read.seconds);
  }
  if (speeds.empty()) return 0;
  std::sort(speeds.begin(), speeds.end(), std::greater<>());
  const std::size_t rank = (speeds.size() * percent + 99) / 100;  // nearest rank, from 1
  return speeds[std::max<std::size_t>(rank, 1) - 1];
}

double error_rate(const BenchSide& side) {
  if (side.reads.empty()) return 0;
  const auto failed = std::count_if(side.reads.begin(), side.reads.end(),
                                    [](const BenchRead& read) { return read.failed; });
  return static_cast<double>(failed) / static_cast<double>(side.reads.size());
}

std::vector<nlohmann::ordered_json> report_lines(const std::vector<BenchSide>& sides,
                                                 const nlohmann::ordered_json& base) {
  std::vector<nlohmann::ordered_json> lines;
  nlohmann::ordered_json errors = base;
  for (const auto& side : sides) {
    nlohmann::ordered_json speeds = base;
    for (const unsigned percent : percents)
      speeds[fmt::format("{}.p{}", side.mode, percent)] = speed_at(side, percent);
    speeds[side.mode + ".seconds"] = side.seconds;
    speeds["message"] = "speeds (MB/s)";
    lines.push_back(std::move(speeds));
    errors[side.mode + ".error_rate"] = error_rate(side);
  }
  errors["message"] = "error rates";
  lines.push_back(std::move(errors));
  return lines;
}

std::string report_table(const std::vector<BenchSide>& sides) {
  std::vector<std::vector<std::string>> rows = {
      {"MB/s", "p50", "p75", "p90", "p95", "p100", "seconds", "errors"}};
  for (const auto& side : sides) {
    std::vector<std::string> row = {side.mode};
    for (const unsigned percent : percents) {
      // A manifest of a few hundred bytes comes at a small fraction of 1 MB/s.
      const double speed = speed_at(side, percent);
      row.push_back(speed > 0 && speed < 1 ? fmt::format("{:.2g}", speed)
                                           : fmt::format("{:.1f}", speed));
    }
    row.push_back(fmt::format("{:.2f}", side.seconds));
    row.push_back(fmt::format("{:.1f} %", 100 * error_rate(side)));
    rows.push_back(std::move(row));
  }
  return format_table(rows);
}

}  // namespace waggle::cli
