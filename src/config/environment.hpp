// WAGGLE_* environment variables as a source of configuration keys.
#pragma once

#include "config/config.hpp"
#include "config/key_spec.hpp"

#include <map>
#include <string>

namespace waggle::node {

/// Sets the keys that `variables` name: WAGGLE_CACHE_MAX_BYTES is cache.max_bytes. Any other
/// WAGGLE_ variable is a warning, except WAGGLE_API, which is the command's, and those that
/// Kubernetes adds for a Service named waggle or waggle-*.
void read_environment(const std::map<std::string, std::string>& variables, KeyTable& table,
                      ConfigResult& result);

}  // namespace waggle::node
