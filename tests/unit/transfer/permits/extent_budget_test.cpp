// How the swarms of one node share its upstream requests.
#include "transfer/permits/extent_budget.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

using Demands = std::vector<std::uint32_t>;

/// Four swarms of one origin that each lack five extents; a lower number has the lower reader.
struct Node {
  explicit Node(ExtentBudget::Limits in_flight = {1, 3}, const ExtentBudgetTuning& tuning = {})
      : budget(tuning, in_flight) {
    for (std::uint64_t i = 0; i < 4; ++i)
      swarms.push_back({.swarm = SwarmId{i}, .appetite = 5, .lowest_reader = i});
  }
  /// Swarm 0 uses up the budget, and the readers of the others wait for their first byte.
  void block_readers() {
    swarms[0].busy_extents = 3;
    for (std::size_t i = 1; i < swarms.size(); ++i) swarms[i].has_nothing = true;
  }
  Demands share(Duration time) {
    Demands demands(swarms.size(), 99);
    budget.share(
        TimePoint{} + time, {{"origin", swarms}}, is_alone,
        [&](SwarmId id) { return id == awaits_permit; },
        [&](SwarmId id, std::uint32_t extents) {
          demands[to_value(id)] = extents;
          swarms[to_value(id)].is_asking = extents > 0;
        });
    return demands;
  }

  ExtentBudget budget;
  std::vector<ExtentBudget::Claimant> swarms;
  bool is_alone = false;
  std::optional<SwarmId> awaits_permit;
};

}  // namespace

TEST_SUITE("transfer/extent_budget") {
  TEST_CASE("one more swarm asks every 100 ms until an extent is granted") {
    Node node;
    node.swarms[0].busy_extents = 1;
    CHECK(node.share(0ms) == Demands{0, 0, 0, 0});
    node.swarms[0].busy_extents = 0;
    CHECK(node.share(99ms) == Demands{1, 0, 0, 0});
    CHECK(node.share(100ms) == Demands{1, 1, 0, 0});
    CHECK(node.share(200ms) == Demands{1, 1, 1, 0});
    node.budget.extent_granted("origin");
    CHECK(node.share(201ms) == Demands{1, 0, 0, 0});
  }

  TEST_CASE("the lowest reader goes first, and a swarm that needs nothing is skipped") {
    Node node;
    node.swarms[0].lowest_reader = 9;
    node.swarms[1].appetite = 0;
    CHECK(node.share(0ms) == Demands{0, 0, 1, 1});
  }

  TEST_CASE("a lone node and a lazy reader fetch ahead, unless fetching is off") {
    Node lazy;
    lazy.swarms[3].reads_lazily = true;
    lazy.swarms[3].busy_extents = 1;
    CHECK(lazy.share(0ms).front() == 2);
    Node alone;
    alone.is_alone = true;
    CHECK(alone.share(0ms).front() == 3);
    Node off({0, 3});
    off.is_alone = off.swarms[0].has_nothing = true;
    CHECK(off.share(0ms) == Demands{0, 0, 0, 0});
  }

  TEST_CASE("blobs without a first byte start beyond the budget, 200 ms apart") {
    Node node;
    node.block_readers();
    node.awaits_permit = SwarmId{2};
    CHECK(node.share(0ms) == Demands{0, 0, 0, 0});
    CHECK(node.share(200ms) == Demands{0, 1, 0, 0});
    CHECK(node.share(399ms) == Demands{0, 1, 0, 0});
    CHECK(node.share(400ms) == Demands{0, 1, 0, 1});
  }

  TEST_CASE("a lone node starts them at once, up to the tuned maximum") {
    Node node({1, 3}, {.first_byte_extents_max = 5});
    node.block_readers();
    node.is_alone = true;
    CHECK(node.share(0ms) == Demands{0, 1, 1, 0});
  }
}
