// The rules of declared pins that the simulated clusters do not reach: specs, quotas and limits.
#include "control/declared/pin_reporter.hpp"
#include "control/reports/node_report.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

using namespace waggle;
using namespace waggle::node;
using namespace std::chrono_literals;

namespace {

DeclaredPin pin_with(const nlohmann::json& spec, const std::string& name = "a") {
  const nlohmann::json metadata{
      {"namespace", "ml"}, {"name", name},           {"uid", "1"},
      {"generation", 1},   {"resourceVersion", "1"}, {"creationTimestamp", name}};
  return DeclaredPin::read({{"metadata", metadata}, {"spec", spec}}).second;
}

/// The key also orders the records by age.
PinRecordPtr record_of(const std::string& key, std::uint64_t bytes, const char* version = "v1") {
  return std::make_shared<const PinRecord>(PinRecord{.key = {key + "/uid"},
                                                     .content = {"hf:a/b"},
                                                     .created = key,
                                                     .version = version,
                                                     .bytes = bytes});
}

/// A keeper whose tenants may hold 100 bytes each, and 150 together.
struct QuotaNode {
  PinKeeper::Actions want(const std::vector<PinRecordPtr>& records) {
    WantedPins wanted;
    for (const PinRecordPtr& record : records) wanted[record->key] = record;
    keeper.set_wanted(wanted);
    return step();
  }
  PinKeeper::Actions finish(const PinRecordPtr& record, std::uint64_t bytes) {
    held[record->owner()] = {record->version, bytes, true};
    keeper.set_held(held);
    keeper.handle_job_end(now, record->owner(), std::nullopt);
    return step();
  }
  PinKeeper::Actions step() {
    PinKeeper::Actions actions = keeper.advance(now += 1h);
    for (const std::string& owner : actions.release) held.erase(owner);
    return actions;
  }
  [[nodiscard]] bool lacks_room(const PinRecordPtr& record) const {
    const auto& problem = keeper.report().rows.at(record->stamp()).problem;
    return problem && problem->cause == FailureCause::no_room;
  }

  PinKeeper keeper{{"n1", "waggle", 100, 150}};
  HeldPins held;
  TimePoint now;
};

}  // namespace

