// Which sessions are dialled, kept and closed.
#include "transfer/session/session_keeper.hpp"

#include <doctest/doctest.h>

#include <algorithm>

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

using Links = std::vector<SessionKeeper::MeshLink>;
constexpr TimePoint start{};

/// The second of four members.
struct Node {
  explicit Node(std::size_t mesh_members, const SessionKeeperTuning& tuning = {})
      : keeper(start, tuning, members[1], mesh_members, sessions) {
    keeper.members_changed(start, members);
  }

  std::vector<NodeId> members{
      {{std::byte{1}}}, {{std::byte{2}}}, {{std::byte{3}}}, {{std::byte{4}}}};
  SessionTable sessions;
  SessionKeeper keeper;
};

}  // namespace

TEST_SUITE("transfer/session_keeper") {
  TEST_CASE("the mesh dials larger ids and sends keepalives, after a second and then each minute") {
    Node node(4);
    CHECK(node.keeper.poll_timeout() == start + 1s);
    node.sessions.add(start, SessionId{7}, node.members[3]);
    CHECK(node.keeper.maintain_mesh(start + 999ms, node.members).empty());
    const Links links{{node.members[2], std::nullopt}, {node.members[3], SessionId{7}}};
    CHECK(node.keeper.maintain_mesh(start + 1s, node.members) == links);
    Links in_turns;
    for (TimePoint now = start + 2s; now <= start + 61s; now += 1s) {
      const Links due = node.keeper.maintain_mesh(now, node.members);
      CHECK(due.size() <= 1);
      in_turns.insert(in_turns.end(), due.begin(), due.end());
    }
    CHECK(std::ranges::is_permutation(in_turns, links));
  }

  TEST_CASE("a cluster too large for a mesh needs no timer until a session opens") {
    Node node(3);
    CHECK_FALSE(node.keeper.poll_timeout());
    node.sessions.add(start, SessionId{1}, node.members[0]);
    CHECK(node.keeper.poll_timeout() == start + 5s);
  }

  TEST_CASE("a session is closed after 30 s unless a swarm or the mesh needs it") {
    Node node(4);
    for (const SessionId id : {SessionId{1}, SessionId{2}, SessionId{3}})
      node.sessions.add(start, id, node.members[0]);  // the mesh keeps only the newest
    CHECK(node.keeper.check_idle(start + 29s, node.members, {}).empty());
    CHECK_FALSE(node.keeper.is_idle_check_due(start + 33s));
    CHECK(node.keeper.is_idle_check_due(start + 34s));
    CHECK(node.keeper.check_idle(start + 34s, node.members, {SessionId{1}}) ==
          std::vector{SessionId{2}});
  }

  TEST_CASE("a crowded node evicts the least recently used session that has nothing to send") {
    Node node(0, {.evict_from_count = 4});
    node.sessions.add(start, SessionId{1}, node.members[0]);
    REQUIRE(node.sessions.take_request(start, *node.sessions.find(SessionId{1})));
    node.sessions.add(start, SessionId{2}, node.members[0]);
    node.sessions.add(start + 20ms, SessionId{3}, node.members[2]);
    CHECK_FALSE(node.keeper.is_crowded());
    node.sessions.add(start + 10ms, SessionId{4}, node.members[3]);
    CHECK(node.keeper.is_crowded());
    CHECK_FALSE(node.keeper.pick_eviction(start + 260ms, node.members, {SessionId{2}}));
    CHECK(node.keeper.pick_eviction(start + 1s, node.members, {SessionId{2}}) == SessionId{4});
  }
}
