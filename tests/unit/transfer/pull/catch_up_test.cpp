// The window of pulls beside stripes.
#include "transfer/pull/catch_up.hpp"

#include <doctest/doctest.h>

using namespace waggle::transfer;
using namespace std::chrono_literals;

TEST_SUITE("transfer/catch_up") {
  TEST_CASE("on a full link one chunk is pulled at a time, and none while stripes lag") {
    CatchUp catch_up;
    for (int i = 0; i < 10; ++i) {
      catch_up.pulled(1s);
      catch_up.relayed(0s);
    }
    CHECK(catch_up.window() == 1);
    catch_up.relayed(1s);
    CHECK(catch_up.window() == 0);
    catch_up.relayed(0s);
    CHECK(catch_up.window() == 1);
  }

  TEST_CASE("behind a slow upstream pulls fill the link, and a wide one takes many") {
    CatchUp catch_up;
    for (int i = 0; i < 100; ++i) catch_up.pulled(200ms);
    CHECK(catch_up.window() == CatchUp::fills_link);
    for (int i = 0; i < 100; ++i) catch_up.pulled(5ms);
    CHECK(catch_up.window() == CatchUp::window_max);
  }
}
