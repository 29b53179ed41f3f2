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
  std::string links;  ///< "keep", "follow", or empty for the default
  std::vector<std::string> exclude;
  double ttl_seconds = 0;  ///< 0: the pins never end
  unsigned copies = 1;
};

[[nodiscard]] int run_publish(const Options& options, const PublishOptions& publish);

}  // namespace waggle::cli
