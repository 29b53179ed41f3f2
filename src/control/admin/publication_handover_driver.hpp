// The first step of `waggle drain`: has other nodes pin the publications that this node has pinned.
#pragma once

#include "control/sources/publications/handover_plan.hpp"
#include "node/objects/buckets/drain_control_driver.hpp"

#include <set>

namespace waggle::node {

class CacheJobs;
class ClusterCommands;
class ClusterReports;
class ContentJobs;
struct ClusterAnswers;

/// All calls on the executor's thread.
class PublicationHandover {
 public:
  /// All must outlive the object.
  struct Deps {
    CoreLoop& core;
    CacheJobs& cache;
    ContentJobs& jobs;
    ClusterCommands& commands;
    ClusterReports& reports;
  };

  explicit PublicationHandover(const Deps& deps) : deps_(deps) {}

  /// See DrainControl::Prelude. @pre the node is draining, so it takes no further pin
  boost::asio::awaitable<void> run(DrainControl::PreludeStatus* status);

 private:
  [[nodiscard]] std::vector<SnapshotPtr> pinned() const;
  [[nodiscard]] std::vector<Taker> takers_of(const Snapshot& snapshot,
                                             const ClusterAnswers& answers) const;
  /// @return why no node has taken it, or empty
  boost::asio::awaitable<std::string> hand_over(SnapshotPtr snapshot, std::vector<Taker> takers);

  Deps deps_;
  std::set<std::string>
      handed_;  ///< ids of snapshots, so that a repeated drain adds no further copy
};

}  // namespace waggle::node
