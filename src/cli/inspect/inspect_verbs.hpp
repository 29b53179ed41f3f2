// `waggle explain`, `pause`, `resume` and `bench net`.
#pragma once

#include "cli/verb.hpp"

#include <string>
#include <vector>

namespace waggle::cli {

[[nodiscard]] int run_explain(const Options& options, const std::string& what);

struct PauseOptions {
  bool resume = false;
  std::string duration;            ///< as typed; empty: until resumed
  std::vector<std::string> nodes;  ///< selectors; none: this node alone
  bool all = false;
};
[[nodiscard]] int run_pause(const Options& options, const PauseOptions& pause);

struct NetBenchOptions {
  std::string size;                ///< as typed; empty: the daemon's default
  std::vector<std::string> nodes;  ///< selectors; none: a few members
  bool all = false;
};
/// @return exit_ok if every selected node was measured
[[nodiscard]] int run_bench_net(const Options& options, const NetBenchOptions& bench);

}  // namespace waggle::cli
