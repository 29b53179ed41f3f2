// What the daemon has to do with Kubernetes when it runs in a pod: events on that pod, its Node,
// and addresses behind `k8s:` hints. All of it may fail without harm.
#pragma once

#include "base/io/name_lookup_driver.hpp"
#include "base/time.hpp"
#include "config/config.hpp"
#include "k8s/api_driver.hpp"
#include "k8s/pod_events.hpp"
#include "node/join/hint_book.hpp"
#include "node/join/own_node_driver.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace waggle::node {

/// RFC 3339 with seconds, as the API wants it.
[[nodiscard]] std::string time_of_day();
/// The pod by the configuration, and the rest by its token. What neither has is empty.
[[nodiscard]] k8s::PodIdentity own_pod(const Config::Kubernetes& config, const std::string& token);

class KubernetesDriver {
 public:
  /// @param alone  no other member is live: only then changes behind a service are watched
  KubernetesDriver(boost::asio::any_io_executor executor, const Config& config,
                   std::function<bool()> alone);

  /// One request to the API; `changed` runs once, when something changed behind it.
  void ask_service(const HintQuery& query, std::function<void(NameAnswer)> answer,
                   std::function<void()> changed);

  [[nodiscard]] bool has_work() const { return events_ || node_->has_work(); }
  [[nodiscard]] bool is_bypassed() const { return !node_->bypass().empty(); }
  /// Empty unless the Node got its zone after the start.
  [[nodiscard]] const std::string& late_zone() const { return node_->zone(); }
  /// What the pod's events tell. Cheap; call it every second or so.
  /// @param keeps_taint  the startup taint stays, although the node may be ready
  void see(TimePoint now, k8s::ClusterState cluster, bool keeps_taint);

 private:
  void send_events();
  void note_failure(const std::string& what, const boost::system::error_code& error);

  std::optional<k8s::PodEvents> events_;
  std::function<bool()> alone_;
  std::unique_ptr<OwnNode> node_;
  std::set<std::string> noted_;    ///< failures already in the log
  std::set<std::string> watched_;  ///< services
  std::unique_ptr<k8s::ApiDriver>
      api_;  ///< null outside of a pod; last: its callbacks touch the rest
};

}  // namespace waggle::node
