// Connects the PinKeeper to this node's jobs, pin table and Node.
#pragma once

#include "control/declared/pin_jobs_driver.hpp"
#include "control/declared/pin_keeper.hpp"

#include <tuple>

namespace waggle::node {

/// All calls on the executor's thread. The object must outlive its jobs and requests.
class PinKeeperDriver {
 public:
  /// @param api  null outside of a pod  @param api, jobs  must outlive the object
  PinKeeperDriver(const PinDeps& deps, k8s::ApiDriver* api, PinJobs& jobs,
                  const k8s::PodIdentity& pod);

  [[nodiscard]] PinKeeper& core() { return core_; }
  /// Call it every second or so.
  void upkeep();

 private:
  void read_held();
  void pump();
  void fetch(const PinRecordPtr& record);
  void release(const std::vector<std::string>& owners);
  void label(std::string patch);

  PinDeps deps_;
  k8s::ApiDriver* api_;
  PinJobs& jobs_;
  std::string node_;
  PinKeeper core_;
  /// Owners whose version has no blob, and so no entry in the pin table: tiny objects of a local
  /// bucket.
  HeldPins without_blobs_;
  std::optional<std::tuple<std::uint64_t, std::size_t, std::size_t>> read_state_;
  TimePoint read_at_{};
};

}  // namespace waggle::node
