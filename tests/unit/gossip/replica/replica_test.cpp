// Activity and lag measurement of a single replica.
#include "gossip/replica/replica.hpp"

#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

namespace {

struct LoneReplica {
  IdKey key = cluster_key();
  LogBudget budget;
  Replica replica{{}, AnnouncementLog(key, 1, budget)};
};

}  // namespace

TEST_SUITE("gossip/replica") {
  TEST_CASE("a log is active for 2 s after a record, unless a hole is 1 s old") {
    LoneReplica lone;
    Replica& replica = lone.replica;
    CHECK_FALSE(replica.is_active(TimePoint(0s)));
    replica.last_record_at = TimePoint(0s);
    CHECK(replica.is_active(TimePoint(1999ms)));
    CHECK_FALSE(replica.is_active(TimePoint(2s)));
    replica.hole_since = TimePoint(0s);
    CHECK(replica.is_active(TimePoint(999ms)));
    CHECK_FALSE(replica.is_active(TimePoint(1s)));
  }

  TEST_CASE("a lag sample is the record's age plus its wait here, and is taken once") {
    LoneReplica lone;
    Replica& replica = lone.replica;
    replica.start_lag_sample(TimePoint(1s), {{}, 1, 1, {}, 40ms});
    CHECK_FALSE(replica.take_lag_sample(TimePoint(1s)));  // the record is not applied yet
    replica.log.append({LogRecord::Kind::have, Id64{1}, nullptr}, true);
    SUBCASE("appended after the origin came up") {
      CHECK(replica.take_lag_sample(TimePoint(1100ms)) == Duration(140ms));
    }
    SUBCASE("appended before the origin came up") { replica.up_since = TimePoint(970ms); }
    CHECK_FALSE(replica.take_lag_sample(TimePoint(2s)));
  }
}