TEST_SUITE("control/declared") {
  TEST_CASE("an invalid spec names its field") {
    const auto selector = [](const char* key, const char* test) {
      return nlohmann::json{{"matchExpressions", {{{"key", key}, {"operator", test}}}}};
    };
    const std::vector<std::pair<nlohmann::json, std::string>> rows{
        {{{"source", "hf:"}}, "spec.source"},
        {{{"source", "sha256:" + std::string(64, 'a')}}, "spec.source"},
        {{{"source", "nginx"}, {"include", {"*"}}}, "spec.include"},
        {{{"secretName", "../../other/secrets/token"}}, "spec.secretName"},
        {{{"nodeSelector", selector("pool", "In")}}, "spec.nodeSelector"},
        {{{"nodeSelector", selector("ml.pin.waggle.dev/a", "Exists")}}, "label of a Pin"},
        {{{"refresh", "soon"}}, "spec.refresh"},
        {{{"refresh", "9s"}}, "at least 10s"},
        {{{"minReady", "101%"}}, "spec.minReady"},
        {{{"minReady", -1}}, "spec.minReady"},
        {{{"exclude", {std::string(8000, 'x')}}}, "7 KiB"}};
    for (const auto& [fields, words] : rows) {
      nlohmann::json spec{{"source", "hf:org/model"}};
      spec.update(fields);
      CAPTURE(words);
      CHECK(pin_with(spec).spec.problem.contains(words));
    }
    const nlohmann::json labelling{{"source", "hf:org/model"}, {"labelNodes", true}};
    CHECK(pin_with(labelling, std::string(63, 'a')).spec.problem.empty());
    CHECK(pin_with(labelling, std::string(64, 'a')).spec.problem.contains("63"));
  }

  TEST_CASE("minReady rounds a share up, and asks for no more nodes than there are") {
    CHECK(pin_with({{"source", "nginx"}}).spec.needed_of(7) == 7);
    CHECK(pin_with({{"source", "nginx"}, {"minReady", "95%"}}).spec.needed_of(21) == 20);
    CHECK(pin_with({{"source", "nginx"}, {"minReady", 3}}).spec.needed_of(7) == 3);
    CHECK(pin_with({{"source", "nginx"}, {"minReady", 3}}).spec.needed_of(2) == 2);
  }

  TEST_CASE("a record has no signature of a URL, yet another signature is other content") {
    const auto content = [](const std::string& query) {
      return pin_with({{"source", "https://store.example/a.bin?sig=" + query}}).spec.content;
    };
    CHECK_FALSE(PinRecord{{"ml/a/1"}, content("hush")}.encode().contains("hush"));
    CHECK(content("one") != content("two"));
  }

  TEST_CASE("a tenant's quota counts what its Pins hold and fetch, and waggle's own have none") {
    QuotaNode node;
    const auto first = record_of("a/1", 60);
    const auto second = record_of("a/2", 60);
    const auto other = record_of("b/1", 90);
    const auto last = record_of("c/1", 1);
    const auto own = record_of("waggle/1", 5000);
    CHECK(node.want({first, second, other, last, own}).fetch == std::vector{first, other, own});
    CHECK(node.lacks_room(second));
    CHECK(node.lacks_room(last));
    CHECK(node.finish(first, 60).fetch.empty());
    const PinKeeper::Actions actions = node.want({second, other, own});
    CHECK(actions.release == std::vector{first->owner()});
    CHECK(actions.fetch == std::vector{second});
    CHECK_FALSE(node.lacks_room(second));
  }

  TEST_CASE("content that its origin has understated is released, and not fetched again") {
    QuotaNode node;
    const auto record = record_of("a/1", 1);
    CHECK(node.want({record}).fetch.size() == 1);
    const PinKeeper::Actions actions = node.finish(record, 101);
    CHECK(actions.release == std::vector{record->owner()});
    CHECK(actions.fetch.empty());
    CHECK(node.want({record}).fetch.empty());
    CHECK(node.lacks_room(record));
  }

  TEST_CASE("the old version stays until the new one is whole, also if that exceeds the quota") {
    QuotaNode node;
    const auto old = record_of("a/1", 80);
    node.want({old});
    node.finish(old, 80);
    CHECK(node.want({record_of("a/1", 101, "v2")}).fetch.empty());
    const auto fitting = record_of("a/1", 100, "v3");
    CHECK(node.want({fitting}).fetch.size() == 1);
    CHECK(node.held.contains(old->owner()));
    CHECK(node.finish(fitting, 100).release == std::vector{old->owner()});
  }

  TEST_CASE("a frozen record ends its download and needs no quota, but what is held stays") {
    QuotaNode node;
    const auto held = record_of("a/1", 30);
    const auto fetching = record_of("a/2", 70);
    const auto waiting = record_of("a/3", 70);
    node.want({held, fetching, waiting});
    node.finish(held, 30);
    const auto frozen = [](PinRecord record) {
      record.is_frozen = true;
      return std::make_shared<const PinRecord>(std::move(record));
    };
    const PinKeeper::Actions actions = node.want({frozen(*held), frozen(*fetching), waiting});
    CHECK(actions.cancel == std::vector{fetching->owner()});
    CHECK(actions.release.empty());
    CHECK(actions.fetch == std::vector{waiting});
  }

  TEST_CASE("wrong bytes are fetched again seldom, and other failures every two minutes") {
    const auto attempts_in_a_day = [](FailureCause cause) {
      QuotaNode node;
      const auto record = record_of("a/1", 1);
      std::uint64_t count = node.want({record}).fetch.size();
      const TimePoint end = node.now + 24h;
      for (bool is_running = true; node.now < end; count += is_running ? 1 : 0) {
        if (is_running)
          node.keeper.handle_job_end(node.now, record->owner(), PinProblem{cause, ""});
        is_running = !node.keeper.advance(node.now += 10s).fetch.empty();
      }
      return count;
    };
    CHECK(attempts_in_a_day(FailureCause::corrupt) <= 30);
    CHECK(attempts_in_a_day(FailureCause::other) >= 720);
  }

  TEST_CASE("one tenant's many Pins leave jobs to the others") {
    QuotaNode node;
    std::vector<PinRecordPtr> records{record_of("b/1", 1)};
    for (int number = 0; number < 40; ++number)
      records.push_back(record_of("a/" + std::to_string(number), 1));
    const std::vector<PinRecordPtr> fetched = node.want(records).fetch;
    CHECK(fetched.size() == PinKeeper::namespace_jobs_max + 1);
    CHECK(fetched.back() == records.front());
  }

  TEST_CASE("the newest Pin beyond a namespace's limit is invalid") {
    std::map<std::string, DeclaredPin> pins;
    for (std::size_t number = 0; number <= PinReporter::namespace_pins_max; ++number) {
      const DeclaredPin pin = pin_with({{"source", "nginx"}}, std::to_string(1000 + number));
      pins[pin.key.text] = pin;
    }
    PinReporter reporter;
    const TimePoint now(1h);
    reporter.set_pins(now, pins);
    reporter.set_nodes(now, {});
    reporter.set_records(now, {});
    CHECK(reporter.advance(now, "t").resolve.size() == PinReporter::namespace_resolutions_max);
    reporter.handle_round(now, {});
    const auto statuses = reporter.advance(now, "t").statuses;
    REQUIRE(statuses.size() == 1);
    CHECK(statuses.front().key.name() == "1256");
    CHECK(statuses.front().patch.contains("limit of 256"));
  }

  TEST_CASE("a report carries the Pins' rows, and one without them says so") {
    NodeReport report;
    CHECK_FALSE(NodeReport::decode(report.encode()).value_or(NodeReport{.pins = PinReport()}).pins);
    report.pins = {"n1", {{1, {true}}, {UINT64_MAX, {false, {{FailureCause::denied, "no"}}}}}};
    CHECK(NodeReport::decode(report.encode()).value_or(NodeReport()).pins == report.pins);
  }
}
