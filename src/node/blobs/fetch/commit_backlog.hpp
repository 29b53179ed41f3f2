// Holds back new blobs while too many finished ones wait for the disk. A part of PayloadDriver.
#pragma once

#include "base/ids.hpp"
#include "base/limits.hpp"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <utility>

namespace waggle::node {

/// A client has its blob before the commit has synced it, so small blobs can arrive faster than
/// they are committed. Each one that waits keeps a swarm and two file descriptors.
class CommitBacklog {
 public:
  /// @param descriptors_max  returns the process's present limit on open files
  explicit CommitBacklog(std::function<std::size_t()> descriptors_max)
      : descriptors_max_(std::move(descriptors_max)) {}

  /// Calls `create` at once, or when enough commits have ended.
  void admit(SwarmId swarm, std::function<void()> create) {
    if (waiting_.empty() && has_room()) return create();
    waiting_.emplace_back(swarm, std::move(create));
  }
  /// Runs the swarm's waiting call, if it has one, so that the blob's close comes after it.
  void release(SwarmId swarm) {
    const auto found = std::ranges::find(waiting_, swarm, &Waiting::first);
    if (found == waiting_.end()) return;
    const auto create = std::move(found->second);
    waiting_.erase(found);
    create();
  }
  void commit_began() { ++commits_; }
  void commit_ended() {
    --commits_;
    while (!waiting_.empty() && has_room()) release(waiting_.front().first);
  }

 private:
  using Waiting = std::pair<SwarmId, std::function<void()>>;

  /// The backlog may take half of the swarms and a quarter of the descriptors.
  [[nodiscard]] bool has_room() const {
    return commits_ == 0 || commits_ < std::min(limits::swarms_max / 2, descriptors_max_() / 8);
  }

  std::function<std::size_t()> descriptors_max_;
  std::size_t commits_ = 0;
  std::deque<Waiting> waiting_;
};

}  // namespace waggle::node
