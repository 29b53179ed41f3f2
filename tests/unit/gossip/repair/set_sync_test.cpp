// Limits on pulling and serving whole sets.
#include "gossip/repair/set_sync.hpp"

#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

namespace {

struct SetSyncFixture : ReplicaFixture {
  SetSync sets{now, replicas, outbox, stats};
};

}  // namespace

TEST_SUITE("gossip/set_sync") {
  TEST_CASE_FIXTURE(SetSyncFixture, "sets beyond 16 wait until the running pulls have ended") {
    std::vector<NodeId> origins;
    for (std::uint64_t node = 1; node <= 17; ++node) origins.push_back(node_id(node));
    sets.request(now, node_id(1), origins);
    CHECK(sent_bulk<SetPull>().at(0).origins.size() == 16);
    for (std::uint64_t node = 1; node <= 16; ++node) {
      CHECK_FALSE(sets.take_backlog_peer());
      CHECK(sets.take_part(now, node_id(1), set_of(node, 1, {1})));
    }
    CHECK(sets.take_backlog_peer() == node_id(1));
    CHECK_FALSE(sets.take_backlog_peer());
  }

  TEST_CASE_FIXTURE(SetSyncFixture, "an unanswered pull is repeated only after its 5 s timeout") {
    const std::vector origins{node_id(2)};
    sets.request(now, node_id(1), origins);
    sets.request(now, node_id(3), origins);
    CHECK(sent_bulk<SetPull>().size() == 1);
    CHECK(sets.deadline() == now + 5s);
    now += 5s;
    sets.expire(now);
    CHECK_FALSE(sets.deadline());
    sets.request(now, node_id(3), origins);
    CHECK(sent_bulk<SetPull>().size() == 1);
  }

  TEST_CASE_FIXTURE(SetSyncFixture, "only known sets are served, and only within the rate") {
    up(1);
    up(2);
    apply(1, 1, {have_blob(1), have_blob(2)});
    sets.serve(now, node_id(3), {{node_id(2), node_id(9)}});
    CHECK(sent_bulk<SetNone>().size() == 2);
    for (std::size_t i = 0; i < limits::set_pulls_served_per_second; ++i) {
      sets.serve(now, node_id(3), {{node_id(1)}});
    }
    const auto served = sent_bulk<SetData>();
    CHECK(served.size() == limits::set_pulls_served_per_second - 1);
    CHECK(served.at(0).ids == set_of(1, 2, {1, 2}).ids);
    CHECK(stats.refused_questions == 1);
  }
}
