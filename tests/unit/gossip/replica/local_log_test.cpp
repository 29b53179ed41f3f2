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

  TEST_CASE_FIXTURE(LocalLogFixture, "a name of which only the size changes is announced at once") {
    CHECK(log.announce_name(now, replicas, {7, Digest(), 1, ""}, 1000));
    CHECK(log.announce_name(now, replicas, {7, Digest(), 0, ""}, 1001));
    CHECK(replicas.names().find(7)->record.size == 0);
  }

  TEST_CASE_FIXTURE(LocalLogFixture, "a held name outlasts a flood of this node's other names") {
    CHECK_FALSE(log.hold_names(now, replicas, {0}));
    for (std::uint64_t key = 0; key < limits::names_per_origin_max + 2; ++key)
      (void)log.announce_name(now, replicas, {key, Digest(), 1, ""}, 1000);
    CHECK(replicas.names().find(0) != nullptr);
    CHECK(replicas.names().find(1) == nullptr);
  }

  TEST_CASE_FIXTURE(LocalLogFixture, "a held name outlasts a flood of many nodes' names") {
    for (std::uint64_t key = 0; key < 2; ++key)
      CHECK(log.announce_name(now, replicas, {key, Digest(), 1, ""}, 1000));
    int renewals = 0;
    for (std::uint64_t key = 2; key < limits::names_max + 2; ++key) {
      const auto name = std::make_shared<SignedName>();
      name->record.key64 = key;
      name->author.bytes[0] = static_cast<std::byte>(key);
      replicas.add_own_name(now, name);  // the way in that checks no signature
      if (key % 10'000 == 0 && log.hold_names(now, replicas, {0})) ++renewals;
    }
    CHECK(renewals == 1);
    CHECK(replicas.names().find(0) != nullptr);
    CHECK(replicas.names().find(1) == nullptr);
  }
}
