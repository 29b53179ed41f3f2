// The pins that a job ends ahead of time, because its version replaces them and needs their room.
#pragma once

#include "control/engine/job_driver.hpp"
#include "control/engine/pins_driver.hpp"
#include "control/snapshots/local_versions.hpp"
#include "control/snapshots/snapshots_driver.hpp"

namespace waggle::node {

class EarlyReleases {
 public:
  /// @param deps  must outlive the object
  explicit EarlyReleases(const JobDeps& deps) : deps_(deps) {}

  /// Ends the first pin that `publish` still has on one of these. False if there is none.
  bool release_next(const std::vector<SnapshotPtr>& spare) {
    const auto next = std::ranges::find_if(spare, [this](const SnapshotPtr& one) {
      return pinner_of(*one, deps_.pins.table()) == Pinner::publish;
    });
    if (next == spare.end()) return false;
    released_.push_back(*next);
    return remove_pins(deps_.pins, [&](const auto& pin) { return pin == (*next)->pin; })
        .has_value();
  }

  /// After a failure, the versions that are still whole get their pins back.
  /// @return the others
  [[nodiscard]] std::vector<SnapshotPtr> end(bool has_succeeded) {
    std::vector<SnapshotPtr> lost;
    for (const SnapshotPtr& one : std::exchange(released_, {})) {
      if (has_succeeded) break;
      if (deps_.snapshots.find(one->id()) != one || !deps_.snapshots.state_of(*one).is_complete) {
        lost.push_back(one);
        continue;
      }
      deps_.pins.change([&](cache::PinTable& table) {
        for (const Digest& blob : one->blobs()) table.add(one->pin, blob);
      });
      deps_.pins.save();
    }
    return lost;
  }

 private:
  const JobDeps& deps_;
  std::vector<SnapshotPtr> released_;
};

}  // namespace waggle::node
