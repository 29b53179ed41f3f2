// What waggled does once it has read its command line.
#pragma once

#include <string>

namespace waggle::node {

/// Runs a Daemon with the configuration at `path`, or only checks that. Throws StartError.
/// @return the exit code, unless the daemon has run; the process then ends here
int run_daemon(const std::string& path, bool check);

}  // namespace waggle::node
