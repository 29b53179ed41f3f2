// The API's answers for `waggle explain`, `pause` and `bench net` as text for people.
#pragma once

#include <nlohmann/json.hpp>

#include <string>

namespace waggle::cli {

/// @param now  Unix seconds
[[nodiscard]] std::string format_explanation(const nlohmann::ordered_json& explanation, double now);

/// @param nodes  of a command  @param done_word  what a node is after the command
[[nodiscard]] std::string format_pause_outcome(const nlohmann::ordered_json& nodes,
                                               const std::string& done_word);

/// A row for each node of a run of the network benchmark.
[[nodiscard]] std::string format_net_bench(const nlohmann::ordered_json& run);

}  // namespace waggle::cli
