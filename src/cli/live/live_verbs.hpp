// The verbs that keep watching a node: `waggle top` and `waggle events`.
#pragma once

#include "cli/verb.hpp"

#include <cstddef>
#include <optional>

namespace waggle::cli {

inline constexpr double top_interval_seconds_min = 0.1;
inline constexpr double top_interval_seconds_max = 3600;

struct TopOptions {
  double interval_seconds = 1;
  std::size_t count = 0;  ///< samples to print; 0: until the user quits
};

struct EventsOptions {
  bool recent = false;              ///< print the kept events and exit
  std::optional<std::size_t> tail;  ///< at most so many of the kept events
};

/// Both fail if waggled does not answer at first, and wait for it if it stops later.
[[nodiscard]] int run_top(const Options& options, const TopOptions& top);
[[nodiscard]] int run_events(const Options& options, const EventsOptions& events);

}  // namespace waggle::cli
