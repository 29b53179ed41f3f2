// The verb's registration.
#include "cli/get/get_verb.hpp"

#include <fmt/format.h>
#include <CLI/CLI.hpp>

namespace waggle::cli {

void add_get(CLI::App& app, const Options& /*options*/, int& code) {
  app.add_subcommand("get", "not in this build")->allow_extras()->group("")->callback([&code] {
    fmt::print(stderr, "waggle: get: not in this build\n");
    code = exit_usage;
  });
}

}  // namespace waggle::cli
