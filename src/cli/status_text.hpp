// Parts of the status that `waggle status` and `waggle top` both show.
#pragma once

#include <nlohmann/json.hpp>

#include <string>

namespace waggle::cli {

// Each takes the answer of /api/v1/status.

/// "starting", "ready" or "draining".
[[nodiscard]] std::string node_state_text(const nlohmann::ordered_json& status);
/// "3 alive, 0 suspect, 0 faulty, 0 left"
[[nodiscard]] std::string member_counts_text(const nlohmann::ordered_json& status);
/// What a pause means and how it ends; empty if the node is not paused.
[[nodiscard]] std::string pause_text(const nlohmann::ordered_json& status);
/// "3.0 MiB of upstream traffic (75% of 4.0 MiB)". @pre the status has `bytes`
[[nodiscard]] std::string savings_text(const nlohmann::ordered_json& status);

}  // namespace waggle::cli
