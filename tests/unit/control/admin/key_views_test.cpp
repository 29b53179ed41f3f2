// How a key rotation is reported, and when a reload may change the keys.
#include "control/admin/key_views.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <vector>

using namespace waggle;
using namespace waggle::node;
using Outcome = ops::ReloadResult::Outcome;

namespace {

constexpr KeyName k1 = 0x1111;
constexpr KeyName k2 = 0x2222;
constexpr KeyName k3 = 0x3333;
constexpr KeyName k4 = 0x4444;

gossip::Member member(const std::string& name, KeyNames keys) {
  gossip::Member out;
  out.name = name;
  out.keys = keys;
  out.is_self = name == "self";
  return out;
}

}  // namespace

TEST_SUITE("control/key_views") {
  TEST_CASE("sessions belong to the own keys; long lists of names are cut but fully counted") {
    std::vector members = {member("self", {k2, k1})};
    for (int i = 0; i < 70; ++i) members.push_back(member("n" + std::to_string(i), {k1, k3}));
    const auto infos = key_views({k2, k1}, members, {3, 5});
    REQUIRE(infos.size() == 3);
    CHECK(infos[0].id == "2222");
    CHECK(infos[0].sessions == 3);
    CHECK(infos[0].not_accepted_count == 70);
    CHECK(infos[0].not_accepted_by.size() == ops::names_listed_max);
    CHECK(infos[1].sessions == 5);
    CHECK(infos[2].role == "unknown");
    CHECK(infos[2].sessions == 0);
  }

  TEST_CASE("the doctor learns who lacks the primary key and who sends with an unknown one") {
    const std::vector members = {member("self", {k2, k1}), member("a", {k1, 0}),
                                 member("b", {k3, k2}), member("c", {k4, k2})};
    const auto facts = rotation_view({k2, k1}, members, std::chrono::hours(2));
    CHECK(facts.sealing == "2222");
    CHECK(facts.members == 4);
    CHECK(facts.sealed_with_by == 1);
    CHECK(facts.lacking == "a");
    CHECK(facts.mute == "b (key 3333), c (key 4444)");
    CHECK(facts.second == "1111");
    CHECK(facts.second_accepted_by == 2);
    CHECK(facts.two_keys_for == std::chrono::hours(2));
  }

  TEST_CASE("a key change that cuts off a member needs force, and then gives a warning") {
    const std::vector members = {member("self", {k1, 0}), member("a", {k1, 0})};
    const auto harmless = judge_key_change({k1, 0}, {k1, k2}, members, false);
    CHECK(harmless.outcome == Outcome::done);
    CHECK(harmless.warnings.empty());

    const auto refused = judge_key_change({k1, 0}, {k2, k1}, members, false);
    CHECK(refused.outcome == Outcome::would_part);
    CHECK(refused.problem == "key 2222 would become the primary key, but is not accepted by a");

    const auto forced = judge_key_change({k1, 0}, {k2, k1}, members, true);
    CHECK(forced.outcome == Outcome::done);
    CHECK(forced.warnings ==
          std::vector{"the forced key change cuts off members until they get the same keys: " +
                      refused.problem});
  }
}
