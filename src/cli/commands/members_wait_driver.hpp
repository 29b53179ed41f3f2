// `waggle members --wait`.
#pragma once

#include "cli/verb.hpp"

namespace waggle::cli {

/// Also waits for waggled to start and be ready. False after the user was told.
[[nodiscard]] bool wait_for_members(const Options& options, const MembersWait& wait);

}  // namespace waggle::cli
