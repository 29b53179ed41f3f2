// Numbers and tables as people read them.
#include "cli/table.hpp"

#include <doctest/doctest.h>

using namespace waggle::cli;

TEST_SUITE("cli/table") {
  TEST_CASE("columns line up and lines end without spaces") {
    CHECK(format_table({{"A", "B"}, {"long", "x"}, {"c"}}) == "A     B\nlong  x\nc\n");
  }
}
