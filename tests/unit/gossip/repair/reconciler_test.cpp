// The schedule of anti-entropy rounds, and the reaction to each kind of difference.
#include "gossip/repair/reconciler.hpp"

#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

namespace {

/// Nodes 1 and 2 are live members.
struct ReconcilerFixture : ReplicaFixture {
  Broadcaster broadcaster{now, cluster_key(), node_id(0), BroadcastMode::automatic, outbox, stats};
  Reconciler reconciler{now, replicas, broadcaster, outbox};

  ReconcilerFixture() {
    for (std::uint64_t node = 1; node <= 2; ++node) {
      up(node);
      broadcaster.add_member(node_id(node));
    }
  }
  Reconciler::Comparison compare_with(const AeStates& states) {
    return reconciler.handle_states(now, node_id(1), states, nullptr).value();
  }
};

}  // namespace

TEST_SUITE("gossip/reconciler") {
  TEST_CASE_FIXTURE(ReconcilerFixture, "rounds: 250 ms when joining, 500 ms unanswered, else 2 s") {
    CHECK(reconciler.member_came_up(now));
    reconciler.start_round(now, node_id(1));
    CHECK_FALSE(reconciler.member_came_up(now));
    CHECK(reconciler.deadline() == now + 250ms);
    reconciler.handle_root(now, node_id(1), {sent<AeRoot>().at(0).root, true});
    CHECK(reconciler.matched_root());

    now += 250ms;
    reconciler.start_round(now, node_id(1));
    reconciler.handle_root(now, node_id(2), {0, true});  // not the member that was asked
    CHECK(reconciler.deadline() == now + 500ms);
    reconciler.handle_root(now, node_id(1), {0, true});
    CHECK(reconciler.deadline() == now + 2s);
    reconciler.hurry(now);
    CHECK(reconciler.deadline() == now + 500ms);
  }

  TEST_CASE_FIXTURE(ReconcilerFixture, "rounds pause without members and resume with the first") {
    reconciler.start_round(now, node_id(1));
    Prng prng(1);
    broadcaster.remove_member(node_id(1));
    CHECK(reconciler.pick_peer(prng) == node_id(2));
    broadcaster.remove_member(node_id(2));
    CHECK_FALSE(reconciler.pick_peer(prng));
    CHECK_FALSE(reconciler.deadline());
    CHECK(reconciler.member_came_up(now));
  }

  TEST_CASE_FIXTURE(ReconcilerFixture, "records are pulled if the peer has them, else the set") {
    CHECK(compare_with(some_state({node_id(2), 1, 5, 0, 1})).sets.empty());
    CHECK(sent<AePull>().at(0).ranges == std::vector{range(node_id(2), 1, 1)});
    CHECK(compare_with(some_state({node_id(2), 1, 5, 0, 2})).sets == std::vector{node_id(2)});
    CHECK(compare_with(some_state({node_id(9), 1, 5, 0, 2})).unknown == 1);
    CHECK(sent<AePull>().empty());
  }

  TEST_CASE_FIXTURE(ReconcilerFixture, "a log missing from a full vector is pushed once idle") {
    apply(2, 1, {have_blob(1), have_blob(2)});
    const AeStates empty_vector{true, 0, UINT32_MAX, {}};
    compare_with(empty_vector);
    CHECK(sent<Records>().empty());
    now += 2s;
    compare_with(empty_vector);
    CHECK(sent<Records>().at(0).logs.at(0).records.size() == 2);
  }
}
