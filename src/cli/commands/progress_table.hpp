// The progress and the outcome of a command as text, from the API's list of nodes.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>
#include <string>

namespace waggle::cli {

/// A row for each node with its bytes, rate and time left. If there are more than `rows_max`, the
/// nodes that have failed or are least far are shown, and a last line counts the others.
[[nodiscard]] std::string format_progress(const nlohmann::ordered_json& nodes,
                                          std::size_t rows_max);

/// A row for each node with its final state and its problem, then how many are done.
[[nodiscard]] std::string format_outcome(const nlohmann::ordered_json& nodes);

}  // namespace waggle::cli
