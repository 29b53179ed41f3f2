// The life of a pod in events.
#include "k8s/pod_events.hpp"

#include "k8s/error.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <utility>
#include <vector>

using namespace waggle;
using namespace waggle::k8s;
using namespace std::chrono_literals;
using nlohmann::json;

namespace {

struct Pod {
  PodEvents events{PodIdentity{"waggle", "waggle-x", "uid-1", "n1"}, "abcd"};
  /// Reasons of new events, "again" for a repetition; each request ends with `answer`.
  std::vector<std::string> see(Duration at, std::size_t others, bool ready,
                               std::uint64_t bytes = 0) {
    events.see(TimePoint{at}, {others, ready, expects_others, bytes}, "2026-12-18T04:30:00Z");
    std::vector<std::string> said;
    while (const auto request = events.poll_request()) {
      last = json::parse(request->body);
      path = request->path;
      said.push_back(request->method == "POST" ? last["reason"].get<std::string>() : "again");
      CHECK_FALSE(events.poll_request());
      taken = events.handle_answer(std::exchange(answer, {}));
    }
    return said;
  }
  boost::system::error_code answer;
  bool expects_others = true;
  bool taken = true;
  json last;
  std::string path;
};
using Said = std::vector<std::string>;

}  // namespace

TEST_SUITE("k8s/pod_events") {
  TEST_CASE("connected, active, disconnected, each once when it becomes true") {
    Pod pod;
    CHECK(pod.see(0s, 0, false).empty());
    CHECK(pod.see(1s, 3, true) == Said{"P2PConnected"});
    CHECK(pod.last["type"] == "Normal");
    CHECK(pod.last["involvedObject"]["uid"] == "uid-1");
    CHECK(pod.last["involvedObject"]["name"] == "waggle-x");
    CHECK(pod.last["metadata"]["namespace"] == "waggle");
    CHECK(pod.path == "/api/v1/namespaces/waggle/events");
    CHECK(pod.see(2s, 4, true).empty());
    CHECK(pod.see(3s, 4, true, 1) == Said{"P2PActive"});
    CHECK(pod.see(4s, 4, true, 2).empty());
    CHECK(pod.see(5s, 0, true, 2) == Said{"P2PDisconnected"});
    CHECK(pod.last["type"] == "Warning");
  }

  TEST_CASE("a repetition raises the event's count, once a minute at most") {
    Pod pod;
    CHECK(pod.see(0s, 1, true) == Said{"P2PConnected"});
    CHECK(pod.see(10s, 0, true) == Said{"P2PDisconnected"});
    for (int i = 2; i < 6; ++i) {
      CHECK(pod.see(i * 10s, 1, true).empty());
      CHECK(pod.see(i * 10s + 1s, 0, true).empty());
    }
    CHECK(pod.see(61s, 1, true) == Said{"again"});
    CHECK(pod.last["count"] == 6);
    CHECK(pod.path == "/api/v1/namespaces/waggle/events/waggle-x.connected-abcd");
    // What was held back is told in the end, though nothing more happens.
    CHECK(pod.see(69s, 1, true).empty());
    CHECK(pod.see(70s, 1, true) == Said{"again"});
    CHECK(pod.last["count"] == 5);
    CHECK(pod.see(500s, 1, true).empty());
  }

  TEST_CASE("what the API did not take is told again, ever more rarely") {
    Pod pod;
    Duration at = 0s;
    std::vector<Duration> attempts;
    for (; at < 2000s; at += 1s) {
      pod.answer = K8sError::forbidden;
      if (pod.see(at, 1, true).empty()) continue;
      CHECK_FALSE(pod.taken);
      attempts.push_back(at);
    }
    CHECK(attempts == std::vector<Duration>{0s, 2s, 6s, 14s, 30s, 62s, 126s, 254s, 510s, 810s,
                                            1110s, 1410s, 1710s});
    pod.answer = {};
    CHECK(pod.see(2010s, 1, true) == Said{"P2PConnected"});
    CHECK(pod.taken);
    CHECK(pod.see(9999s, 1, true).empty());
  }

  TEST_CASE("an event that the API has dropped by its age is made anew; one that exists is made") {
    Pod pod;
    pod.answer = K8sError::exists;
    CHECK(pod.see(0s, 1, true) == Said{"P2PConnected"});
    CHECK(pod.taken);
    CHECK(pod.see(10s, 0, true) == Said{"P2PDisconnected"});
    pod.answer = K8sError::not_found;
    CHECK(pod.see(4000s, 1, true) == Said{"again", "P2PConnected"});
    CHECK(pod.last["count"] == 2);
    CHECK(pod.taken);
  }

  TEST_CASE("a node alone by design is connected, one that finds nobody has failed") {
    Pod alone;
    alone.expects_others = false;
    CHECK(alone.see(0s, 0, true) == Said{"P2PConnected"});
    CHECK(alone.see(100s, 0, true).empty());
    Pod lost;
    CHECK(lost.see(0s, 0, false).empty());
    CHECK(lost.see(10s, 0, true).empty());  // ready by the index's timeout
    CHECK(lost.see(59s, 0, true).empty());
    CHECK(lost.see(60s, 0, true) == Said{"P2PFailed"});
    CHECK(lost.see(120s, 0, true).empty());
    CHECK(lost.see(130s, 2, true) == Said{"P2PConnected"});
  }

  TEST_CASE("a node that was alone fails a minute after its hints name silent peers") {
    Pod pod;
    pod.expects_others = false;
    CHECK(pod.see(0s, 0, true) == Said{"P2PConnected"});
    pod.expects_others = true;
    CHECK(pod.see(100s, 0, true).empty());
    CHECK(pod.see(159s, 0, true).empty());
    CHECK(pod.see(160s, 0, true) == Said{"P2PFailed"});
    CHECK(pod.see(170s, 1, true) == Said{"again"});
  }

  TEST_CASE("a member that goes away before the node is ready does not count as a connection") {
    Pod pod;
    CHECK(pod.see(0s, 1, false).empty());
    CHECK(pod.see(10s, 0, true).empty());
    CHECK(pod.see(70s, 0, true) == Said{"P2PFailed"});
  }
}
