// The contents of served snapshot parts.
#include "gossip/snapshot/snapshot_server.hpp"

#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

TEST_SUITE("gossip/snapshot_server") {
  TEST_CASE_FIXTURE(ReplicaFixture, "parts respect their size and cover every id once, in order") {
    up(1);
    std::vector<std::uint64_t> blobs;
    for (std::uint64_t blob = 1; blob <= 100; ++blob) {
      apply(1, blob, {have_blob(blob)});
      blobs.push_back(blob);
    }
    SnapshotServer server(now, 512, replicas, stats);
    std::vector<Id64> ids;
    SnapshotPull request;
    do {
      const SnapshotPart part = server.serve(now, request).value();
      CHECK(part.entries.size() <= 512);
      CHECK(part.origins.size() == (request.table_hash == 0 ? 1 : 0));  // the table is sent once
      SnapshotReader reader(part.entries, part.origin_count);
      while (const auto entry = reader.next()) ids.push_back(entry->id64(cluster_key()));
      request = {{false, part.next}, part.table_hash};
    } while (request.from.at != 0);
    CHECK(ids == set_of(1, 100, blobs).ids);
  }

  TEST_CASE_FIXTURE(ReplicaFixture, "origins that are down or have no records are left out") {
    for (std::uint64_t node = 1; node <= 3; ++node) up(node);
    apply(1, 1, {have_blob(1)});
    apply(2, 1, {have_blob(2)});
    replicas.member_down(now, node_id(2));
    SnapshotServer server(now, 512, replicas, stats);
    const SnapshotPart part = server.serve(now, {}).value();
    REQUIRE(part.origins.size() == 1);
    CHECK(part.origins[0].origin == NodeRef::short_of(node_id(1)));
    SnapshotReader reader(part.entries, part.origin_count);
    CHECK(reader.next().value().definition == blob_definition(1));
    CHECK_FALSE(reader.next());
  }
}
