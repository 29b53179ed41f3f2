// Which waiting node is granted which extent.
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
    wanters.record_request(node(number), {1, 1, upstream_bytes, 1, false, logged_in});
  }
  /// The number of the node that is chosen; 0: none.
  int chosen() {
    const auto grant = policy.choose(now);
    return grant ? static_cast<int>(grant->node.bytes[0]) : 0;
  }

  GrantPolicy policy{tuning.grants, claims, wanters, rates};
};

}  // namespace

TEST_SUITE("transfer/grant_policy") {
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

  TEST_CASE_FIXTURE(Policy, "only an interrupted extent is granted to a third node") {
    fetch(1, 0, MiB);
    fetch(2, 1, MiB);
    ask(3);
    CHECK(chosen() == 0);
    claims.interrupt(ExtentIndex{0});
    REQUIRE(chosen() == 3);
    CHECK(policy.choose(now)->extent == ExtentIndex{0});
  }

  TEST_CASE_FIXTURE(Policy,
                    "the fetcher gets further extents, and after 1.5 s another node the last one") {
    fetch(2, 0, MiB);
    policy.note_grant(now, {node(2), ExtentIndex{0}});
    set_total_rate(MiB);
    ask(1);
    CHECK(chosen() == 0);
    now += 1500ms;
    REQUIRE(chosen() == 1);
    const GrantPolicy::Grant grant = *policy.choose(now);
    CHECK(grant.extent == ExtentIndex{17});  // of 4 MiB
    SUBCASE("unless the fetcher has gained from parallel requests") {
      fetch(2, 1, MiB);
      fetch(2, 2, MiB);
      CHECK(chosen() == 0);
    }
    SUBCASE("and replaces the fetcher if it is twice as fast") {
      policy.note_grant(now, grant);
      fetch(1, 17, MiB);
      CHECK(chosen() == 0);
      CHECK(policy.outrun_by(now + 2s, grant.extent) == node(2));
      CHECK_FALSE(policy.outrun_by(now + 2100ms, grant.extent));
    }
    ask(2, 1000 * MiB);
    CHECK(chosen() == 2);
  }

  TEST_CASE_FIXTURE(Policy, "a fetcher that has lost a claim makes room for another node") {
    fetch(2, 0, MiB);
    ask(2);
    wanters.record_lost_claim(node(2));
    CHECK(chosen() == 2);
    ask(3);
    CHECK(chosen() == 3);
  }
}
