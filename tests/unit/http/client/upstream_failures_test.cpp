// The table of recent upstream failures.
#include "http/client/upstream_failures.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;

TEST_SUITE("mirror/upstream_failures") {
  TEST_CASE("a failure is reported once, until its subject has worked or it has aged") {
    UpstreamFailures failures;
    std::vector<std::string> heard;
    failures.set_listener([&](const UpstreamFailure& one) { heard.push_back(one.description()); });
    const UpstreamFailure failure{UpstreamFailure::Kind::certificate, "r.test", "app", "expired"};
    const TimePoint start{};
    failures.note(start, "origin", failure);
    failures.note(start, "origin", failure);
    CHECK(heard == std::vector<std::string>{"r.test/app: expired"});
    CHECK(failures.recent(start).size() == 1);
    failures.note_success("origin");
    CHECK(failures.recent(start).empty());
    failures.note(start, "origin", failure);
    CHECK(failures.recent(start + UpstreamFailures::kept_for).empty());
    failures.note(start + UpstreamFailures::kept_for, "origin", failure);
    CHECK(heard.size() == 3);
  }

  TEST_CASE("the table is bounded") {
    UpstreamFailures failures;
    for (std::size_t i = 0; i <= UpstreamFailures::entries_max; ++i)
      failures.note({}, std::to_string(i), {});
    CHECK(failures.recent({}).size() == UpstreamFailures::entries_max);
  }
}
