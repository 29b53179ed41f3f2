// Verdicts of upstream about callers, and how long they hold.
#include "mirror/access_table.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint start{1000s};
const AccessVerdict yes{true, 0, {}};
const AccessVerdict no{false, 401, "Bearer realm=\"x\""};

}  // namespace

TEST_SUITE("mirror/access_table") {
  TEST_CASE("a yes holds 60 s, a no 5 s, and each is one caller's for one thing") {
    AccessTable table;
    const auto ann = access_key("Bearer a", "r.test/v2/app/blobs/1");
    const auto bob = access_key("Bearer b", "r.test/v2/app/blobs/1");
    const auto other = access_key("Bearer a", "r.test/v2/app/blobs/2");
    table.put(start, ann, yes);
    table.put(start, bob, no);
    CHECK(table.find(start + 59s, ann)->allowed);
    CHECK_FALSE(table.find(start + 60s, ann));
    CHECK(table.find(start + 4s, bob)->status == 401);
    CHECK(table.find(start + 4s, bob)->challenge == no.challenge);
    CHECK_FALSE(table.find(start + 5s, bob));
    CHECK_FALSE(table.find(start, other));
    CHECK(access_key("a", "b") != access_key("", "ab"));
  }

  TEST_CASE("while upstream is down the last yes holds 10 minutes, a no never becomes one") {
    AccessTable table;
    const auto ann = access_key("a", "x");
    table.put(start, ann, yes);
    CHECK(table.last_approval(start + 9min, ann));
    CHECK_FALSE(table.last_approval(start + 10min, ann));
    table.put(start, ann, no);
    CHECK_FALSE(table.last_approval(start, ann));
    CHECK_FALSE(table.last_approval(start, access_key("b", "x")));
  }

  TEST_CASE("when it is full the oldest go, however many come") {
    AccessTable table;
    for (std::size_t i = 0; i <= AccessTable::entries_max; ++i)
      table.put(start + Duration(i), access_key("a", std::to_string(i)), yes);
    CHECK(table.size() <= AccessTable::entries_max);
    CHECK(table.find(start + 1s, access_key("a", std::to_string(AccessTable::entries_max))));
    CHECK_FALSE(table.find(start + 1s, access_key("a", "0")));
  }
}
