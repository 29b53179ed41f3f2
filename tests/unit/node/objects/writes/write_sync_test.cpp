// How long a write waits, and what a node knows after faults. The simulator's histories cover the
// protocol as a whole.
#include "node/objects/writes/write_sync.hpp"

#include <doctest/doctest.h>

#include <array>
#include <memory>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

using Verdict = content::Freshness::Verdict;

/// Nodes whose messages arrive at once.
struct SyncRig {
  static constexpr std::size_t payload_bytes = 256;

  std::vector<std::unique_ptr<node::WriteSync>> nodes;
  std::set<std::size_t> cut_off;
  std::set<std::size_t> faulty;
  std::optional<std::size_t> left;
  std::set<std::size_t> idle;  ///< the others read all the time
  Duration period_per_member;
  bool has_one_address = false;
  bool are_journals_reliable = true;
  bool may_miss_a_run = false;
  TimePoint now{1h};
  std::uint64_t unix_ms = 1'800'000'000'000;
  node::WriterId last_writer = UINT64_MAX / 2;
  std::size_t message_count = 0;
  content::CachePolicy policy{content::Subject::of_object("b", "k"), std::nullopt};

  explicit SyncRig(std::size_t count = 3,
                   Duration period = node::LeaseTimes::usual_period_per_member)
      : nodes(count), period_per_member(period) {
    for (std::size_t index = 0; index < count; ++index) start(index, std::nullopt);
    run_for(3s);
  }
  static NodeId id_of(std::size_t index) {
    return {{static_cast<std::byte>(index >> 8U), static_cast<std::byte>(index)}};
  }
  static std::size_t index_of(const NodeId& id) {
    return (std::to_integer<std::size_t>(id.bytes[0]) << 8U) |
           std::to_integer<std::size_t>(id.bytes[1]);
  }
  [[nodiscard]] Endpoint address_of(std::size_t index) const {
    return Endpoint::v4(10, 0, 0, has_one_address ? 0 : static_cast<std::uint8_t>(index), 1);
  }
  void start(std::size_t index, std::optional<ByteView> journal) {
    const auto members = [this, index] {
      node::WriteMembers seen{{},
                              [this](const NodeId& id) { return left == index_of(id); },
                              [this](const NodeId& id) { return address_of(index_of(id)); }};
      for (std::size_t other = 0; other < nodes.size(); ++other) {
        if (other != index && other != left && faulty.contains(other) == faulty.contains(index))
          seen.live.push_back(id_of(other));
      }
      return seen;
    };
    node::WriteSync::Config config{id_of(index), ++last_writer, payload_bytes, members};
    config.is_journal_reliable = are_journals_reliable;
    config.may_miss_a_run = may_miss_a_run;
    config.period_per_member = period_per_member;
    nodes[index] = std::make_unique<node::WriteSync>(std::move(config), now, unix_ms, journal);
    nodes[index]->freshness().on_wake([this, index](TimePoint at) { nodes[index]->wake(at); });
    nodes[index]->activate(now);
  }
  void deliver(std::size_t from, const node::WriteSend& send) {
    const std::size_t to = index_of(send.to);
    const Bytes bytes = node::encode_write_message(send.message);
    if (bytes.size() > payload_bytes) FAIL("a message does not fit a datagram");
    ++message_count;
    if (to != left && cut_off.contains(from) == cut_off.contains(to))
      nodes[to]->handle_message(now, id_of(from), node::decode_write_message(bytes).value());
  }
  void deliver_all() {
    for (std::size_t before = SIZE_MAX; std::exchange(before, message_count) != message_count;) {
      for (std::size_t from = 0; from < nodes.size(); ++from) {
        while (const auto send = nodes[from]->poll_send()) deliver(from, *send);
      }
    }
  }
  void run_for(Duration time) {
    for (const TimePoint end = now + time; now < end; deliver_all()) {
      now += node::WriteSync::tick_period;
      for (std::size_t index = 0; index < nodes.size(); ++index) {
        if (!idle.contains(index)) nodes[index]->freshness().note_read(now, policy.subject);
        nodes[index]->handle_timeout(now);
      }
    }
  }
  /// Returns how long it waits. Many other keys come first.
  Duration write(std::size_t index) {
    std::vector<content::SubjectId> ids(100, content::Subject::of_object("b", "other").item);
    ids.push_back(policy.subject.item);
    const TimePoint began = now;
    const std::uint64_t count = nodes[index]->write(now, ids);
    deliver_all();
    while (nodes[index]->passed_count() < count && now < began + 1min) run_for(50ms);
    return now - began;
  }
  /// Returns the time of a record on disk.
  std::uint64_t cache(std::size_t index) {
    return nodes[index]->to_disk(now, unix_ms,
                                 nodes[index]->freshness().stamp(now, policy.subject));
  }
  /// The verdict of a read that waits for one round trip.
  Verdict read(std::size_t index, std::uint64_t record) {
    nodes[index]->freshness().note_read(now, policy.subject);
    deliver_all();
    return judge(index, record);
  }
  /// Without a read.
  [[nodiscard]] bool knows_a_write(std::size_t index, std::uint64_t record) const {
    return nodes[index]->freshness().is_outdated(policy.subject,
                                                 nodes[index]->from_disk(now, record).value());
  }
  Verdict judge(std::size_t index, std::uint64_t record) {
    const TimePoint at = nodes[index]->from_disk(now, record).value_or(TimePoint::min());
    return nodes[index]->freshness().judge(now, policy, content::Evidence{at, at});
  }
};

}  // namespace

