// core/v1 Events, which `kubectl describe` shows.
#include "k8s/pod_events.hpp"

#include "base/files/json_text.hpp"
#include "k8s/error.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>

namespace waggle::k8s {
namespace {

using nlohmann::json;

struct Words {
  const char* reason;
  const char* type;
  const char* name;  ///< part of the object's name
};

Words words_of(PodEventKind kind) {
  switch (kind) {
    case PodEventKind::connected:
      return {"P2PConnected", "Normal", "connected"};
    case PodEventKind::active:
      return {"P2PActive", "Normal", "active"};
    case PodEventKind::disconnected:
      return {"P2PDisconnected", "Warning", "disconnected"};
    case PodEventKind::bypassed:
      return {"P2PBypassed", "Warning", "bypassed"};
    case PodEventKind::preload:
      return {"PreloadFailed", "Warning", "preload"};
    case PodEventKind::failed:
      break;
  }
  return {"P2PFailed", "Warning", "failed"};
}

std::string members_text(std::size_t others) {
  if (others == 0) return "waggle is ready and is the only member of the cluster";
  return "waggle is ready and connected to " + std::to_string(others) + " other member" +
         (others == 1 ? "" : "s");
}

}  // namespace

PodEvents::PodEvents(PodIdentity pod, std::string suffix)
    : pod_(std::move(pod)), suffix_(std::move(suffix)) {}

void PodEvents::see(TimePoint now, const ClusterState& cluster, const std::string& clock) {
  now_ = now;
  // Readiness alone proves nothing: a node whose peers never answer becomes ready after a timeout.
  const bool searching = cluster.others == 0 && cluster.expects_others && !had_others_;
  const bool connected = cluster.ready && !searching && (cluster.others > 0 || !had_others_);
  if (connected && !std::exchange(connected_, true))
    say(PodEventKind::connected, members_text(cluster.others), clock);
  if (connected && cluster.others > 0) had_others_ = true;
  if (connected_ && had_others_ && cluster.others == 0) {
    connected_ = false;
    say(PodEventKind::disconnected,
        "waggle lost contact with all other members; run `waggle doctor` in this pod", clock);
  }
  searching_since_ = searching ? std::optional(searching_since_.value_or(now)) : std::nullopt;
  if (searching && now - *searching_since_ >= patience && !events_.contains(PodEventKind::failed)) {
    connected_ = false;
    say(PodEventKind::failed,
        "waggle found no other member within a minute; check cluster.join, or run `waggle doctor` "
        "in this pod",
        clock);
  }
  if (cluster.from_peers > 0 && !std::exchange(active_, true))
    say(PodEventKind::active, "waggle received content from other nodes", clock);
  say_lasting(PodEventKind::bypassed, "image pulls bypass waggle: ", cluster.bypass, clock);
  say_lasting(PodEventKind::preload, "cannot preload ", cluster.preload_problem, clock);
}

void PodEvents::say_lasting(PodEventKind kind, const char* start, const std::string& problem,
                            const std::string& clock) {
  Lasting& last = lasting_[kind];
  const bool is_new = std::exchange(last.problem, problem) != problem;
  if (problem.empty() || (!is_new && now_ - last.said_at < bypass_period)) return;
  last.said_at = now_;
  say(kind, start + problem, clock);
}

void PodEvents::say(PodEventKind kind, std::string message, const std::string& clock) {
  Event& event = events_[kind];
  if (event.count++ == 0) event.first = clock;
  event.last = clock;
  event.message = std::move(message);
}

std::optional<PodEventRequest> PodEvents::poll_request() {
  if (asked_ || now_ < retry_at_) return std::nullopt;
  for (const auto& [kind, event] : events_) {
    if (event.told == event.count || now_ < event.due) continue;
    asked_ = Asked{kind, event.count};
    return request_for(kind, event);
  }
  return std::nullopt;
}

bool PodEvents::handle_answer(const boost::system::error_code& error) {
  const Asked asked = *std::exchange(asked_, std::nullopt);
  Event& event = events_.at(asked.kind);
  // Events live for an hour: a later repetition is a new one.
  if (error == K8sError::not_found && event.told > 0) {
    event.told = 0;
    return true;
  }
  // One that exists is ours: its answer was lost.
  if (error && error != K8sError::exists) {
    retry_at_ = now_ + backoff_.next_delay();
    return false;
  }
  event.told = asked.count;
  event.due = now_ + repeat_after;
  backoff_.reset();
  return true;
}

PodEventRequest PodEvents::request_for(PodEventKind kind, const Event& event) const {
  const Words words = words_of(kind);
  const std::string events = "/api/v1/namespaces/" + pod_.namespace_name + "/events";
  const std::string name = pod_.pod + "." + words.name + "-" + suffix_;
  if (event.told > 0) {
    const json change = {
        {"count", event.count}, {"lastTimestamp", event.last}, {"message", event.message}};
    return {"PATCH", events + "/" + name, dump_json(change)};
  }
  json object = {{"apiVersion", "v1"},
                 {"kind", "Pod"},
                 {"namespace", pod_.namespace_name},
                 {"name", pod_.pod},
                 {"uid", pod_.uid}};
  if (pod_.uid.empty()) object.erase("uid");
  json source = {{"component", "waggled"}};
  if (!pod_.node.empty()) source["host"] = pod_.node;
  const json whole = {{"apiVersion", "v1"},
                      {"kind", "Event"},
                      {"metadata", {{"name", name}, {"namespace", pod_.namespace_name}}},
                      {"involvedObject", std::move(object)},
                      {"reason", words.reason},
                      {"message", event.message},
                      {"type", words.type},
                      {"source", std::move(source)},
                      {"firstTimestamp", event.first},
                      {"lastTimestamp", event.last},
                      {"count", event.count}};
  return {"POST", events, dump_json(whole)};
}

}  // namespace waggle::k8s
