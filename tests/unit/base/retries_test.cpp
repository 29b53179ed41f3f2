// Retries: how long each kind of setback is waited out.
#include "base/retries.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

/// How long it goes on if each attempt fails at once.
Duration time_to_give_up(Retries& retries, Setback setback, Duration asked = {}) {
  TimePoint now{};
  while (const auto delay = retries.after(now, setback, asked)) now += *delay;
  return now - TimePoint{};
}

}  // namespace

TEST_SUITE("base/retries") {
  TEST_CASE("a failing origin gets longer than the 70 s that Azure's identity service may need") {
    Retries retries({});
    const Duration waited = time_to_give_up(retries, Setback::passing);
    CHECK(waited > 73s);
    CHECK(waited < 80s);
    retries.note_progress();
    CHECK(time_to_give_up(retries, Setback::passing) == waited);
  }

  TEST_CASE("a refusal is believed when it is repeated") {
    Retries retries({});
    CHECK(retries.after({}, Setback::refusal));
    CHECK_FALSE(retries.after({}, Setback::refusal));
  }

  TEST_CASE("without a sign of life there are only the brief retries") {
    Retries retries({.delay_min = 1s, .retries_max = 2});
    CHECK(time_to_give_up(retries, Setback::brief) == 3s);
  }

  TEST_CASE("pauses are kept as asked, for a quarter of an hour") {
    Retries retries({});
    CHECK(time_to_give_up(retries, Setback::throttled, 5min) == 15min);
  }
}
