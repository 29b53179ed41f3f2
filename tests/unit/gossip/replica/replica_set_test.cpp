// How records, sets and membership changes reach the index, and what they report.
#include "gossip/replica/replica_set.hpp"

#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

TEST_SUITE("gossip/replica_set") {
  TEST_CASE_FIXTURE(ReplicaFixture, "member_up reports arrivals and restarts, but not repeats") {
    CHECK(up(1).came_up);
    const auto repeat = up(1);
    CHECK_FALSE((repeat.came_up || repeat.restarted));
    const auto restart = up(1, 2);
    CHECK((restart.restarted && !restart.came_up));
    CHECK_FALSE(up(1, 3 + limits::incarnation_jump_max).restarted);
    CHECK_FALSE(replicas.member_up(now, node_id(2), 1, identity(3).public_key()).came_up);
    CHECK(stats.refused_members == 2);
    CHECK_FALSE(replicas.member_down(now, node_id(0)));
  }

  TEST_CASE_FIXTURE(ReplicaFixture, "an early record waits until the hole before it is filled") {
    up(1);
    CHECK(apply(1, 2, {Have{blob_id(2)}}).has_hole);
    CHECK(holder_count(2) == 0);
    const auto result = apply(1, 1, {have_blob(1)});
    CHECK_FALSE(result.has_hole);
    CHECK(result.unresolved == std::vector{blob_id(2)});
    CHECK(holder_count(2) == 1);
    replicas.check_invariants(nullptr);
  }

  TEST_CASE_FIXTURE(ReplicaFixture, "a member that is down is hidden at once, removed after 60 s") {
    up(1);
    apply(1, 1, {have_blob(1)});
    CHECK(replicas.member_down(now, node_id(1)));
    CHECK(holder_count(1) == 0);
    CHECK(replicas.index().fact_count() == 1);
    CHECK(replicas.sweep_deadline() == now + 60s);
    CHECK(replicas.sweep(now + 60s) == std::vector{node_id(1)});
    CHECK(replicas.index().fact_count() == 0);
    CHECK_FALSE(replicas.sweep_deadline());
    replicas.check_invariants(nullptr);
  }

  TEST_CASE_FIXTURE(ReplicaFixture, "the set of a previous incarnation lasts 10 s without BASE") {
    up(1);
    apply(1, 1, {have_blob(1)});
    up(1, 2);
    const std::uint64_t hash = id_hash(cluster_key(), blob_id(1));
    std::size_t holders_after = 0;
    SUBCASE("a matching BASE keeps it") {
      CHECK_FALSE(apply(1, 1, {Base{1, 1, hash}}).needs_set);
      holders_after = 1;
    }
    SUBCASE("another BASE asks for the set") { CHECK(apply(1, 1, {Base{1, 2, hash}}).needs_set); }
    SUBCASE("a log with other blobs replaces it") { apply(1, 1, {have_blob(2)}); }
    CHECK(holder_count(1) == 1);
    CHECK(replicas.sweep_deadline() == now + 10s);
    CHECK(replicas.sweep(now + 10s).empty());
    CHECK(holder_count(1) == holders_after);
    replicas.check_invariants(nullptr);
  }

  TEST_CASE_FIXTURE(ReplicaFixture, "a set must match its hash; only its origin may correct it") {
    up(1);
    apply(1, 1, {have_blob(1)});
    SetData forged = set_of(1, 5, {2});
    forged.set_hash ^= 1;
    CHECK(replicas.install_set(now, node_id(1), forged).bad_hash);
    replicas.install_set(now, node_id(2), set_of(1, 1, {2}));
    CHECK(holder_count(2) == 0);
    const auto result = replicas.install_set(now, node_id(1), set_of(1, 1, {2}));
    CHECK(result.unresolved_in_set == std::vector{blob_id(2)});
    CHECK(holder_count(1) == 0);
    CHECK(holder_count(2) == 1);
    replicas.check_invariants(nullptr);
  }
}
