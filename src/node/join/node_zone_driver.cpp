// The start waits for the answer, so that the first replicas and transfers already know the zone.
#include "node/join/node_zone_driver.hpp"

#include "k8s/api_driver.hpp"
#include "k8s/error.hpp"
#include "k8s/node_zone.hpp"
#include "node/join/kubernetes_driver.hpp"
#include "node/system/log_driver.hpp"

#include <chrono>
#include <utility>

namespace waggle::node {
namespace {

constexpr auto zone_lookup_time_max = std::chrono::seconds(3);

std::string zone_failure_text(const boost::system::error_code& error) {
  if (error == k8s::K8sError::forbidden) return "the service account may not get nodes";
  if (error == k8s::K8sError::not_found) return "no such Node";
  return error.message();
}

}  // namespace

std::string look_up_node_zone(boost::asio::io_context& context, const Config& config) {
  const std::string& label = config.kubernetes.zone_label;
  if (label.empty() || !config.node.zone.empty()) return {};
  auto&& log = logger(LogModule::kubernetes);
  const auto give_up = [&log](const std::string& cause) {
    log.warn("running without a zone: {}; correct that, or set node.zone", cause);
    return std::string();
  };
  const auto address = k8s::api_of_this_pod();
  if (!address) return give_up("kubernetes.zone_label is set, but waggled does not run in a pod");
  k8s::ApiDriver api(context.get_executor(), *address);
  if (api.token().empty()) return give_up("the pod has no service account token");
  const std::string node = own_pod(config.kubernetes, api.token()).node;
  if (node.empty()) return give_up("kubernetes.node is not set, and the token names no Node");

  Result<std::string> zone = make_error_code(boost::system::errc::timed_out);
  api.async_request("GET", k8s::node_target(node), {}, [&](const Result<k8s::ApiAnswer>& answer) {
    zone = answer ? k8s::zone_of_node(answer->body, label) : answer.error();
    context.stop();
  });
  context.run_for(zone_lookup_time_max);
  context.restart();
  if (!zone) return give_up("cannot read Node " + node + ": " + zone_failure_text(zone.error()));
  if (zone->empty()) {
    log.info("running without a zone: Node {} has no label {}", node, label);
  } else {
    log.info("running in zone {}, from the label {} of Node {}", *zone, label, node);
  }
  return *std::move(zone);
}

}  // namespace waggle::node
