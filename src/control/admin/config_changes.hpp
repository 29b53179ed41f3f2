// What differs between two configurations, and which part of it a reload can apply.
#pragma once

#include "config/config.hpp"

#include <string>
#include <vector>

namespace waggle::node {

struct ConfigChange {
  std::string key;  ///< dotted path; of the whole entry for a registry or bucket that comes or goes
  std::string what;  ///< "added", "removed", "changed" or "changed from info to debug"
};

/// Sorted by key. Values that could hold a secret are not shown.
[[nodiscard]] std::vector<ConfigChange> config_changes(const Config& before, const Config& after);

/// `running` with those values of `fresh` that need no restart.
[[nodiscard]] Config with_reloadable_values(Config running, const Config& fresh);

}  // namespace waggle::node
