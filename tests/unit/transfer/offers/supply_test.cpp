// Which piece a sender offers next, and to whom (docs/internals/scheduler.md).
#include "transfer/offers/supply.hpp"

#include <doctest/doctest.h>

#include <set>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

/// A holder of 1,000 cells with two takers.
struct SupplyRig {
  static constexpr SessionId first{1};
  static constexpr SessionId second{2};

  SupplyRig() { supply.add_verified({0, 1000}); }

  void need(SessionId session, CellRun cells, NeedMessage message = {}) {
    message.need = CellSet(cells);
    supply.set_taker(session, session == first ? first_link : second_link, message, 1);
  }
  bool has_offer() { return supply.choose(now, ready_at).has_value(); }
  Supply::Offer next() { return supply.offer(supply.choose(now, ready_at).value()); }

  TakerLink first_link;
  TakerLink second_link;
  Supply supply;
  TimePoint now{1s};
  TimePoint ready_at = TimePoint::max();
};

}  // namespace

TEST_SUITE("transfer/supply") {
  TEST_CASE_FIXTURE(SupplyRig, "each cell is offered once before any is offered twice") {
    need(first, {0, 100});
    need(second, {0, 100});
    std::set<Cell> offered;
    for (int i = 0; i < 100; ++i) offered.insert(next().message.rarest.front().cells.first);
    CHECK(offered.size() == 100);
    for (int i = 0; i < 100; ++i) CHECK(next().message.rarest.front().generation == 2);
    CHECK_FALSE(has_offer());
    supply.check_invariants();
  }

  TEST_CASE_FIXTURE(SupplyRig,
                    "overdue cells go before awaited ones, and those before a prefetch") {
    need(first, {0, 10}, {.priority = NeedPriority::prefetch});
    need(second, {20, 30}, {.overdue = CellSet({25, 26})});
    CHECK(next().message.rarest.front().cells == CellRun{25, 26});
    for (int i = 0; i < 9; ++i) CHECK(next().session == second);
    CHECK(next().session == first);
  }

  TEST_CASE_FIXTURE(SupplyRig, "a cell that the zone awaits is not sent to another zone first") {
    first_link.is_far = true;
    second_link.full_until = now + 1s;
    need(first, {0, 10});
    need(second, {0, 10});
    CHECK_FALSE(has_offer());
    CHECK(ready_at == second_link.full_until);
    supply.remove_taker(second);
    CHECK(next().session == first);
  }

  TEST_CASE_FIXTURE(SupplyRig, "a cell that has only been exported is still rare in the zone") {
    first_link.is_far = true;
    need(first, {0, 20});
    for (int i = 0; i < 10; ++i) CHECK(next().session == first);
    need(second, {0, 10});
    for (int i = 0; i < 10; ++i) {
      const Supply::Offer offer = next();
      CHECK(offer.session == second);
      CHECK(offer.message.rarest.front().generation == 1);
    }
    CHECK(next().session == first);
    supply.check_invariants();
  }

  TEST_CASE_FIXTURE(SupplyRig, "among common cells, the taker with the emptier window goes first") {
    supply.add({1000, 1100}, 3);
    first_link.load = 12;
    second_link.load = 4;
    need(first, {1000, 1050});
    need(second, {1050, 1100});
    for (int i = 0; i < 50; ++i) CHECK(next().session == second);
    CHECK(next().session == first);
  }

  TEST_CASE_FIXTURE(SupplyRig, "an unsent cell goes before an awaited one that others have too") {
    supply.remove({0, 900});
    supply.add({0, 900}, 2);
    need(first, {0, 1000});
    CHECK(next().message.rarest.front().cells == CellRun{900, 901});
  }

  TEST_CASE_FIXTURE(SupplyRig, "an unsent cell goes before another taker's second copy") {
    supply.remove({0, 900});
    supply.add({0, 900}, 1);
    second_link.load = 12;
    need(first, {0, 100});
    need(second, {0, 1000});
    CHECK(next().message.rarest.front().cells == CellRun{900, 901});
  }

  TEST_CASE_FIXTURE(SupplyRig, "a segment that is read ahead ranks like the far end of a blob") {
    const auto rank = [&](NeedPriority priority, Generation generation) {
      supply.remove({0, 1000});
      supply.add({0, 10}, generation);
      need(first, {0, 10}, {.priority = priority});
      return supply.choose(now, ready_at).value().rank;
    };
    using enum NeedPriority;
    CHECK(rank(awaited, 0) < rank(ahead, 0));
    CHECK(rank(ahead, 0) < rank(awaited, 1));
    CHECK(rank(awaited, generation_max) < rank(ahead, 1));
    CHECK(rank(ahead, generation_max) < rank(prefetch, 0));
  }

  TEST_CASE_FIXTURE(SupplyRig, "a taker that had no room gets one offer at a time") {
    need(first, {0, 10});
    first_link.full_count = first_link.unanswered = 1;
    CHECK_FALSE(has_offer());
    first_link.unanswered = 0;
    CHECK(has_offer());
  }

  TEST_CASE_FIXTURE(SupplyRig, "a taker that asks for verified cells is offered no others") {
    supply.add({1000, 1010}, 0);
    need(first, {1000, 1010}, {.verified_only = CellSet({0, cells_max})});
    CHECK_FALSE(has_offer());
    supply.add_verified({1000, 1010});
    CHECK(next().message.cells == CellSet({1000, 1010}));
  }
}
