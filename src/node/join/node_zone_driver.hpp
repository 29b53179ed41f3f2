// Asks the Kubernetes API for this node's zone before the daemon joins its cluster. If there is
// none yet, OwnNode goes on asking.
#pragma once

#include "config/config.hpp"

#include <boost/asio/io_context.hpp>

#include <string>

namespace waggle::node {

/// The zone by kubernetes.zone_label. Empty if that key is not set, if node.zone is, or on any
/// failure. A lookup runs `context` for at most 3 s, and logs one line.
[[nodiscard]] std::string look_up_node_zone(boost::asio::io_context& context, const Config& config);

}  // namespace waggle::node
