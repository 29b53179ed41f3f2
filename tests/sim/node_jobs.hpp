// The jobs of a simulated node: the real JobCore and JobTable, driven as by the daemon's FetchJob.
#pragma once

#include "control/engine/job_core.hpp"
#include "sim/content.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace waggle::sim {

class Node;
struct Pull;

/// A `warm`, `mount` or `get` of some files.
struct JobOrder {
  std::vector<Blob> files;
  std::size_t files_at_once = 4;
  bool keeps_blobs = true;           ///< see node::JobCore
  bool is_prefetch = false;          ///< nobody waits for its reads
  std::optional<Duration> patience;  ///< then its caller stops it
};

class NodeJobs {
 public:
  explicit NodeJobs(Node& node) : node_(node) {}

  void start(const JobOrder& order);
  [[nodiscard]] std::size_t running_count() const { return jobs_.size(); }

 private:
  struct Job {
    JobOrder order;
    std::unique_ptr<node::JobCore> core;
    std::map<ReaderId, std::size_t> reads;  ///< with the index of the file
  };

  /// Begins the attempts that are due, and ends the job when none is left.
  void advance(node::JobId id);
  void read_over(node::JobId id, const Pull& pull);
  void stop(node::JobId id);

  Node& node_;
  node::JobTable table_;
  std::map<node::JobId, Job> jobs_;
};

}  // namespace waggle::sim
