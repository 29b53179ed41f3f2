// The activity record: one line for each download, and tables that stay bounded.
#include "node/activity/activity.hpp"

#include "node/activity/traffic_history.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace waggle::node {
namespace {

using content::Source;
using ActivityLines = std::vector<std::string>;

struct ActivityFixture {
  Activity::Environment environment() {
    return {[this] { return now; }, [this] { return to_seconds(now.time_since_epoch()); },
            [this](const ops::Event& event, std::string_view) { lines.push_back(event.message); },
            [](const ops::Event&) {}};
  }
  void pass_second(Downloads::SwarmState state = Downloads::SwarmState::closed) {
    now += std::chrono::seconds(1);
    downloads.tick([state](SwarmId, const Digest&) { return state; });
  }
  void join(SwarmId id, std::uint64_t size, const content::ContentLabel& label,
            Downloads::Role role = Downloads::Role::whole) {
    activity.swarm_joined(id, label, role);
    downloads.set_size(id, size);
  }
  void fill(SwarmId id, std::uint64_t size, Source source) {
    for (std::uint32_t i = 0; i < BlobLayout(size).chunk_count(); ++i)
      downloads.add_chunk(id, ChunkIndex{i}, source);
  }

  TimePoint now{};
  ActivityLines lines;
  Activity activity{environment()};
  Downloads& downloads = *activity.downloads();
  const Digest digest = sha256_of(as_bytes(std::string_view("abc")));  // FIPS 180-2: ba7816bf...
  const content::ContentLabel layer{"r.test/app:1", content::Protocol::oci, digest};
  const content::ContentLabel object{"s3://b/k", content::Protocol::object, {}, 3 * limits::MiB};
  const SwarmId swarm{1};
};

}  // namespace

