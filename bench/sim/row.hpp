// One line of JSON per measured figure: what, with which parameters, how much, and the goal beside
// it. bench/README.md says what the rows mean.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace waggle::bench {

/// What a run was asked for; all of it stands in each row that it changes.
struct SimOptions {
  std::vector<std::size_t> nodes{100};
  std::vector<std::string> rows;  ///< empty: all
  std::uint64_t seed = 1;
  bool is_long = false;         ///< WAGGLE_SIM_LONG: more repeats, hours instead of minutes
  std::optional<double> hours;  ///< of virtual time in the row of false deaths
  /// Seconds between two nodes that stand still in that row; by default each does once in 50 min.
  std::optional<double> pause_every;
  std::optional<double> mib;   ///< of each blob in rows of swarms
  std::optional<double> mbit;  ///< of every link there
  std::optional<double> core;  ///< what one input costs their core threads [us]
  /// There the nodes have a multicast group, which loses this share of the datagrams at each.
  std::optional<double> group;
  bool has_timeline = false;  ///< their counts after each virtual second, on stderr
};

/// What a program takes for granted.
struct OptionDefaults {
  std::string prefix = "WAGGLE_SIM_";  ///< of its environment variables
  std::vector<std::size_t> nodes{100};
};

/// From WAGGLE_SIM_NODES ("100,1000"), WAGGLE_SIM_ROWS, WAGGLE_SIM_SEED, WAGGLE_SIM_LONG,
/// WAGGLE_SIM_HOURS, _PAUSE_EVERY, _MIB, _MBIT, _CORE, _GROUP and _TIMELINE, then from --nodes=,
/// --rows= and so on. Ends the program with status 2 on anything else.
[[nodiscard]] SimOptions sim_options(int argc, char** argv, const std::vector<std::string>& known,
                                     const OptionDefaults& defaults = {});

struct Row {
  std::string name;  ///< "sim/..."
  nlohmann::ordered_json params;
  double value = 0;
  std::string unit;
  std::optional<double> at_most;      ///< the row's goal or bound
  nlohmann::ordered_json spread;      ///< more figures of the same runs
  std::vector<std::string> missed{};  ///< those of them that have goals, too, and miss them
};

/// Prints it, with the date and commit when WAGGLE_BENCH_DATE and WAGGLE_BENCH_COMMIT say them.
void print(const Row& row);

/// The share `q` of the values is at most this; 0 of none. Sorts them.
[[nodiscard]] double quantile(std::vector<double>& values, double q);
/// p50, p99, max and count, rounded to `digits`.
[[nodiscard]] nlohmann::ordered_json spread_of(std::vector<double>& values, int digits = 3);
[[nodiscard]] double rounded(double value, int digits = 3);

/// Resident memory of this process [bytes].
[[nodiscard]] std::size_t resident_bytes();
/// Wall clock since the program began, or since restart_wall_clock() [s].
[[nodiscard]] double wall_seconds();
void restart_wall_clock();

}  // namespace waggle::bench
