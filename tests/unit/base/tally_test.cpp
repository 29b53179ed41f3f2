// Shares of a count.
#include "base/tally.hpp"

#include <doctest/doctest.h>

#include <optional>

using namespace waggle;

TEST_SUITE("base/tally") {
  TEST_CASE("a share counts until it is destroyed or replaced, wherever it has moved") {
    Tally tally;
    Tally::Share kept = tally.take(2);
    {
      Tally::Share first = tally.take(3);
      const Tally::Share moved = std::move(first);
      CHECK(tally.count() == 5);
    }
    CHECK(tally.count() == 2);
    kept = tally.take(7);
    CHECK(tally.count() == 7);
    kept = {};
    CHECK(tally.count() == 0);
  }

  TEST_CASE("a share grows and shrinks, but never returns another's part") {
    Tally tally;
    const Tally::Share other = tally.take(10);
    Tally::Share share;
    share.add(tally.take(1));
    share.add(tally.take(2));
    share.give_back(1);
    CHECK(share.count() == 2);
    CHECK(tally.count() == 12);
    share.give_back(5);
    CHECK(tally.count() == 10);
  }

  TEST_CASE("a share may outlive its tally") {
    std::optional<Tally> tally(std::in_place);
    Tally::Share share = tally->take(4);
    tally.reset();
    share.give_back(1);
    CHECK(share.count() == 3);
  }
}
