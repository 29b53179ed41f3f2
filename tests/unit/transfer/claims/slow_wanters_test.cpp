// Who gets a blob slowly, as its registrar judges while many begin.
#include "base/limits.hpp"
#include "transfer/claims/claim_table.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t rate = 10'000'000;  // bytes per second, of those that are well

/// Four nodes get the blob at `rate`, the fifth as `received` says: bytes by then.
/// @return when the registrar took the fifth one for slow, and never another one
std::optional<Duration> slow_since(const std::function<std::uint64_t(Duration)>& received) {
  constexpr TimePoint began{1000s};
  const auto node = [](int i) { return NodeId{.bytes = {static_cast<std::byte>(i)}}; };
  const auto at_rate = [](Duration since) { return rate * (since / 1ms) / 1000; };
  ClaimTable table(began, node(1));
  std::vector<ExtentClaim> denied;
  std::optional<Duration> found;
  for (Duration since{}; since <= 6s; since += 250ms) {
    const TimePoint now = began + since;
    for (int i = 1; i <= 5; ++i) {
      const std::uint64_t bytes = i == 5 ? received(since) : at_rate(since);
      table.want(now, node(i), {1, 1, 0, 64 * limits::MiB, {}, {}, bytes}, denied);
    }
    for (int i = 1; i < 5; ++i) CHECK_FALSE(table.is_slow(now, node(i)));
    if (!found && table.is_slow(now, node(5))) found = since;
  }
  return found;
}

/// After three seconds: one node fetches the first extent, all get a MiB a second but one that gets
/// a tenth. Nobody asks this registrar for extents: another one leads.
struct OneSlow {
  OneSlow() {
    for (std::uint64_t second = 0; second <= 3; ++second) {
      now = TimePoint{1000s + second * 1s};
      const std::uint64_t fetched = 1 + second * limits::MiB;
      for (std::uint8_t i = 1; i <= 5; ++i) {
        const NodeId node{{std::byte{i}}};
        const std::uint64_t bytes = node == slow ? fetched / 10 : fetched;
        table.want(now, node, {1, 1, 0, 64 * limits::MiB, {}, {}, bytes}, denied);
      }
      table.progress(now, fetcher, {1, {}, false, {{{ExtentIndex{0}, 1}, fetched}}}, denied);
    }
    REQUIRE(table.is_slow(now, slow));
  }
  bool is_granted(const NodeId& node) {
    std::vector<ClaimTable::Granted> granted;
    (void)table.claim(now, node, {1, 1, 0, 1, false}, granted);
    return !granted.empty() || !table.assign(now + 100ms).empty();
  }
  bool is_confirmed(const NodeId& node, ExtentClaim claim) {
    return table.confirm(now, node, {1, 1, {claim}}).at(0).yes;
  }

  const NodeId fetcher{{std::byte{1}}}, fit{{std::byte{2}}}, slow{{std::byte{5}}};
  TimePoint now{1000s};
  ClaimTable table{now, fetcher};
  std::vector<ExtentClaim> denied;
};

}  // namespace

TEST_SUITE("transfer/slow_wanters") {
  TEST_CASE_FIXTURE(OneSlow, "a slow node is granted nothing while one fetches that is not") {
    SUBCASE("though it waits alone") { CHECK_FALSE(is_granted(slow)); }
    SUBCASE("the fetcher is") { CHECK(is_granted(fetcher)); }
    SUBCASE("and it is once nobody fetches") {
      table.release(now, fetcher, {1, {ExtentIndex{0}}, ReleaseMessage::Reason::given_back});
      CHECK(is_granted(slow));
    }
  }

  TEST_CASE_FIXTURE(OneSlow, "nor does it take an extent over by the word of another registrar") {
    const ExtentClaim later{ExtentIndex{0}, 2};
    CHECK_FALSE(is_confirmed(slow, later));
    CHECK(is_confirmed(fit, later));
  }

  TEST_CASE("who gets its first bytes late, and half as many at first, is not slow") {
    const auto from = [](Duration begin) {
      return [begin](Duration since) -> std::uint64_t {
        const auto ms = std::max<std::int64_t>(0, (since - begin) / 1ms);
        const auto well = std::max<std::int64_t>(0, ms - 500);
        return rate / 1000 * well + rate / 2000 * (ms - well);
      };
    };
    for (const Duration begin : {0ms, 300ms, 700ms, 1200ms})
      CHECK(slow_since(from(begin)) == std::nullopt);
  }

  TEST_CASE("who gets a tenth is soon slow, and so is who gets nothing") {
    const auto tenth = slow_since([](Duration since) { return rate / 10'000 * (since / 1ms); });
    REQUIRE(tenth);
    CHECK(*tenth <= 1500ms);
    const auto nothing = slow_since([](Duration) { return std::uint64_t{0}; });
    REQUIRE(nothing);
    CHECK(*nothing <= 2s);
  }

  TEST_CASE("when upstream pauses nobody is slow for it, and who was slow stays so") {
    constexpr TimePoint began{1000s};
    constexpr int nodes = 10;
    const auto node = [](int i) { return NodeId{.bytes = {static_cast<std::byte>(i + 1)}}; };
    ClaimTable table(began, node(0));
    std::vector<ExtentClaim> denied;
    for (int step = 0; step < 44; ++step) {  // each tells once a second, the last has a tenth
      CAPTURE(step);
      const TimePoint now = began + step * 100ms;
      const std::uint64_t fetched = rate / 10 * std::min(step, 30);
      ProgressMessage progress{.incarnation = 1};
      progress.items.push_back({{ExtentIndex{0}, 1}, fetched});
      table.progress(now, node(0), progress, denied);
      const int teller = step % nodes;
      const std::uint64_t bytes = teller == nodes - 1 ? fetched / 10 : fetched;
      table.want(now, node(teller), {1, 1, 0, std::nullopt, {}, {}, bytes}, denied);
      for (int i = 0; i < nodes - 1; ++i) CHECK_FALSE(table.is_slow(now, node(i)));
      if (step >= 20) CHECK(table.is_slow(now, node(nodes - 1)));
    }
  }

  TEST_CASE("who is slow is found also long after the blob came from upstream") {
    constexpr TimePoint began{1000s};
    const auto node = [](int i) { return NodeId{.bytes = {static_cast<std::byte>(i + 1)}}; };
    ClaimTable table(began, node(0));
    std::vector<ExtentClaim> denied;
    for (const std::uint64_t fetched : {rate, 2 * rate}) {
      ProgressMessage progress{.incarnation = 1};
      progress.items.push_back({{ExtentIndex{0}, 1}, fetched});
      table.progress(began, node(0), progress, denied);
    }
    for (int second = 0; second <= 3; ++second) {
      for (int i = 1; i <= 5; ++i) {
        const std::uint64_t bytes = (i == 5 ? rate / 10 : rate) * second;
        table.want(began + 60s + second * 1s, node(i), {1, 1, 0, {}, {}, {}, bytes}, denied);
      }
    }
    for (int i = 1; i <= 5; ++i) CHECK(table.is_slow(began + 63s, node(i)) == (i == 5));
  }
}
