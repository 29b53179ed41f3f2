// Which waiting node is granted which extent. The concurrency limit starts at one.
#include "transfer/claims/grant_policy.hpp"

#include "unit/transfer/claims/claim_parts.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;
using limits::MiB;

namespace {

struct Policy : test::ClaimParts {
  void ask(int number, std::uint64_t upstream_bytes = 0, bool logged_in = false) {
    REQUIRE(wanters.touch(now, node(number), 1) == WanterTable::Contact::accepted);
    wanters.record_request(node(number), {1, 1, upstream_bytes, 1, false, logged_in, link_full});
  }
  /// The number of the node that is chosen; 0: none.
  int chosen() {
    (void)policy.measure_load(now);
    const auto grant = policy.choose(now).grant;
    return grant ? static_cast<int>(grant->node.bytes[0]) : 0;
  }

  bool link_full = false;
  GrantPolicy policy{tuning.grants, claims, wanters, pace, rates};
};

}  // namespace

TEST_SUITE("transfer/grant_policy") {
  TEST_CASE_FIXTURE(Policy, "grants begin 3 ms after the first request") {
    CHECK_FALSE(policy.open(now));
    policy.note_request(now);
    policy.note_request(now + 2ms);
    CHECK(policy.opens_at() == now + 3ms);
    CHECK_FALSE(policy.open(now + 2ms));
    CHECK(policy.open(now + 3ms));
    CHECK_FALSE(policy.opens_at());
  }

  TEST_CASE_FIXTURE(Policy, "lost claims outweigh a login, a login bytes, and bytes the id") {
    ask(1, 200);
    ask(2, 100);
    ask(3, 100);
    CHECK(chosen() == 2);
    ask(4, 900, true);
    CHECK(chosen() == 4);
    wanters.record_lost_claim(node(4));
    CHECK(chosen() == 2);
  }

  TEST_CASE_FIXTURE(Policy, "only an interrupted extent is granted beyond the limit") {
    fetch(1, 0, MiB);
    fetch(2, 1, MiB);
    ask(3);
    CHECK(chosen() == 0);
    claims.interrupt(ExtentIndex{0});
    REQUIRE(chosen() == 3);
    CHECK(policy.choose(now).grant->extent == ExtentIndex{0});
  }

  TEST_CASE_FIXTURE(Policy, "a finishing fetcher continues until its rotation is due") {
    fetch(2, 0, 15 * MiB);
    int expected = 2;
    std::uint64_t lead = 32 * MiB;  // one more extent makes exactly 48 MiB
    SUBCASE("within the rotation") {}
    SUBCASE("beyond it") { lead += 1, expected = 1; }
    SUBCASE("beyond it on full links") { lead += 1, link_full = true; }
    SUBCASE("with a shorter rotation") { tuning.grants.rotation_bytes = 32 * MiB, expected = 1; }
    ask(1);
    ask(2, lead);
    REQUIRE(chosen() == expected);
    CHECK(policy.choose(now).grant->is_queued == (expected == 2));
  }

  TEST_CASE_FIXTURE(Policy, "a claim that blocks readers moves to a fetcher that wants more") {
    fetch(1, 0, 0);
    fetch(2, 1, 0);
    now += 2s;
    fetch(1, 0, 1000);
    fetch(2, 1, 8 * MiB);
    set_total_rate(8 * MiB);
    ask(3);
    CHECK_FALSE(policy.take_over_blocking_claim(now));  // node 3 has no warm connection
    ask(2);
    const auto grant = policy.take_over_blocking_claim(now);
    REQUIRE(grant);
    CHECK(grant->node == node(2));
    CHECK(grant->extent == ExtentIndex{0});
  }

  TEST_CASE_FIXTURE(Policy, "brief claims overlap if the blob can afford the logins") {
    fetch(1, 0, MiB);
    const ExtentClaims::Claim& claim = claims.all().at(ExtentIndex{0});
    CHECK(policy.should_overlap(now + 499ms, claim));
    CHECK_FALSE(policy.should_overlap(now + 500ms, claim));
    ask(1, 0, true);  // two logins are 4 extra requests; 18 extents and a login are 20 necessary
    CHECK(policy.should_overlap(now, claim));
    tuning.grants.requests_per_extra = 6;
    CHECK_FALSE(policy.should_overlap(now, claim));
  }
}
