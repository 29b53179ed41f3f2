// Failures are said once each, in the log.
#include "node/join/kubernetes_driver.hpp"

#include "base/crypto/random_source.hpp"
#include "k8s/endpoint_slice.hpp"
#include "k8s/error.hpp"
#include "node/system/log_driver.hpp"

#include <fmt/chrono.h>

#include <array>
#include <ctime>
#include <utility>

namespace waggle::node {
namespace {

std::string random_suffix() {
  std::array<std::byte, 4> bytes{};
  SystemRandomSource().fill(bytes);
  return to_hex(bytes);
}

}  // namespace

std::string time_of_day() {
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(std::time(nullptr)));
}

k8s::PodIdentity own_pod(const Config::Kubernetes& config, const std::string& token) {
  auto pod = k8s::identity_of_token(token).value_or(k8s::PodIdentity{});
  if (!config.namespace_name.empty()) pod.namespace_name = config.namespace_name;
  if (!config.node.empty()) pod.node = config.node;
  if (!config.pod.empty() && config.pod != pod.pod) {
    pod.pod = config.pod;
    pod.uid.clear();  // the token's is another pod's
  }
  return pod;
}

KubernetesDriver::KubernetesDriver(boost::asio::any_io_executor executor, const Config& config,
                                   std::function<bool()> alone)
    : alone_(std::move(alone)) {
  if (const auto api = k8s::api_of_this_pod())
    api_ = std::make_unique<k8s::ApiDriver>(std::move(executor), *api);
  Config::Kubernetes settings = config.kubernetes;
  k8s::PodIdentity pod = own_pod(settings, api_ ? api_->token() : "");
  settings.node = pod.node;
  if (!config.node.zone.empty()) settings.zone_label.clear();
  node_ =
      std::make_unique<OwnNode>(settings, std::bind_front(&KubernetesDriver::note_failure, this));
  if (!api_) {
    if (settings.events == "on")
      logger(LogModule::kubernetes)
          .warn(
              "kubernetes.events is on, but waggled does not run in a pod (KUBERNETES_SERVICE_HOST "
              "is not set); set it to auto or off");
    return;
  }
  if (settings.events == "off") return;
  if (!pod.namespace_name.empty() && !pod.pod.empty()) {
    events_.emplace(std::move(pod), random_suffix());
  } else {
    logger(LogModule::kubernetes)
        .warn(
            "cannot report Kubernetes events: the service account's token does not name the pod; "
            "set kubernetes.pod");
  }
}

void KubernetesDriver::note_failure(const std::string& what,
                                    const boost::system::error_code& error) {
  const std::string line = what + ": " + error.message();
  if (noted_.insert(line).second) logger(LogModule::kubernetes).warn("Kubernetes API: {}", line);
}

void KubernetesDriver::ask_service(const HintQuery& query, std::function<void(NameAnswer)> answer,
                                   std::function<void()> changed) {
  if (!api_)
    return answer({{}, "k8s: addresses need waggled to run in a pod with a service account"});
  const auto slash = query.host.find('/');
  const std::string path =
      k8s::endpoint_slices_path(query.host.substr(0, slash), query.host.substr(slash + 1));
  api_->async_request(
      "GET", path, {},
      [this, path, service = query.host, port = query.port, answer = std::move(answer),
       changed = std::move(changed)](Result<k8s::ApiAnswer> listed) {
        if (!listed) return answer({{}, listed.error().message()});
        auto found = k8s::parse_endpoint_slices(listed->body, port);
        if (!found) return answer({{}, found.error().message()});
        // Who has company learns of others by gossip: a thousand nodes must not all watch.
        if (alone_() && watched_.insert(service).second) {
          api_->async_watch(path, found->version, [this, service, changed](Result<void> result) {
            watched_.erase(service);
            if (result) return changed();
            note_failure("cannot watch the EndpointSlices of service " + service, result.error());
          });
        }
        answer({std::move(found->endpoints), {}});
      });
}

void KubernetesDriver::see(TimePoint now, k8s::ClusterState cluster, bool keeps_taint) {
  node_->upkeep(now, cluster.ready && !keeps_taint, api_.get());
  cluster.bypass = node_->bypass();
  if (!events_) return;
  events_->see(now, cluster, time_of_day());
  send_events();
}

void KubernetesDriver::send_events() {
  auto request = events_->poll_request();
  if (!request) return;
  api_->async_request(std::move(request->method), std::move(request->path),
                      std::move(request->body), [this](const Result<k8s::ApiAnswer>& answer) {
                        const auto error = answer ? boost::system::error_code{} : answer.error();
                        if (!events_->handle_answer(error))
                          note_failure("cannot report events on waggled's pod", error);
                        send_events();
                      });
}

}  // namespace waggle::node
