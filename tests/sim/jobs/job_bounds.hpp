// The bounds for the bytes and times of a generated job, computed from its plan alone.
#pragma once

#include "sim/jobs/job_plan.hpp"

namespace waggle::sim {

/// The most payload that the node may receive. Empty for a holder and a reader of the whole blob.
[[nodiscard]] std::optional<std::uint64_t> received_bytes_max(const JobNode& node);

[[nodiscard]] std::uint64_t origin_bytes_max(const JobPlan& plan);

/// The bytes between zones if each byte enters each zone that lacks it once. Without holders, one
/// zone gets it from the origin.
[[nodiscard]] std::uint64_t crossing_bytes_bound(const JobPlan& plan);

/// The node's time at the narrowest of its link, its share of the zone's uplink and its share of
/// the sources. The shares assume that all nodes start together, so a node that starts apart can be
/// faster. @pre the node is no holder
[[nodiscard]] Duration transfer_bound(const JobPlan& plan, const JobNode& node);
/// The same, plus the latency of its requests.
[[nodiscard]] Duration time_bound(const JobPlan& plan, const JobNode& node);

}  // namespace waggle::sim