TEST_SUITE("node/activity") {
  TEST_CASE_FIXTURE(ActivityFixture, "a swarm has one line, however many clients join it") {
    join(swarm, 2 * limits::MiB, layer);
    fill(swarm, limits::MiB, Source::peer);
    activity.swarm_joined(swarm, layer, Downloads::Role::whole);
    pass_second(Downloads::SwarmState::running);
    const ops::DownloadInfo half = downloads.swarm_infos().at(swarm);
    const std::size_t cells = BlobLayout(limits::MiB).chunk_count();
    CHECK(half.chunks == std::string(cells, 'p') + std::string(cells, '.'));
    CHECK(half.bytes_per_second == limits::MiB);
    fill(swarm, 2 * limits::MiB, Source::upstream);
    downloads.completed(swarm);
    activity.swarm_joined(swarm, layer, Downloads::Role::whole);
    pass_second();
    CHECK(lines == ActivityLines{"downloaded r.test/app:1 (sha256:ba7816bf8f01): 2.0 MiB in 1.00 s "
                                 "(1.0 MiB from peers, 1.0 MiB from upstream)"});
    CHECK(activity.names().find(digest) == "r.test/app:1");
    CHECK(downloads.swarm_infos().empty());
  }

  TEST_CASE_FIXTURE(ActivityFixture, "the chunk map of a large blob is folded") {
    join(swarm, 4096 * limits::MiB, layer);
    for (std::uint32_t i = 0; i < BlobLayout(4096 * limits::MiB).chunk_count() / 4; ++i)
      downloads.add_chunk(swarm, ChunkIndex{i}, Source::upstream);
    CHECK(downloads.swarm_infos().at(swarm).chunks == std::string(64, 'u') + std::string(192, '.'));
  }

  TEST_CASE_FIXTURE(ActivityFixture,
                    "a failed download and the request that it fails share a line") {
    activity.swarm_joined(swarm, layer, Downloads::Role::whole);
    downloads.upstream_failed(swarm, "r.test answered 500");
    CHECK(downloads.failed(swarm, Download::Outcome::failed, "no node holds it"));
    activity.request_failed(
        {Failure::Kind::fallback, layer.name, digest, layer.protocol, "?", 404});
    pass_second();
    REQUIRE(lines.size() == 1);
    CHECK(lines[0].ends_with("failed after 0 B in 0.00 s: no node holds it: r.test answered 500"));
    const Failure* failure = activity.failures().last_of("r.test/app");
    REQUIRE(failure != nullptr);
    CHECK(failure == activity.failures().last_of(digest));
    CHECK(failure->kind == Failure::Kind::fallback);
    CHECK(failure->cause == "no node holds it: r.test answered 500");
    CHECK(activity.failures().last_of("r.test/ap") == nullptr);
    CHECK(activity.failures().last_of("r.test") == nullptr);
  }

  TEST_CASE_FIXTURE(ActivityFixture, "a swarm that closes unfinished is reported as stopped") {
    join(swarm, limits::MiB, layer);
    pass_second();
    REQUIRE(lines.size() == 1);
    CHECK(lines[0].ends_with("no client reads it any more"));
  }

  TEST_CASE_FIXTURE(ActivityFixture, "range reads of an object and its segments share a line") {
    {
      content::ReadReport first(activity.downloads(), object);
      join(swarm, limits::MiB, {object.name, object.protocol, digest}, Downloads::Role::part);
      fill(swarm, limits::MiB, Source::peer);
      downloads.completed(swarm);
      first.served(Source::peer, limits::MiB);
    }
    content::ReadReport(activity.downloads(), object).served(Source::local, limits::MiB);
    {
      content::ReadReport last(activity.downloads(), object);
      last.needs_network();
      pass_second();
      pass_second();
      last.received_from_upstream(limits::MiB);
      last.served(Source::upstream, limits::MiB);
      CHECK(lines.empty());
    }
    content::ReadReport(activity.downloads(), object).served(Source::local, 3 * limits::MiB);
    pass_second();
    CHECK(lines == ActivityLines{"downloaded s3://b/k: 3.0 MiB in 2.00 s (1.0 MiB from peers, "
                                 "1.0 MiB from upstream, 1.0 MiB from the cache)"});
    CHECK(downloads.read_infos().empty());
  }

  TEST_CASE_FIXTURE(ActivityFixture, "a direct read says why it bypassed the cluster") {
    activity.direct_read(object, "this node is paused").received_from_upstream(10);
    pass_second();
    REQUIRE(lines.size() == 1);
    CHECK(lines[0].ends_with("because this node is paused"));
    REQUIRE(activity.failures().last_of("s3://b") != nullptr);
    CHECK(activity.failures().last_of("s3://b")->kind == Failure::Kind::passed_through);
  }

  TEST_CASE_FIXTURE(ActivityFixture, "a flood of failures fills neither the log nor the memory") {
    for (std::size_t i = 0; i <= FailureTable::entries_max; ++i)
      activity.request_failed({Failure::Kind::failed, "s3://b/" + std::to_string(i)});
    CHECK(lines.size() == limits::log_lines_burst);
    CHECK(activity.failures().last_of("s3://b/0") == nullptr);
    CHECK(activity.failures().last_of("s3://b/1") != nullptr);
    for (std::size_t i = 0; i < 2 * EventLog::infos_max; ++i)
      activity.publish({ops::EventType::member, ops::EventLevel::info, "joined"});
    const std::vector<ops::Event> kept = activity.events().after(0);
    CHECK(kept.size() == EventLog::infos_max + EventLog::warnings_max);
    CHECK(kept.front().level == ops::EventLevel::warning);
    CHECK(activity.events().after(kept.back().id - 1).size() == 1);
  }

  TEST_CASE("the oldest names make room for new ones") {
    ContentNames names;
    const std::string name(ContentNames::memory_bytes_max / 3, 'n');
    const auto digest = [](std::string_view text) { return sha256_of(as_bytes(text)); };
    for (const char* text : {"a", "b", "b", "c"}) names.set(digest(text), name);
    CHECK(names.find(digest("a")).empty());
    CHECK(names.find(digest("b")).size() == name.size());
  }

  TEST_CASE("the history holds the bytes of each interval, for ten minutes") {
    TrafficHistory history;
    for (std::uint64_t i = 1; i <= 400; ++i)
      history.add(2.0 * double(i), {{i, 2 * i, 3 * i}, 4 * i});
    const ops::HistoryInfo info = history.info();
    CHECK(double(info.samples.size()) * info.interval_seconds == 600);
    CHECK(info.samples.back().time == 800);
    CHECK(info.samples.front().traffic.received.upstream == 3);
    CHECK(info.samples.front().traffic.uploaded == 4);
  }
}

}  // namespace waggle::node
