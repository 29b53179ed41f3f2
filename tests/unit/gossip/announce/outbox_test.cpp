// Priorities, bounds and pacing of the output queues.
#include "gossip/announce/outbox.hpp"

#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

TEST_SUITE("gossip/outbox") {
  TEST_CASE_FIXTURE(ReplicaFixture, "a full reply queue neither drops nor delays announcements") {
    const NodeId peer = node_id(1);
    for (std::size_t i = 0; i <= limits::announcement_replies_max; ++i)
      outbox.reply(peer, Bytes(1));
    CHECK(stats.dropped_messages == 1);
    outbox.send({&peer, 1}, {Bytes(2)});
    outbox.multicast({Bytes(3)});
    CHECK(stats.dropped_messages == 1);
    CHECK(outbox.poll_message(now).value().body.size() == 2);
    CHECK_FALSE(outbox.poll_message(now).value().to);
    CHECK(outbox.poll_message(now).value().body.size() == 1);
  }

  TEST_CASE_FIXTURE(ReplicaFixture, "datagrams beyond the 64 KiB burst wait for the budget") {
    CHECK_FALSE(outbox.ready_at(now));
    outbox.multicast(std::vector<Bytes>(65, Bytes(1024 - SendBudget::overhead_bytes)));
    std::size_t count = 0;
    while (outbox.poll_message(now)) ++count;
    CHECK(count == 64);
    const TimePoint ready = outbox.ready_at(now).value();
    CHECK(ready > now + 5ms);  // 1 KiB at 192 KiB/s takes 5.2 ms
    CHECK(ready < now + 6ms);
    CHECK(outbox.poll_message(ready));
  }

  TEST_CASE_FIXTURE(ReplicaFixture, "replies beyond the repair rate are refused until it refills") {
    CHECK(outbox.admit_reply(now, limits::repair_reply_bytes_per_second));
    CHECK_FALSE(outbox.admit_reply(now, 1));
    CHECK(stats.refused_questions == 1);
    CHECK(outbox.admit_reply(now + 1s, limits::repair_reply_bytes_per_second));
  }
}
