// The receiving side of `waggle bench net`: reads the sender's test blob and discards it.
#pragma once

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "control/engine/job_driver.hpp"

#include <cstdint>
#include <memory>

namespace waggle::node {

/// The blob passes through a transient swarm, so nothing is stored or evicted.
[[nodiscard]] std::shared_ptr<CacheJob> make_bench_fetch(const JobDeps& deps, const Digest& digest,
                                                         std::uint64_t size, const NodeId& sender,
                                                         std::shared_ptr<JobProgress> progress);

}  // namespace waggle::node
