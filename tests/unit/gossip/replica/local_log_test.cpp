// Which local changes become records, and what the batches and the journal contain.
#include "gossip/replica/local_log.hpp"

#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

namespace {

struct LocalLogFixture : ReplicaFixture {
  LocalLog log{identity(0), stats};

  bool announce(std::uint64_t blob) { return log.announce(now, replicas, digest_of(blob), 1); }
  LogSlice take_slice() { return std::get<LogSlice>(log.take_batch(now, replicas).value()); }
};

}  // namespace

TEST_SUITE("gossip/local_log") {
  TEST_CASE_FIXTURE(LocalLogFixture, "each record is in one batch; the journal gets net changes") {
    CHECK(announce(1));
    CHECK_FALSE(announce(1));
    CHECK(take_slice().records.size() == 1);
    CHECK(log.poll_journal_entry().value().whole);
    CHECK_FALSE(log.take_batch(now, replicas));

    CHECK(announce(2));
    CHECK(announce(3));
    CHECK(log.withdraw(now, replicas, digest_of(3)));
    CHECK_FALSE(log.withdraw(now, replicas, digest_of(4)));
    CHECK(take_slice().first_seq == 2);
    const LogTold entry = log.poll_journal_entry().value();
    CHECK_FALSE(entry.whole);
    CHECK(entry.seq == 4);
    CHECK(entry.held == std::vector{blob_id(2)});
    CHECK(entry.dropped == std::vector{blob_id(3)});
  }

  TEST_CASE_FIXTURE(LocalLogFixture, "a burst beyond the log becomes a state and a whole entry") {
    const std::size_t count = limits::log_records_per_origin_max + 1;
    for (std::uint64_t blob = 0; blob < count; ++blob) announce(blob);
    CHECK(std::get<LogState>(log.take_batch(now, replicas).value()).seq == count);
    CHECK(log.poll_journal_entry().value().held.size() == count);
  }

  TEST_CASE_FIXTURE(LocalLogFixture, "restored blobs need no record; missing ones are dropped") {
    const SetData previous = set_of(0, 9, {1, 2});
    log.restore(replicas, {0, 9, previous.ids});
    CHECK_FALSE(announce(1));
    CHECK(log.drop_unconfirmed(now, replicas));
    const LogSlice slice = take_slice();
    REQUIRE(slice.records.size() == 2);
    CHECK(std::get<Base>(slice.records[0]) == Base{0, 9, previous.set_hash});
    CHECK(std::get<Drop>(slice.records[1]).id == blob_id(2));
    CHECK_FALSE(log.poll_journal_entry().value().whole);
  }

  TEST_CASE_FIXTURE(LocalLogFixture,
                    "a changed name wins despite a slow clock; repeats wait 60 s") {
    const auto publish = [&](std::uint64_t blob, std::uint64_t hlc_ms) {
      return log.announce_name(now, replicas, {7, digest_of(blob), 1, "text/plain"}, hlc_ms);
    };
    CHECK(publish(1, 1000));
    CHECK_FALSE(publish(1, 60'999));
    CHECK(publish(1, 61'000));
    CHECK(publish(2, 5));
    CHECK(replicas.names().find(7)->hlc_ms == 61'001);
  }
}
