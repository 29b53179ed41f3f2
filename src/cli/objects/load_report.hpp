// What `waggle bench objects` counts, and how it prints that.
#pragma once

#include <nlohmann/json.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace waggle::cli {

/// The requests of one method.
struct LoadTally {
  std::vector<float> milliseconds;  ///< of each successful request, until its last byte
  std::uint64_t bytes = 0;          ///< of those requests
  std::uint64_t errors = 0;
  std::string first_error;

  void add(const LoadTally& other);
};

/// Counts, rates (MB are 10^6 bytes) and nearest-rank percentiles, which are null without requests.
[[nodiscard]] nlohmann::ordered_json load_figures(LoadTally tally, double seconds);

/// For people. @param report  has the results of load_figures as "get" and "put"
[[nodiscard]] std::string load_table(const nlohmann::ordered_json& report);

}  // namespace waggle::cli
