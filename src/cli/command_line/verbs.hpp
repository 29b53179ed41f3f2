// The `waggle` command.
#pragma once

namespace waggle::cli {

/// Runs the verb that the arguments name. @return the exit code
int run_verb(int argc, char** argv);

}  // namespace waggle::cli
