// The order in which missing definitions are requested.
#include "gossip/replica/unresolved_ids.hpp"

#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

TEST_SUITE("gossip/unresolved_ids") {
  TEST_CASE("batches of 64 rotate through all ids") {
    ContentIndex index(1, 1000);
    UnresolvedIds unresolved;
    for (std::uint64_t id = 1; id <= 100; ++id) {
      index.add(Id64{id}, 0, nullptr, false);
      unresolved.insert(Id64{id});
    }
    const auto first = unresolved.next_batch(index);
    REQUIRE(first.size() == 64);
    CHECK(first.back() == Id64{64});
    const auto second = unresolved.next_batch(index);
    REQUIRE(second.size() == 64);
    CHECK(second.front() == Id64{65});
    CHECK(second.back() == Id64{28});  // 36 ids up to 100, then 28 from the start
  }

  TEST_CASE("a batch names an id once and omits ids that are defined or have no holder") {
    ContentIndex index(1, 1000);
    UnresolvedIds unresolved;
    for (std::uint64_t blob = 1; blob <= 3; ++blob) {
      index.add(blob_id(blob), 0, nullptr, false);
      unresolved.insert(blob_id(blob));
    }
    index.define(blob_id(1), blob_definition(1));
    index.remove(blob_id(2), 0);
    CHECK(unresolved.next_batch(index) == std::vector{blob_id(3)});
  }
}
