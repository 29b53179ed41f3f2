// Plays a generated job in a SwarmWorld, and compares the outcome with the job's bounds.
#pragma once

#include "sim/jobs/job_plan.hpp"

namespace waggle::sim {

struct JobNodeResult {
  std::optional<Duration> time;  ///< from its own start until all its reads had the right bytes
  std::uint64_t read_bytes = 0;  ///< of the reads that ended with the right bytes
  std::uint64_t sent_bytes = 0;  ///< control messages included
  Duration worst_gap{};          ///< of its reads, see SwarmRead
  bool asked_for_all = false;    ///< one of its readers was not sparse
  SwarmWorld::Traffic traffic;
  bool has_failed = false;  ///< a read has ended with an error
  transfer::ExchangeStats stats;
};

struct JobViolation {
  std::string kind;  ///< the bound and the read pattern; equal kinds are counted together
  std::string detail;
};

struct JobResult {
  std::vector<JobNodeResult> nodes;
  std::uint64_t origin_bytes = 0, origin_requests = 0;
  std::uint64_t crossing_bytes = 0;  ///< payload between nodes of different zones
  std::string leak;                  ///< see SwarmWorld::wind_down
};

/// Runs until all reads are over and no more payload arrives.
/// @param traces  print each read, message and origin request to stdout
[[nodiscard]] JobResult run_job(const JobPlan& plan, bool traces = false);

/// Unfinished reads, leaks and exceeded byte bounds. Times and bytes between zones are not judged.
[[nodiscard]] std::vector<JobViolation> violations_of(const JobPlan& plan, const JobResult& result);

/// A line for each node, and one with the totals.
[[nodiscard]] std::string job_table(const JobPlan& plan, const JobResult& result);

}  // namespace waggle::sim
