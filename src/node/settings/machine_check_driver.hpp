// Checks of a configuration against this machine: the files, directories and addresses that it
// names. Nothing is bound, created or locked.
#pragma once

#include "config/config.hpp"

#include <vector>

namespace waggle::node {

/// Adds an error for what would end the start, and a warning for what would fail later. Reads the
/// cluster keys into `result`. @pre `result` has no errors
void check_machine(ConfigResult& result);

/// What is wrong at this moment with the secret files, the certificates and the certificate
/// directories.
[[nodiscard]] std::vector<ConfigNote> named_file_problems(const ConfigResult& result);

}  // namespace waggle::node
