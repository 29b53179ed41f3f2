// A registrar's record of the nodes that want a blob.
#include "transfer/claims/wanter_table.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

using Contact = WanterTable::Contact;
NodeId node(int number) { return {{static_cast<std::byte>(number)}}; }

struct Wanters {
  std::vector<NodeId> want(int number, std::uint64_t received, ShortName banned = 0) {
    REQUIRE(table.touch(now, node(number), 1) == Contact::accepted);
    return table.record_want(now, node(number), {1, 1, 0, {}, {}, {}, received, banned}, fetched);
  }
  /// Nodes 1 to 4 receive 1,000 bytes in a second, and node 5 receives `bytes`.
  void download(std::uint64_t bytes) {
    for (int i = 1; i <= 5; ++i) want(i, 1);
    now += 1s;
    for (int i = 1; i <= 5; ++i) want(i, 1 + (i == 5 ? bytes : 1000));
  }

  TimePoint now{1000s};
  std::uint64_t fetched = 0;
  WanterTuning tuning;
  WanterTable table{tuning};
};

}  // namespace

TEST_SUITE("transfer/wanter_table") {
  TEST_CASE_FIXTURE(Wanters, "a node is slow below the tuned share of the median rate") {
    bool is_slow = true;
    SUBCASE("half by default") {}
    SUBCASE("a quarter") {
      tuning.slow_rate_share = 0.25;
      is_slow = false;
    }
    download(499);
    CHECK(table.is_slow(now, node(5)) == is_slow);
    CHECK_FALSE(table.is_slow(now + 2499ms, node(1)));
    CHECK(table.is_slow(now + 2500ms, node(1)));  // it has stopped reporting
  }

  TEST_CASE_FIXTURE(Wanters, "two accusers make a node slow until one of them retracts") {
    want(1, 0);
    CHECK(want(2, 0, short_name(node(1))).empty());
    CHECK(want(3, 0, short_name(node(1))) == std::vector{node(1)});
    CHECK(table.is_slow(now, node(1)));
    CHECK(want(3, 0).empty());
    CHECK_FALSE(table.is_slow(now, node(1)));
  }

  TEST_CASE_FIXTURE(Wanters, "a restart clears a node's state, and older messages are rejected") {
    want(1, 0);
    table.record_done(node(1), ExtentIndex{3});
    CHECK(table.is_available(ExtentIndex{3}, true));
    CHECK(table.touch(now, node(1), 2) == Contact::restarted);
    CHECK_FALSE(table.is_available(ExtentIndex{3}, true));
    CHECK(table.touch(now, node(1), 1) == Contact::rejected);
  }

  TEST_CASE_FIXTURE(Wanters, "a request waits until it is granted in full or withdrawn by its id") {
    want(1, 0);
    table.record_request(node(1), {.request = 7, .count = 2});
    table.record_grant(node(1), 100, {{ExtentIndex{0}, 1}});
    table.record_request(node(1), {.request = 6, .count = 0});
    REQUIRE(table.is_waiting(node(1)));
    SUBCASE("granted") { table.record_grant(node(1), 100, {{ExtentIndex{1}, 1}}); }
    SUBCASE("withdrawn") { table.record_request(node(1), {.request = 7, .count = 0}); }
    CHECK_FALSE(table.is_anyone_waiting());
  }

  TEST_CASE_FIXTURE(Wanters, "a silent node expires after 5 s, or later if the registrar paused") {
    want(1, 0);
    CHECK(table.next_expiry() == now + 5s);
    table.postpone_expiry(now + 7s);
    CHECK(table.expire(now + 6999ms).empty());
    CHECK(table.expire(now + 7s) == std::vector{node(1)});
    CHECK(table.all().empty());
  }

  TEST_CASE_FIXTURE(Wanters, "a node that arrives 2 MiB late catches up until it has extent 0") {
    want(1, 0);
    fetched = 2 * limits::MiB;
    want(1, 0);
    want(2, 0);
    CHECK_FALSE(table.is_catching_up(table.at(node(1))));
    CHECK(table.is_catching_up(table.at(node(2))));
    table.record_done(node(2), ExtentIndex{0});
    CHECK_FALSE(table.is_catching_up(table.at(node(2))));
  }
}