TEST_SUITE("node/write_sync") {
  TEST_CASE("a write takes no time beyond its messages, also with more members than one burst") {
    SyncRig rig(node::WriteBarrier::burst_max + 10);
    const std::size_t last = rig.nodes.size() - 1;
    const auto record = rig.cache(last);
    CHECK(rig.judge(last, record) == Verdict::fresh);
    CHECK(rig.write(0) == 0s);
    CHECK(rig.judge(last, record) == Verdict::unusable);
  }

  TEST_CASE_FIXTURE(SyncRig, "a cut-off member delays writes until it has stopped serving") {
    const auto record = cache(2);
    cut_off = {2};
    CHECK(write(0) <= 2s);
    CHECK(judge(2, record) == Verdict::fallback);
    CHECK(write(0) == 0s);
    faulty = {2};
    run_for(1s);
    CHECK(judge(2, record) == Verdict::fallback);
    CHECK(judge(1, cache(1)) == Verdict::fresh);
    cut_off = faulty = {};
    run_for(1s);
    CHECK(judge(2, record) == Verdict::unusable);
  }

  TEST_CASE_FIXTURE(SyncRig, "idle nodes hold no leases, and the first read takes a round trip") {
    const auto record = cache(2);
    idle = {0, 1, 2};
    run_for(node::WriteSync::linger_time + 3s);
    message_count = 0;
    run_for(4 * node::ReadLeases::idle_check_period);
    CHECK(message_count == 3 * 4 * 2);
    CHECK(judge(2, record) == Verdict::unusable);
    SUBCASE("nothing was written") { CHECK(read(2, record) == Verdict::fresh); }
    SUBCASE("the writer has died since") {
      CHECK(write(0) == 0s);
      cut_off = faulty = {0};
      run_for(2s);
      CHECK(read(2, record) == Verdict::unusable);
      CHECK(read(2, cache(2)) == Verdict::fresh);
    }
    SUBCASE("a member is silent") {
      cut_off = {0};
      CHECK(read(2, record) == Verdict::unusable);
      CHECK(nodes[2]->freshness().recovery_wait() == content::Freshness::waking_wait_max);
    }
  }

  TEST_CASE_FIXTURE(SyncRig, "an idle node learns of a write that it has missed") {
    const auto record = cache(2);
    idle = {0, 1, 2};
    run_for(node::WriteSync::linger_time + 3s);
    cut_off = {2};
    CHECK(write(0) <= 2s);
    SUBCASE("from the writer") {
      cut_off = {};
      run_for(500ms);
    }
    SUBCASE("from another member") {
      run_for(node::WriteSync::linger_time);
      cut_off = {0};
      run_for(2 * node::ReadLeases::idle_check_period);
    }
    CHECK(knows_a_write(2, record));
  }

  TEST_CASE("a write waits for the long lease of a cut-off reader, also after a restart") {
    for (const bool restarts : {false, true}) {
      CAPTURE(restarts);
      Duration longest{};
      for (Duration reading = 30s; reading < 45s; reading += 2s) {
        SyncRig rig(3, 5s);
        rig.run_for(reading);
        const auto record = rig.cache(2);
        rig.cut_off = {2};
        if (restarts) rig.start(0, rig.nodes[0]->snapshot());
        longest = std::max(longest, rig.write(0));
        CHECK(rig.judge(2, record) != Verdict::fresh);
        CHECK(rig.write(0) == 0s);
      }
      CHECK(longest > 12s);
      CHECK(longest <= 16450ms);
    }
  }

  TEST_CASE("a reader that is cut off stops serving long before its leases end") {
    for (const Duration reading : {1s, 7s, 33s}) {
      SyncRig rig(40, 500ms);
      rig.idle = {5};
      rig.run_for(node::WriteSync::linger_time + 30s);
      const auto record = rig.cache(5);
      rig.idle = {};
      rig.run_for(reading);
      REQUIRE(rig.judge(5, record) == Verdict::fresh);
      rig.cut_off = {5};
      rig.run_for(7s);
      CHECK(rig.judge(5, record) == Verdict::fallback);
    }
  }

  TEST_CASE_FIXTURE(SyncRig, "records outlast a restart, whatever the wall clock does") {
    const auto outdated = cache(2);
    write(0);
    const auto record = cache(2);
    SUBCASE("back") { unix_ms -= 86'400'000; }
    SUBCASE("ahead") { unix_ms += 86'400'000; }
    start(2, nodes[2]->snapshot());
    CHECK(judge(2, record) == Verdict::unusable);
    run_for(1s);
    CHECK(judge(2, record) == Verdict::fresh);
    CHECK(judge(2, outdated) == Verdict::unusable);
    write(1);
    CHECK(judge(2, record) == Verdict::unusable);
  }

  TEST_CASE("a node that was alone trusts its records only if it has closed its journal") {
    for (const auto& [count, closes, is_fresh] :
         {std::tuple(1U, true, true), {1U, false, false}, {3U, false, true}}) {
      SyncRig rig(count);
      rig.are_journals_reliable = false;
      rig.may_miss_a_run = count > 1;
      const auto record = rig.cache(0);
      Bytes file = rig.nodes[0]->snapshot();
      if (closes) rig.nodes[0]->journal().add_end();
      append(file, rig.nodes[0]->journal().take_frames());
      rig.start(0, file);
      rig.run_for(2s);
      CHECK((rig.judge(0, record) == Verdict::fresh) == is_fresh);
    }
  }

  TEST_CASE(
      "after a restart of all, one node that may have run unseen outdates the records of all") {
    for (const std::size_t unseen : {0U, 1U, 2U, 3U}) {
      SyncRig rig(3);
      rig.are_journals_reliable = false;
      const auto record = rig.cache(1);
      for (std::size_t index = 0; index < 3; ++index) {
        Bytes file = rig.nodes[index]->snapshot();
        rig.nodes[index]->journal().add_end();
        append(file, rig.nodes[index]->journal().take_frames());
        rig.may_miss_a_run = index == unseen;
        rig.start(index, file);
      }
      rig.run_for(3s);
      CHECK(rig.judge(1, record) == (unseen == 3 ? Verdict::fresh : Verdict::fallback));
    }
  }

  TEST_CASE_FIXTURE(SyncRig, "a damaged journal outdates all records") {
    const auto record = cache(2);
    Bytes journal = nodes[2]->snapshot();
    unix_ms += 60'000;
    SUBCASE("emptied") { journal.clear(); }
    SUBCASE("torn") { journal.pop_back(); }
    start(2, journal);
    run_for(1s);
    CHECK(judge(2, record) == Verdict::unusable);
    CHECK(judge(2, cache(2)) == Verdict::fresh);
  }

  TEST_CASE_FIXTURE(SyncRig, "without a witness, older records wait for the missing member") {
    const auto record = cache(1);
    cut_off = faulty = {0};
    for (const std::size_t index : {1U, 2U}) start(index, nodes[index]->snapshot());
    run_for(6s);
    CHECK((nodes[1]->poll_contact() == address_of(0)));
    CHECK(judge(1, record) == Verdict::fallback);
    CHECK(judge(1, cache(1)) == Verdict::fresh);
    SUBCASE("it returns") {
      cut_off = faulty = {};
      run_for(2s);
      CHECK(judge(1, record) == Verdict::fresh);
    }
    SUBCASE("it is forgotten") {
      run_for(node::WriteSync::missing_time_max);
      CHECK_FALSE(nodes[1]->freshness().has_gap());
      CHECK(judge(1, record) == Verdict::fallback);
    }
    SUBCASE("the majority is lost") {
      cut_off = faulty = {1};
      run_for(2s);
      CHECK(judge(1, record) == Verdict::unusable);
    }
  }

  TEST_CASE("idle nodes whose gap waits for a dead member renew no leases") {
    SyncRig rig(6);
    const auto record = rig.cache(0);
    rig.idle = {0, 1, 2, 3, 4, 5};
    rig.cut_off = rig.faulty = {5};
    for (std::size_t index = 0; index < 5; ++index) rig.start(index, rig.nodes[index]->snapshot());
    rig.run_for(30s);
    const std::size_t before = rig.message_count;
    rig.run_for(30s);
    CHECK(rig.message_count - before < 100);
    CHECK(rig.nodes[0]->freshness().has_gap());
    rig.cut_off = rig.faulty = {};
    rig.run_for(5s);
    CHECK(!rig.nodes[0]->freshness().has_gap());
    CHECK(rig.read(0, record) == Verdict::fresh);
  }

  TEST_CASE_FIXTURE(SyncRig, "a member that has left delays no write, although it still asks") {
    left = 2;
    run_for(1s);
    CHECK(write(0) == 0s);
  }

  TEST_CASE("a missing member does not count once another has its address") {
    SyncRig rig(4);
    rig.has_one_address = true;
    rig.cut_off = rig.faulty = {0, 1};
    rig.run_for(3s);
    CHECK(rig.judge(2, rig.cache(2)) == Verdict::fresh);
  }

  TEST_CASE_FIXTURE(SyncRig, "a write that may take effect late is logged again") {
    nodes[0]->write(now, std::array{content::attempt_of(policy.subject.item)});
    run_for(1s);
    const auto record = cache(1);
    run_for(node::WriteSync::attempt_repeat_delay);
    CHECK(judge(1, record) == Verdict::fallback);
  }

  TEST_CASE("a push has the documented bytes, and no part of it decodes") {
    const Bytes bytes = node::encode_write_message(node::WritePush{{{7, 3}, true, {0x0104}}});
    CHECK(to_hex(bytes) == "95020703c3c4080401000000000000");
    for (std::size_t size = 0; size < bytes.size(); ++size)
      CHECK_FALSE(node::decode_write_message(ByteView(bytes).first(size)).has_value());
  }
}
