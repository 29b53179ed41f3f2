// When a node doubts its name records.
#include "node/names/known_members.hpp"

#include <doctest/doctest.h>

using namespace std::chrono_literals;
using namespace waggle;
using node::KnownMembers;

namespace {

using Sight = KnownMembers::Sighting::State;
constexpr std::uint64_t first_epoch = 7;

KnownMembers::Sighting sighting(int number, Sight state = Sight::live) {
  return {NodeId{{static_cast<std::byte>(number)}}, "n" + std::to_string(number), state};
}

/// A node that has run beside n1 and n2, and starts again.
KnownMembers restarted_beside(Sight last_of_second = Sight::live) {
  KnownMembers before({}, "");
  before.update({}, {sighting(1), sighting(2)}, first_epoch, true);
  before.update({}, {sighting(1), sighting(2, last_of_second)}, first_epoch, true);
  return {{}, before.encode()};
}

}  // namespace

TEST_SUITE("node/known_members") {
  TEST_CASE("after a stop of all nodes, a node doubts until it has compared with each") {
    KnownMembers known = restarted_beside();
    known.update({}, {sighting(1)}, 0, true);
    CHECK(known.doubt() == "this node has not reached n2 since it started");
    known.update({}, {sighting(1), sighting(2)}, 0, false);
    CHECK_FALSE(known.is_complete());
    known.update({}, {sighting(1), sighting(2)}, 0, true);
    CHECK(known.is_complete());
    CHECK(known.doubt().empty());
  }

  TEST_CASE("a cluster that has run on ends the doubt, and one of new nodes does not") {
    for (const std::uint64_t epoch : {first_epoch, first_epoch + 1}) {
      KnownMembers known = restarted_beside();
      known.update({}, {sighting(1)}, epoch, true);
      CHECK(known.doubt().empty() == (epoch == first_epoch));
    }
  }

  TEST_CASE("a drained member is forgotten at once, and a stopped one after a day") {
    KnownMembers drained = restarted_beside(Sight::drained);
    drained.update({}, {sighting(1)}, 0, true);
    CHECK(drained.doubt().empty());
    KnownMembers stopped = restarted_beside(Sight::left);
    stopped.update(TimePoint(23h), {sighting(1)}, 0, true);
    CHECK_FALSE(stopped.doubt().empty());
    stopped.update(TimePoint(24h), {sighting(1)}, 0, true);
    CHECK(stopped.doubt().empty());
  }

  TEST_CASE("a machine that returns with its name and an empty disk is not awaited") {
    KnownMembers known = restarted_beside();
    known.update({}, {sighting(1), {sighting(3).id, "n2"}}, 0, true);
    CHECK(known.doubt().empty());
  }

  TEST_CASE("a node doubts if it has lost more members than it has left") {
    KnownMembers known = restarted_beside();
    known.update({}, {sighting(1), sighting(2)}, first_epoch, true);
    known.update({}, {sighting(1), sighting(2, Sight::failed)}, first_epoch, true);
    CHECK(known.doubt().empty());
    known.update({}, {sighting(1, Sight::failed), sighting(2, Sight::failed)}, first_epoch, true);
    CHECK(known.doubt() == "this node cannot reach n1, n2");
  }

  TEST_CASE("a damaged file is as good as none") {
    const KnownMembers known({}, "not a number\nnot an id\n");
    CHECK(known.is_new());
    CHECK(known.absent().empty());
  }
}
