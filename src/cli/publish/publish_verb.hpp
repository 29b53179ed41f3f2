// `waggle publish`.
#pragma once

#include "cli/commands/node_command.hpp"

#include <string>

namespace waggle::cli {

struct PublishOptions {
  std::string path;
  NodeCommandOptions command;  ///< the name, and the nodes that get it
  bool is_public = false;
  unsigned keep = 2;
};

[[nodiscard]] int run_publish(const Options& options, const PublishOptions& publish);

}  // namespace waggle::cli
