// When a snapshot import starts, and what it reports when it ends.
#include "gossip/snapshot/snapshot_sync.hpp"

#include "gossip/snapshot/snapshot_server.hpp"
#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

namespace {

/// Nodes 1 to 17 hold blob 7. `remote` knows that and plays node 1; the local node does not.
struct SnapshotFixture : ReplicaFixture {
  ReplicaFixture remote;
  SnapshotServer server{now, 4096, remote.replicas, remote.stats};
  RelayPlan members{cluster_key(), node_id(0)};
  Prng prng{1};
  SnapshotSync sync{now, members, outbox, prng, stats};
  std::vector<NodeId> origins;

  SnapshotFixture() {
    for (std::uint64_t node = 1; node <= 17; ++node) {
      up(node);
      members.add(node_id(node));
      origins.push_back(node_id(node));
      remote.up(node);
      remote.apply(node, 1, {have_blob(7)});
    }
  }
  void start() { REQUIRE_FALSE(sync.start(now, replicas, node_id(1)).failed); }
  /// The answer to the next request.
  SnapshotPart next_part() {
    now += 1ms;  // requests are paced
    REQUIRE_FALSE(sync.advance(now, replicas).failed);
    return server.serve(now, sent_bulk<SnapshotPull>().at(0)).value();
  }
  SnapshotSync::Progress deliver(const SnapshotPart& part) {
    auto progress = sync.handle_part(now, replicas, node_id(1), part);
    replicas.check_invariants(sync.running());
    return progress;
  }
};

}  // namespace

TEST_SUITE("gossip/snapshot_sync") {
  TEST_CASE_FIXTURE(SnapshotFixture, "an import is worthwhile for more than 16 unknown sets") {
    CHECK(sync.is_worthwhile(now, replicas, origins));
    apply(1, 1, {have_blob(1)});
    CHECK_FALSE(sync.is_worthwhile(now, replicas, origins));
  }

  TEST_CASE_FIXTURE(SnapshotFixture, "a finished import installs every set") {
    start();
    CHECK(deliver(next_part()).covered.size() == 17);
    const auto progress = deliver(next_part());  // the names
    CHECK(progress.next_peer == node_id(1));
    CHECK(progress.mismatched.empty());
    CHECK(sync.running() == nullptr);
    CHECK_FALSE(sync.deadline());
    CHECK(replicas.origins().roots().root() == remote.replicas.origins().roots().root());
    CHECK(holder_count(7) == 17);
  }

  TEST_CASE_FIXTURE(SnapshotFixture, "sets that miss their hash are pulled from another member") {
    start();
    SnapshotPart part = next_part();
    part.entries.clear();
    deliver(part);
    const auto progress = deliver(next_part());
    CHECK(progress.mismatched.size() == 17);
    CHECK(progress.next_peer.value() != node_id(1));
    CHECK_FALSE(sync.is_worthwhile(now + 59s, replicas, origins));
    CHECK(sync.is_worthwhile(now + 60s, replicas, origins));
  }

  TEST_CASE_FIXTURE(SnapshotFixture, "a restarted origin and a failed import leave no entries") {
    start();
    deliver(next_part());
    sync.member_restarted(now, replicas, node_id(5));
    CHECK(holder_count(7) == 16);
    CHECK(sync.advance(now + 60s, replicas).failed);
    CHECK(holder_count(7) == 0);
    CHECK(sync.running() == nullptr);
  }
}
