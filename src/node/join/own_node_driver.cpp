// The Node is read until nothing more is needed of it.
#include "node/join/own_node_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "k8s/error.hpp"
#include "k8s/node_zone.hpp"
#include "k8s/own_node.hpp"
#include "node/system/log_driver.hpp"

#include <algorithm>

namespace waggle::node {

namespace {

constexpr Duration node_read_period = std::chrono::seconds(5);
/// An autoscaler may add the taint after the Node has registered.
constexpr Duration late_taint_time = std::chrono::minutes(1);

}  // namespace

void OwnNode::upkeep(TimePoint now, bool is_ready, k8s::ApiDriver* api) {
  read_bypass_file();
  if (api != nullptr) look_for_zone(now, *api);
  if (is_ready && !ready_at_) ready_at_ = next_read_ = now;
  const bool awaits_taint = !config_.startup_taint.empty() && ready_at_ && !is_taint_removed_ &&
                            (may_have_taint_ || now - *ready_at_ < late_taint_time);
  const bool needs_runtime = !config_.bypass_file.empty() && !runtime_;
  if (now < next_read_ || (!awaits_taint && !needs_runtime)) return;
  next_read_ = now + node_read_period;
  if (api == nullptr || config_.node.empty()) {
    if (awaits_taint)
      note_failure_("kubernetes.startup_taint needs a pod and kubernetes.node",
                    k8s::K8sError::not_found);
    return;
  }
  api->async_request("GET", k8s::node_path(config_.node), {},
                     [this, api, awaits_taint](const Result<k8s::ApiAnswer>& node) {
                       if (node.error() == k8s::K8sError::forbidden) runtime_.emplace();
                       if (!node && awaits_taint)
                         note_failure_("cannot read the Node to remove its startup taint",
                                       node.error());
                       if (!node) return;
                       runtime_ = k8s::runtime_of_node(node->body);
                       if (awaits_taint) remove_taint(api, node->body);
                     });
}

void OwnNode::look_for_zone(TimePoint now, k8s::ApiDriver& api) {
  if (config_.zone_label.empty() || config_.node.empty() || !zone_.empty() || now < next_zone_read_)
    return;
  // A cloud labels a new Node within seconds, and a Node in a rack may never get the label.
  next_zone_read_ = now + std::clamp<Duration>((now - TimePoint()) / 4, std::chrono::seconds(2),
                                               std::chrono::minutes(5));
  api.async_request(
      "GET", k8s::node_target(config_.node), {}, [this](const Result<k8s::ApiAnswer>& node) {
        const auto zone = node ? k8s::zone_of_node(node->body, config_.zone_label) : node.error();
        if (!zone || zone->empty() || !zone_.empty()) return;
        zone_ = *zone;
        logger(LogModule::kubernetes)
            .info("running in zone {}, from the label {} of Node {}", zone_, config_.zone_label,
                  config_.node);
      });
}

void OwnNode::remove_taint(k8s::ApiDriver* api, const std::string& node) {
  std::string patch = k8s::patch_without_taint(node, config_.startup_taint);
  may_have_taint_ = !patch.empty();
  if (!may_have_taint_) return;
  api->async_request("PATCH", k8s::node_path(config_.node), std::move(patch),
                     [this](const Result<k8s::ApiAnswer>& answer) {
                       if (answer) {
                         is_taint_removed_ = true;
                         logger(LogModule::kubernetes)
                             .info("removed the taint {} from this Node", config_.startup_taint);
                       } else if (answer.error() == k8s::K8sError::exists) {
                         next_read_ = {};  // the Node has changed
                       } else {
                         note_failure_("cannot remove the startup taint", answer.error());
                       }
                     });
}

void OwnNode::read_bypass_file() {
  if (config_.bypass_file.empty()) return;
  // The chart keeps the file in memory, so this waits for no disk.
  const auto report = read_file(config_.bypass_file, 64 * limits::KiB, PipeTimeouts{});
  const std::string cause = k8s::bypass_cause(report ? *report : "", runtime_.value_or(""));
  if (std::exchange(bypass_, cause) != cause && !cause.empty())
    logger(LogModule::kubernetes).warn("image pulls bypass waggle: {}", cause);
}

}  // namespace waggle::node
