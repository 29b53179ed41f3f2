// A registrar's record of the claims on a blob's extents.
#include "transfer/claims/extent_claims.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;
using limits::MiB;

namespace {

constexpr NodeId one{{std::byte{1}}}, two{{std::byte{2}}};
constexpr ExtentIndex first{0}, second{1};

/// Node `one` has just been granted the first extent of a large blob.
struct Claimed {
  Claimed() {
    claims.learn_size(8 * limits::extent_bytes, false);
    claim = claims.grant(start, one, 1, first);
  }
  /// Reports `step` more bytes every 500 ms, and returns the age at which the claim expires.
  Duration lifetime(std::uint64_t step, double fair_rate = 0) {
    for (std::uint64_t i = 1;; ++i) {
      const Duration age = static_cast<int>(i) * 500ms;
      REQUIRE(claims.progress(start + age, one, 1, {claim, i * step}));
      if (!claims.expire(start + age, fair_rate).empty()) return age;
    }
  }

  TimePoint start{1000s};
  ClaimExpiryTuning tuning;
  ExtentClaims claims{tuning};
  ExtentClaim claim;
};

}  // namespace

TEST_SUITE("transfer/extent_claims") {
  TEST_CASE_FIXTURE(Claimed, "a silent claim expires, and its extent is interrupted until taken") {
    CHECK(claims.next_expiry() == start + 2s);
    CHECK_FALSE(claims.renew(start + 1999ms, two, 1, {first, 2}));
    CHECK(claims.expire(start + 2s, 0) == std::vector{one});
    CHECK(claims.interrupted().contains(first));
    CHECK(claims.grant(start + 2s, two, 1, first).attempt == 2);
    CHECK(claims.takeovers() == 1);
    claims.prune_interrupted([](ExtentIndex) { return false; });
    CHECK(claims.interrupted().empty());
  }

  TEST_CASE_FIXTURE(Claimed, "a reporting claim ends when it stalls or outlives its lifetime") {
    constexpr std::uint64_t step = limits::block_bytes / 8;  // counts as growth every 4 s
    SUBCASE("a trickle") { CHECK(lifetime(1) == 500ms + 5s); }
    SUBCASE("a trickle with a tuned timeout") {
      tuning.stall_timeout = 1s;
      CHECK(lifetime(1) == 500ms + 1s);
    }
    SUBCASE("steady growth") { CHECK(lifetime(step) == 60s); }
    SUBCASE("all nodes need 64 s") { CHECK(lifetime(step, limits::extent_bytes / 64.0) == 128s); }
    SUBCASE("all nodes need hours") { CHECK(lifetime(step, 1) == 240s); }
  }

  TEST_CASE_FIXTURE(Claimed, "only a later attempt takes over, and inherited bytes count once") {
    REQUIRE(claims.progress(start, one, 1, {claim, 3 * MiB}));
    CHECK_FALSE(claims.confirm(start + 999ms, two, 1, {first, 2}, 1s));
    CHECK_FALSE(claims.confirm(start + 1s, two, 1, {first, 1}, 1s));
    CHECK(claims.confirm(start + 1s, two, 1, {first, 2}, 1s));
    REQUIRE(claims.progress(start + 1s, two, 1, {{first, 2}, 3 * MiB}));
    CHECK(claims.fetched_bytes() == 3 * MiB);
    claims.complete(first);
    CHECK(claims.fetched_bytes() == limits::extent_bytes);
  }

  TEST_CASE_FIXTURE(Claimed, "a queued claim starts when the node's running claim ends") {
    REQUIRE(claims.confirm(start, one, 1, {second, 1}, 1s));
    CHECK(claims.expire(start + 500ms, 0).empty());
    CHECK(claims.all().at(second).is_queued);
    claims.complete(first);
    CHECK(claims.expire(start + 1s, 0).empty());
    CHECK_FALSE(claims.all().at(second).is_queued);
    CHECK(claims.all().at(second).since == start + 1s);
  }

  TEST_CASE_FIXTURE(Claimed, "an extent is not free while refused or while the blob is streamed") {
    claims.refuse(start, second);
    CHECK_FALSE(claims.is_free(second));
    CHECK(claims.expire(start + 1s, 0).empty());
    CHECK(claims.is_free(second));
    claims.learn_size(std::nullopt, true);
    CHECK_FALSE(claims.is_free(second));
  }
}
