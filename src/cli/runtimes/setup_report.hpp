// The output of `waggle containerd` and `waggle registries`: one entry per registry, as text or
// JSON.
#pragma once

#include "cli/verb.hpp"

#include <string>
#include <vector>

namespace waggle::cli {

/// What happened to one registry.
struct Outcome {
  std::string registry;
  std::string file;
  std::string state;    ///< one word or two, for scripts: "added", "unchanged", ...
  std::string message;  ///< more, for people
  bool failed = false;
};

/// Text that follows the entries.
struct Remarks {
  std::string key;      ///< in JSON
  std::string heading;  ///< for people
  std::vector<std::string> lines;
};

/// Prints the outcomes and returns exit_failed if one of them failed.
/// @param label  the field that names an entry in the text form
[[nodiscard]] int report_setup(const Options& options, const std::vector<Outcome>& outcomes,
                               std::string Outcome::*label, const Remarks& remarks);

}  // namespace waggle::cli
