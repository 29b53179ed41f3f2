// The verbs that show content by name, and the cluster from one place.
#pragma once

#include "cli/commands/node_command.hpp"

#include <string>

namespace waggle::cli {

// Of `selection`, only `nodes` and `all` count. A node that does not answer is named on standard
// error, and is no failure.
[[nodiscard]] int run_cluster_status(const Options& options, const NodeCommandOptions& selection);
[[nodiscard]] int run_ls_names(const Options& options, const NodeCommandOptions& selection);
/// True if a node has a snapshot of that name. Prints nothing.
[[nodiscard]] bool is_listed_name(const Options& options, const std::string& typed);
/// exit_failed unless a node is known to have all of it.
[[nodiscard]] int run_who_has_name(const Options& options, const std::string& typed);

}  // namespace waggle::cli
