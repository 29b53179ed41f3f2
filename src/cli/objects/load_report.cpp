// The table is made from the JSON, so that both say the same.
#include "cli/objects/load_report.hpp"

#include "base/files/json_text.hpp"
#include "cli/table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

namespace waggle::cli {
namespace {

constexpr std::array<std::pair<const char*, std::size_t>, 5> latency_permilles = {
    {{"p50", 500}, {"p90", 900}, {"p99", 990}, {"p99.9", 999}, {"max", 1000}}};

double to_three_decimals(double value) { return std::round(value * 1000) / 1000; }

}  // namespace

void LoadTally::add(const LoadTally& other) {
  milliseconds.insert(milliseconds.end(), other.milliseconds.begin(), other.milliseconds.end());
  bytes += other.bytes;
  errors += other.errors;
  if (first_error.empty()) first_error = other.first_error;
}

nlohmann::ordered_json load_figures(LoadTally tally, double seconds) {
  std::ranges::sort(tally.milliseconds);
  const std::size_t count = tally.milliseconds.size();
  nlohmann::ordered_json latency;
  for (const auto& [name, permille] : latency_permilles) {
    const std::size_t rank = ((count * permille) + 999) / 1000;
    latency[name] = nullptr;
    if (count > 0) latency[name] = to_three_decimals(tally.milliseconds[rank - 1]);
  }
  const auto rate = [&](double amount) {
    return seconds > 0 ? to_three_decimals(amount / seconds) : 0;
  };
  return {{"operations", count},
          {"errors", tally.errors},
          {"bytes", tally.bytes},
          {"operations_per_second", rate(static_cast<double>(count))},
          {"mb_per_second", rate(static_cast<double>(tally.bytes) / 1e6)},
          {"latency_ms", latency},
          {"first_error", tally.first_error}};
}

std::string load_table(const nlohmann::ordered_json& report) {
  std::vector<std::vector<std::string>> rows{{"", "OPERATIONS", "PER SECOND", "MB/S", "ERRORS",
                                              "P50 MS", "P90 MS", "P99 MS", "P99.9 MS", "MAX MS"}};
  for (const auto& [member, method] : {std::pair("get", "GET"), std::pair("put", "PUT")}) {
    const auto& figures = report.at(member);
    if (figures.at("operations") == 0 && figures.at("errors") == 0) continue;
    rows.push_back({method, dump_json(figures.at("operations")),
                    fmt::format("{:.1f}", figures.value("operations_per_second", 0.0)),
                    fmt::format("{:.1f}", figures.value("mb_per_second", 0.0)),
                    dump_json(figures.at("errors"))});
    for (const auto& latency : figures.at("latency_ms"))
      rows.back().push_back(latency.is_null() ? "-" : fmt::format("{:.2f}", latency.get<double>()));
  }
  return format_table(rows);
}

}  // namespace waggle::cli
