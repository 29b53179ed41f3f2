// CellSet against std::set, and the limits of its wire form.
#include "transfer/offers/cell_set.hpp"

#include "base/prng.hpp"

#include <doctest/doctest.h>

#include <set>

using namespace waggle;
using namespace waggle::transfer;

namespace {

constexpr Cell drawn_cells = 600;

struct DrawnCells {
  explicit DrawnCells(Prng& prng) {
    for (std::uint64_t count = prng.below(12); count > 0; --count) {
      const auto first = static_cast<Cell>(prng.below(drawn_cells / 2));
      const CellRun run{first, first + static_cast<Cell>(prng.below(prng.chance(0.5) ? 4 : 300))};
      const bool adds = prng.chance(0.7);
      adds ? set.add(run) : set.remove(run);
      for (Cell cell = run.first; cell < run.end; ++cell) {
        model.erase(cell);
        if (adds) model.insert(cell);
      }
    }
  }

  CellSet set;
  std::set<Cell> model;
};

std::set<Cell> members_of(const CellSet& set) {
  std::set<Cell> members;
  for (auto cell = set.first_from(); cell; cell = set.first_from(*cell + 1)) members.insert(*cell);
  return members;
}

}  // namespace

TEST_SUITE("transfer/cell_set") {
  TEST_CASE("union, intersection and difference agree with std::set") {
    Prng prng(1);
    for (int round = 0; round < 500; ++round) {
      const DrawnCells a(prng);
      const DrawnCells b(prng);
      std::set<Cell> either = a.model;
      either.insert(b.model.begin(), b.model.end());
      std::set<Cell> both;
      std::set<Cell> only_a;
      for (const Cell cell : a.model) (b.model.contains(cell) ? both : only_a).insert(cell);
      REQUIRE(members_of(a.set | b.set) == either);
      REQUIRE(members_of(a.set & b.set) == both);
      REQUIRE(members_of(a.set - b.set) == only_a);
      REQUIRE(a.set.first_in(b.set).value_or(cells_max) ==
              (both.empty() ? cells_max : *both.begin()));
      REQUIRE(((a.set - b.set) | (a.set & b.set)) == a.set);
    }
  }

  TEST_CASE("counts, ranks, runs and the wire form agree with std::set") {
    Prng prng(2);
    for (int round = 0; round < 200; ++round) {
      const DrawnCells drawn(prng);
      REQUIRE(drawn.set.count() == drawn.model.size());
      REQUIRE(members_of(CellSet::from_wire(drawn.set.to_wire()).value()) == drawn.model);
      std::uint64_t rank = 0;
      for (const Cell cell : drawn.model) {
        Cell end = cell;
        while (drawn.model.contains(end)) ++end;
        REQUIRE(drawn.set.after(rank++) == cell);
        REQUIRE(drawn.set.run_from(cell) == CellRun{cell, end});
      }
      REQUIRE(drawn.set.after(rank) == cells_max);
    }
  }

  TEST_CASE("the cells of the largest blob take a few bytes, and more cells are refused") {
    Bytes wire = CellSet({0, cells_max}).to_wire();
    CHECK(wire.size() <= 5);
    CHECK(CellSet::from_wire(wire).value().count() == cells_max);
    CHECK_FALSE(CellSet::from_wire(ByteView(wire).first(wire.size() - 1)).has_value());
    wire.front() = std::byte{1};  // the same words, one further on
    CHECK(CellSet::from_wire(wire).error() == BaseError::limit_exceeded);
  }
}
