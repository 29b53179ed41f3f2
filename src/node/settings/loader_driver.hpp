// The one way to a usable configuration: the start, `waggled --check` and a reload all call it.
#pragma once

#include "config/config.hpp"

#include <string>

namespace waggle::node {

/// Reads the file and the process's environment, and validates them, also against this machine.
/// It binds and writes nothing. The result is usable if it has no errors.
[[nodiscard]] ConfigResult load_configuration(const std::string& path);

/// Writes the warnings of both kinds to the log.
void log_warnings(const ConfigResult& config);

}  // namespace waggle::node
