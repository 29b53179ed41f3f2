// Which cached answers may be served, and which reads share a request.
#include "content/versions/version_table.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

using content::Subject;
using CoverageState = content::Coverage::State;
using mirror::VersionTable;

/// A node without records, whose store has one object. Its version is its size.
struct VersionRig {
  content::Freshness freshness;
  VersionTable table{freshness, [this](const VersionTable::FlightId&) { learn_write(); }};
  mirror::VersionQuery query{sha256_of({}), {Subject::of_object("b", "a/k"), 5min, 1h}, "store"};
  TimePoint now{1h};
  std::uint64_t write_count = 0;
  std::uint64_t version = 1;
  unsigned status = 200;

  VersionRig() { freshness.set_coverage({CoverageState::current}); }
  void learn(content::SubjectId id) {
    freshness.add_write(id, std::uint64_t{1} << write_count++, freshness.mark_time(now));
  }
  void learn_write() { learn(query.policy.subject.item); }

  /// A flight whose request to the store is under way.
  VersionTable::FlightId ask() {
    const auto id = table.join(now, query);
    while (table.next(now, id) == VersionTable::Step::ask_cluster)
      static_cast<void>(table.handle_shared(now, id, std::nullopt));
    return id;
  }
  mirror::Resolution answer(const VersionTable::FlightId& id) {
    mirror::Resolution resolution{nullptr, status, mirror::MirrorError::unavailable, {}};
    if (status == 200)
      resolution = {mirror::known_version({version, "\"e\"", 1, {}}, nullptr), 200, {}, {}};
    static_cast<void>(table.handle_server(now, id, resolution, now));
    REQUIRE(table.next(now, id) == VersionTable::Step::land);
    return table.land(id).resolution;
  }
  /// The version, or else the status.
  std::uint64_t read() {
    const auto cached = table.find(now, query);
    const mirror::Resolution resolution = cached ? *cached : answer(ask());
    return resolution.known ? resolution.known->version.size : resolution.status;
  }
};

}  // namespace

TEST_SUITE("content/version_table") {
  TEST_CASE_FIXTURE(VersionRig, "a write outdates a version within the same millisecond") {
    for (std::uint64_t written = 1; written < 5; ++written) {
      version = written;
      learn_write();
      CHECK(read() == written);
      version = 99;
      CHECK(read() == written);
    }
  }

  TEST_CASE_FIXTURE(VersionRig, "a read joins a request only if that cannot predate a write") {
    const auto first = ask();
    CHECK(table.join(now, query) == first);
    SUBCASE("a write") { learn_write(); }
    SUBCASE("a failed write") { learn(content::attempt_of(query.policy.subject.item)); }
    SUBCASE("a silent member") { freshness.set_coverage({CoverageState::partial}); }
    SUBCASE("a gap") { freshness.set_gap(freshness.mark_time(now)); }
    CHECK(table.join(now, query) != first);
    answer(first);
    CHECK_FALSE(table.find(now, query));
  }

  TEST_CASE_FIXTURE(VersionRig, "an expiry ends earlier shared answers, and no later ones") {
    SUBCASE("with revalidate") {}
    SUBCASE("without") { query.policy.revalidate.reset(); }
    const auto value = answer(ask()).to_shared().value_or(content::NamedBlob());
    table.expire(now);
    now += 10s;
    const auto step_after_answer = [&](Duration shared_for) {
      const auto id = table.join(now, query);
      REQUIRE(table.next(now, id) == VersionTable::Step::ask_cluster);
      static_cast<void>(
          table.handle_shared(now, id, content::SharedAnswer{value, 1min - shared_for}));
      const auto step = table.next(now, id);
      if (step == VersionTable::Step::ask_server) answer(id);
      table.clear();
      return step;
    };
    CHECK(step_after_answer(11s) == VersionTable::Step::ask_server);
    CHECK(step_after_answer(9s) == VersionTable::Step::land);
  }

  TEST_CASE_FIXTURE(VersionRig, "zones that were passed over are searched when the store fails") {
    query.has_record = true;
    query.policy.stale_if_error = {};
    const auto id = table.join(now, query);
    REQUIRE(table.next(now, id) == VersionTable::Step::find_record);
    CHECK(table.record_query(now, id).can_use_server);
    content::RecordSearch search;
    search.is_first = search.has_skipped_zones = true;
    static_cast<void>(table.handle_record(now, id, search, std::nullopt));
    REQUIRE(table.next(now, id) == VersionTable::Step::ask_server);
    static_cast<void>(
        table.handle_server(now, id, {nullptr, 503, mirror::MirrorError::unavailable, {}}, now));
    REQUIRE(table.next(now, id) == VersionTable::Step::find_record);
    CHECK_FALSE(table.record_query(now, id).can_use_server);
  }

  TEST_CASE_FIXTURE(VersionRig, "an outage serves the last version unless a write may be newer") {
    read();
    now += 6min;
    std::uint64_t expected = 503;
    SUBCASE("a failed write") {
      learn(content::attempt_of(query.policy.subject.item));
      expected = 1;
    }
    SUBCASE("a write") { learn_write(); }
    SUBCASE("a gap") { freshness.set_gap(freshness.mark_time(now)); }
    SUBCASE("after stale_if_error") { now += 1h; }
    SUBCASE("a refusal") {
      status = 403;
      CHECK(read() == 403);
    }
    status = 503;
    CHECK(read() == expected);
  }

  TEST_CASE_FIXTURE(VersionRig, "a change at the store is logged once, and its version is cached") {
    read();
    now += 6min;
    version = 2;
    CHECK(read() == 2);
    CHECK(table.find(now, query));
    now += 6min;
    read();
    CHECK(write_count == 1);
  }

  TEST_CASE_FIXTURE(VersionRig, "a dropped write outdates the older answers of its scope only") {
    read();
    const auto drop = [this](std::string_view key) {
      freshness.add_write(Subject::of_object("b", key).item, 1, freshness.mark_time(now));
      freshness.drop_write(Subject::of_object("b", key).item, 1);
    };
    drop("other/k");
    CHECK(table.find(now, query));
    drop("a/other");
    CHECK_FALSE(table.find(now, query));
  }

  TEST_CASE_FIXTURE(VersionRig, "another node's answer counts by its writes, and not by its age") {
    learn_write();
    now += 1min;
    CHECK_FALSE(freshness.adopt(now, query.policy.subject, now, 0s, {0, true}));
    const auto evidence = freshness.adopt(now, query.policy.subject, now, 2min, {1, true});
    CHECK(freshness.judge(now, query.policy, evidence) == content::Freshness::Verdict::fresh);
  }

  TEST_CASE("a write changes the listing of every prefix of its key") {
    for (const std::string key : {"k", "a/b/c/d/e/f/k", "/a//b/", "a/"}) {
      const auto changed = Subject::changed_by("b", key);
      for (std::size_t size = 0; size <= key.size(); ++size)
        CHECK(std::ranges::count(changed, Subject::of_listing("b", key.substr(0, size)).item) == 1);
      CHECK(std::ranges::count(changed, Subject::of_listing("b", "other/").item) == 0);
    }
  }
}
