// `waggle get`: its options, and which kind of thing the argument names.
#pragma once

#include "cli/verb.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): CLI11's own name
namespace CLI {
class App;
}

namespace waggle::cli {

/// Registers the verb. @param options, code  must outlive `app`; `code` receives the exit code
void add_get(CLI::App& app, const Options& options, int& code);

}  // namespace waggle::cli
