// `waggle publish --copies`.
#pragma once

#include "cli/verb.hpp"
#include "naming/publication_name.hpp"

#include <vector>

namespace waggle::cli {

/// Has other nodes pin the version until `count` have it. A node that fails is replaced.
/// @return the names of those nodes, this one first; too few after the user was told why
[[nodiscard]] std::vector<std::string> pin_copies(const Options& options,
                                                  const mirror::PublicationName& version,
                                                  unsigned count);

}  // namespace waggle::cli
