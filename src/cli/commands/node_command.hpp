// `waggle warm`, `rm` and `unpin`: their options, for this node or for many.
#pragma once

#include "cli/verb.hpp"

#include <string>
#include <vector>

namespace waggle::cli {

struct NodeCommandOptions {
  std::string what;
  bool pin = false;
  std::string to;
  std::vector<std::string> include;
  std::vector<std::string> exclude;
  std::vector<std::string> nodes;  ///< selectors; none: this node alone
  bool all = false;
};

/// Starts the command and waits until it has ended on every node that it selects.
/// @param verb  warm, rm or unpin
/// @return exit_ok if there was such a node and all succeeded
[[nodiscard]] int run_node_command(const Options& options, const std::string& verb,
                                   const NodeCommandOptions& command);

}  // namespace waggle::cli
