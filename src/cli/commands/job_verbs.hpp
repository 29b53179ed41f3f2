// `waggle jobs` and `waggle jobs cancel`.
#pragma once

#include "cli/verb.hpp"

namespace waggle::cli {

/// The API's target that cancels a job.
[[nodiscard]] std::string job_target(const std::string& id);

[[nodiscard]] int run_jobs(const Options& options);
[[nodiscard]] int run_jobs_cancel(const Options& options, const std::string& id);

}  // namespace waggle::cli
