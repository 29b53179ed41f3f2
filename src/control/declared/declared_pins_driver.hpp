// The resource Pin and kubernetes.preload on one node: it keeps what selects it, and may be the
// reporter. Design: docs/internals/pins.md.
#pragma once

#include "control/declared/pin_keeper_driver.hpp"
#include "control/declared/reporter_role.hpp"
#include "k8s/collection_driver.hpp"

namespace waggle::ops {
class Metrics;
}

namespace waggle::node {

class Discovery;
class PinReporterDriver;

/// All calls on the executor's thread.
class DeclaredPins {
 public:
  /// @param discovery, metrics  must outlive the object  @param run  differs for each start
  DeclaredPins(const PinDeps& deps, Discovery& discovery, ops::Metrics& metrics, std::uint64_t run);
  ~DeclaredPins();
  DeclaredPins(const DeclaredPins&) = delete;
  DeclaredPins& operator=(const DeclaredPins&) = delete;

  /// Does nothing on a node that neither has nor had declared pins. @pre the pins are recovered
  void start();

 private:
  boost::asio::awaitable<void> run();
  void follow_own_node();
  void follow_records();
  void follow_role();
  void tell();

  PinDeps deps_;
  Discovery& discovery_;
  ops::Metrics& metrics_;
  std::optional<k8s::ApiConfig> api_config_ = k8s::api_of_this_pod();
  std::unique_ptr<k8s::ApiDriver> api_;  ///< null outside of a pod
  k8s::PodIdentity pod_;
  std::optional<WantedPins> preload_;  ///< nullopt if the key cannot be read
  PinJobs jobs_;
  PinKeeperDriver keeper_;
  /// Null unless this node follows the resource.
  std::unique_ptr<k8s::Collection<k8s::Labels>> own_node_;
  boost::system::error_code own_node_error_;  ///< the last one in the log
  bool has_labels_ = false;
  std::optional<std::uint64_t> records_hash_;
  std::map<PinKey, std::string> record_texts_;
  WantedPins records_;
  ReporterRole role_;
  std::shared_ptr<PinReporterDriver> reporter_;
};

}  // namespace waggle::node
