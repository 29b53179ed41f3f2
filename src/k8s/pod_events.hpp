// What the pod's events say, and when: `kubectl describe pod` and scripts that wait for
// P2PConnected read them. Names are peerd's. A core: api_driver sends them.
#pragma once

#include "base/backoff.hpp"
#include "base/time.hpp"
#include "k8s/pod_identity.hpp"

#include <boost/system/error_code.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace waggle::k8s {

enum class PodEventKind : std::uint8_t {
  connected,     ///< Normal P2PConnected: ready, and sees other members or expects none
  active,        ///< Normal P2PActive: content came from another node, for the first time
  disconnected,  ///< Warning P2PDisconnected: no other member answers any more
  failed,        ///< Warning P2PFailed: nobody was found for a minute
  bypassed,      ///< Warning P2PBypassed: the container runtime does not pull through waggle
  preload,       ///< Warning PreloadFailed: an entry of kubernetes.preload cannot be fetched
};

/// The node's view of the cluster at one moment.
struct ClusterState {
  std::size_t others = 0;        ///< live members other than this node
  bool ready = false;            ///< the index is ready
  bool expects_others = false;   ///< the join hints name other nodes, or may still do so
  std::uint64_t from_peers = 0;  ///< bytes received from other nodes so far
  std::string bypass{};          ///< see bypass_cause()
  std::string preload_problem{};
};

/// One request to the API.
struct PodEventRequest {
  std::string method;  ///< POST, or PATCH (application/merge-patch+json) for a repetition
  std::string path;
  std::string body;
};

/// Says each thing when it becomes true. A repetition raises the event's count instead of making
/// another, once in repeat_after at most. What the API did not take is said again later: at a
/// node's start its way to the API is often not there yet. Contract: after each input call
/// poll_request; one handle_answer follows each request.
class PodEvents {
 public:
  static constexpr Duration repeat_after = std::chrono::minutes(1);
  static constexpr Duration patience = std::chrono::minutes(1);
  /// Kubernetes deletes an event after an hour, and a bypass or a failed preload lasts.
  static constexpr Duration bypass_period = std::chrono::minutes(30);
  static constexpr BackoffPolicy retry_policy{std::chrono::seconds(2), std::chrono::minutes(5)};

  /// @param suffix  tells the events of two runs apart: a few random characters of [a-z0-9]
  PodEvents(PodIdentity pod, std::string suffix);

  /// @param clock  the time of day, RFC 3339 with seconds: "2026-12-18T04:30:00Z"
  void see(TimePoint now, const ClusterState& cluster, const std::string& clock);
  /// How the request ended. @return false for a failure, which is worth a word in the log
  [[nodiscard]] bool handle_answer(const boost::system::error_code& error);

  [[nodiscard]] std::optional<PodEventRequest> poll_request();

 private:
  struct Event {
    std::string message;
    std::string first, last;  ///< times of day
    std::uint32_t count = 0;
    std::uint32_t told = 0;  ///< the count that the API has; 0: it has no such event
    TimePoint due;           ///< of a repetition
  };
  struct Asked {
    PodEventKind kind;
    std::uint32_t count;
  };
  /// A problem as it was last said.
  struct Lasting {
    std::string problem;
    TimePoint said_at;
  };
  void say(PodEventKind kind, std::string message, const std::string& clock);
  void say_lasting(PodEventKind kind, const char* start, const std::string& problem,
                   const std::string& clock);
  [[nodiscard]] PodEventRequest request_for(PodEventKind kind, const Event& event) const;

  PodIdentity pod_;
  std::string suffix_;
  TimePoint now_;                             ///< of the last see()
  std::optional<TimePoint> searching_since_;  ///< empty unless the first member is still missing
  bool connected_ = false;
  bool had_others_ = false;  ///< was ready with at least one other member
  bool active_ = false;
  std::map<PodEventKind, Lasting> lasting_;
  std::map<PodEventKind, Event> events_;
  std::optional<Asked> asked_;
  Backoff backoff_{retry_policy};
  TimePoint retry_at_;
};

}  // namespace waggle::k8s
