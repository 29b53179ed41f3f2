// Finds the cluster: resolves the entries of cluster.join for the core and, in Kubernetes, reports
// the result as events on the pod.
#pragma once

#include "node/join/hints_driver.hpp"
#include "node/join/kubernetes_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <functional>
#include <vector>

namespace waggle::ops {
class Metrics;
}

namespace waggle::node {

class CoreLoop;

/// All calls on the executor's thread.
class Discovery {
 public:
  /// The cluster's sockets.
  struct Network {
    std::function<std::vector<Endpoint>()> bound;  ///< where they are bound at the moment
    std::function<void(Seeds)> set_seeds;          ///< called before the seeds are contacted
  };

  /// @param seed  for the jitter of name lookups
  /// @param core, metrics  must outlive the object
  Discovery(const boost::asio::any_io_executor& executor, const Config& config, std::uint64_t seed,
            CoreLoop& core, ops::Metrics& metrics, Network network);

  void start();
  /// Periodic work: a node that finds itself alone resolves its join names at once.
  void upkeep() { hints_.note_members(); }
  /// @param preload_problem  for an event on the pod; may be empty
  /// @param keeps_taint  the startup taint waits for this node's declared pins
  void note_declared_pins(std::string preload_problem, bool keeps_taint) {
    preload_problem_ = std::move(preload_problem);
    keeps_taint_ = keeps_taint;
  }

 private:
  [[nodiscard]] bool is_alone() const;
  [[nodiscard]] HintsDeps hints_deps(Network network);
  boost::asio::awaitable<void> report_to_kubernetes();

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  ops::Metrics& metrics_;
  KubernetesDriver kubernetes_;
  HintsDriver hints_;
  std::string preload_problem_;
  bool keeps_taint_ = false;
};

}  // namespace waggle::node
