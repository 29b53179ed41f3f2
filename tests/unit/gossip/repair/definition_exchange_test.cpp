// Sizes and contents of definition requests and replies.
#include "gossip/repair/definition_exchange.hpp"

#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

TEST_SUITE("gossip/definition_exchange") {
  TEST_CASE_FIXTURE(ReplicaFixture, "a datagram requests the lowest 64 distinct ids") {
    std::vector<Id64> ids;
    for (std::uint64_t id = 100; id > 0; --id) ids.insert(ids.end(), 2, Id64{id});
    request_definitions(outbox, node_id(1), {});
    request_definitions(outbox, node_id(1), ids);
    const auto requests = sent<DefinitionPull>();
    REQUIRE(requests.size() == 1);
    CHECK(requests[0].ids.size() == 64);
    CHECK(requests[0].ids.back() == Id64{64});
  }

  TEST_CASE_FIXTURE(ReplicaFixture, "bulk requests are split at the frame limit") {
    std::vector<Id64> ids;
    for (std::uint64_t id = 0; id <= limits::definitions_per_frame_max; ++id)
      ids.push_back(Id64{id});
    request_definitions_bulk(outbox, node_id(1), ids);
    const auto requests = sent_bulk<DefinitionPull>();
    REQUIRE(requests.size() == 2);
    CHECK(requests[1].ids == std::vector{ids.back()});
  }

  TEST_CASE_FIXTURE(ReplicaFixture, "replies hold the known definitions; datagrams are limited") {
    up(1);
    apply(1, 1, {have_blob(1), Have{blob_id(2)}});
    const DefinitionPull request{{blob_id(1), blob_id(2)}};
    serve_definitions(now, replicas.index(), outbox, node_id(1), request);
    CHECK(sent<Definitions>().at(0).definitions == std::vector{blob_definition(1)});

    now += 1s;
    REQUIRE(outbox.admit_reply(now, limits::repair_reply_bytes_per_second));
    serve_definitions(now, replicas.index(), outbox, node_id(1), request);
    CHECK(sent<Definitions>().empty());
    serve_definitions_bulk(replicas.index(), outbox, node_id(1), request);
    CHECK(sent_bulk<Definitions>().at(0).definitions == std::vector{blob_definition(1)});
  }
}
