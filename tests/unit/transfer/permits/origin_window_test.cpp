// One node's window against models of origins, in steps of a millisecond.
#include "transfer/permits/origin_window.hpp"

#include "base/limits.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

constexpr double megabyte = 1e6;
constexpr OriginWindow::Request bulk_request{limits::MiB, true};

/// A node that always has more to fetch.
struct ModelOrigin {
  struct Request {
    TimePoint answer_at;
    double left = 0;
    bool is_answered = false;
  };

  /// Returns the mean total rate [bytes/s].
  double run_for(Duration duration) {
    double bytes = 0;
    for (const TimePoint end = now + duration; now < end; now += 1ms) {
      while (requests.size() < 24 && window.room(now, limits::MiB) > 0) {
        const auto length = static_cast<double>(window.part_bytes(limits::GiB));
        requests[FetchId{++opened}] = {now + latency, length};
        window.opened(now, FetchId{opened}, bulk_request);
        opened_to_be_shed += window.limit().has_collapsed() && window.has_excess() ? 1 : 0;
      }
      most_at_once = std::max(most_at_once, requests.size());
      bytes += step();
    }
    return bytes / to_seconds(duration);
  }

  double step() {
    const auto receiving = static_cast<double>(std::ranges::count_if(
        requests, [](const auto& entry) { return entry.second.is_answered; }));
    double bytes = 0;
    for (auto it = requests.begin(); it != requests.end();) {
      auto& [id, request] = *it;
      const bool is_due = !request.is_answered && now >= request.answer_at;
      const bool is_refused = is_due && requests.size() > refuses_above;
      if (request.is_answered) {
        const double count = std::min(request.left, rate_each(receiving) / 1000);
        request.left -= count;
        bytes += count;
        window.received(now, id, static_cast<std::uint64_t>(count), is_behind);
      } else if (is_due && !is_refused) {
        request.is_answered = true;
        window.answered(now, id, {limits::MiB, true, {}, static_cast<std::uint64_t>(request.left)});
      }
      const bool is_over = request.left <= 0 || is_refused;
      if (is_over) window.closed(now, id);
      if (is_refused) window.refused(now);
      refusals += is_refused ? 1 : 0;
      it = is_over ? requests.erase(it) : std::next(it);
    }
    window.relayed(now, static_cast<std::uint64_t>(relayed_rate(receiving) / 1000));
    return bytes;
  }

  std::function<double(double)> rate_each = [](double) { return 5 * megabyte; };
  std::function<double(double)> relayed_rate = [](double) { return 0; };
  Duration latency = 40ms;
  bool is_behind = false;  ///< bytes wait in the sockets
  std::size_t refuses_above = SIZE_MAX;
  TimePoint now{100s};
  ConcurrencyTuning tuning;
  OriginWindow window{tuning, 64};
  std::map<FetchId, Request> requests;
  std::uint64_t opened = 0;
  std::size_t most_at_once = 0, refusals = 0, opened_to_be_shed = 0;
};

}  // namespace

TEST_SUITE("transfer/origin_window") {
  TEST_CASE_FIXTURE(ModelOrigin, "an origin that limits each connection has 24 within a second") {
    (void)run_for(1s);
    CHECK(most_at_once == 24);
    CHECK(run_for(10s) >= 0.9 * 24 * 5 * megabyte);
  }

  TEST_CASE_FIXTURE(ModelOrigin, "a node that cannot read all that arrives adds no request") {
    latency = 1ms;
    rate_each = [](double count) { return 300 * megabyte / count; };
    is_behind = true;
    (void)run_for(2s);
    CHECK(window.limit().limit() == 1);
    CHECK(most_at_once <= 2);  // a request begins while the last one ends
    rate_each = [](double) { return 5 * megabyte; };
    is_behind = false;
    (void)run_for(10s);
    CHECK(most_at_once == 24);
  }

  TEST_CASE_FIXTURE(ModelOrigin, "an origin whose latency is as long as its transfers gets 24") {
    latency = 150ms;
    rate_each = [](double) { return 90 * megabyte; };
    (void)run_for(3s);
    CHECK(most_at_once == 24);
  }

  TEST_CASE_FIXTURE(ModelOrigin,
                    "a narrow link gets one request, and more only while they are probed") {
    rate_each = [](double count) { return 12 * megabyte / count; };
    CHECK(run_for(60s) >= 0.95 * 12 * megabyte);
    CHECK(most_at_once <= 4);
    CHECK(window.limit().is_link_bound());
  }

  TEST_CASE_FIXTURE(ModelOrigin, "taking a shared link from other fetchers is no gain") {
    rate_each = [](double count) { return 40 * megabyte / (count + 14); };
    relayed_rate = [](double count) { return 14 * 40 * megabyte / (count + 14); };
    (void)run_for(30s);
    CHECK(most_at_once <= 4);
  }

  TEST_CASE_FIXTURE(ModelOrigin, "the limit comes down again when the link narrows") {
    (void)run_for(3s);
    rate_each = [](double count) { return 12 * megabyte / count; };
    (void)run_for(60s);
    CHECK(window.limit().limit() <= 4);
  }

  TEST_CASE("one noisy round does not decide the limit") {
    const ConcurrencyTuning tuning;
    ConcurrencyLimit limit(tuning);
    TimePoint now{100s};
    const auto measure = [&](double requests, double rate) {
      limit.update(now += 50ms, {requests, requests, rate * megabyte, 0}, 1);
    };
    for (const double requests : {1, 2, 4, 8}) measure(requests, 2 * requests);
    SUBCASE("a burst before an increase") {
      measure(16, 44);
      measure(24, 46);
      CHECK(limit.limit() >= 24);
    }
    SUBCASE("a pause after it") {
      for (const double rate : {12, 32, 32, 32}) measure(16, rate);
      CHECK(limit.limit() == 16);
    }
    SUBCASE("a pause that looks like a collapse") {
      for (const double rate : {2, 2, 32, 32, 32, 32, 32}) measure(16, rate);
      CHECK(limit.limit() >= 16);
      CHECK_FALSE(limit.is_capped(now));
    }
    SUBCASE("but a burst on a full link is no gain") {
      for (const double rate : {12, 30, 8, 16, 16}) measure(16, rate);
      CHECK(limit.limit() == 8);
    }
  }

  TEST_CASE("after a useless increase, a limit that memory keeps from rising is probed downward") {
    const ConcurrencyTuning tuning;
    ConcurrencyLimit limit(tuning);
    limit.set_ceiling(24);
    TimePoint now{100s};
    const auto measure = [&](double requests, double rate) {
      limit.update(now += 1s, {requests, requests, rate * megabyte, 0}, 1);
    };
    for (const double requests : {1, 4, 9, 18}) measure(requests, 5 * requests);
    REQUIRE(limit.limit() == 36);
    measure(24, 90);
    REQUIRE(limit.limit() == 18);
    measure(21, 90);  // three of the probe's requests are still running
    CHECK(limit.limit() == 9);
  }

  TEST_CASE_FIXTURE(ModelOrigin,
                    "after a collapse there is no room for a request that is then shed") {
    rate_each = [](double count) { return count > 1 ? megabyte / count : 20 * megabyte; };
    (void)run_for(30s);
    CHECK(opened_to_be_shed == 0);
  }

  TEST_CASE_FIXTURE(ModelOrigin, "the limit stays near the point at which throughput collapses") {
    for (const double best : {6.0, 12.0, 16.0}) {
      CAPTURE(best);
      ModelOrigin origin;
      origin.rate_each = [best](double count) {
        return 4 * megabyte * (count > best ? best / 4 / count : 1);
      };
      CHECK(origin.run_for(120s) >= best * 4 * megabyte / 1.5);
    }
  }

  TEST_CASE_FIXTURE(ModelOrigin,
                    "an origin that refuses more than eight gets eight, and few more") {
    refuses_above = 8;
    CHECK(run_for(60s) >= 0.9 * 8 * 5 * megabyte);
    CHECK(refusals <= 4 * 8);  // probes after 0, 5, 15 and 35 s
  }

  TEST_CASE_FIXTURE(ModelOrigin, "every blob may have a request, unless the origin refuses them") {
    for (std::uint64_t id = 1; id <= 32; ++id) {
      REQUIRE(window.admits_blob(now, limits::MiB));
      window.opened(now, FetchId{id}, {limits::MiB, false});
    }
    window.closed(now, FetchId{32});
    window.refused(now);
    CHECK_FALSE(window.admits_blob(now, limits::MiB));
    CHECK(window.admits_blob(now + 5s, limits::MiB));
    SUBCASE("and then a blob without one goes first") {
      window.closed(now, FetchId{31});
      CHECK(window.room(now, limits::MiB) == 1);
      window.set_starving(SwarmId{1}, true);
      CHECK(window.room(now, limits::MiB) == 0);
    }
  }

  TEST_CASE_FIXTURE(ModelOrigin, "the chunks of open requests take at most 128 MiB") {
    std::uint64_t id = 0;
    while (window.admits_blob(now, limits::chunk_bytes_max))
      window.opened(now, FetchId{++id}, {limits::chunk_bytes_max, false});
    CHECK(id == 32);
    CHECK(window.room(now, limits::MiB) == 0);
  }

  TEST_CASE_FIXTURE(ModelOrigin, "requests last a second, and less at the end of a blob") {
    CHECK(window.first_part_bytes() == 4 * limits::MiB);
    (void)run_for(2s);
    CHECK(static_cast<double>(window.part_bytes(limits::GiB)) ==
          doctest::Approx(5 * megabyte).epsilon(0.05));
    CHECK(window.part_bytes(8 * limits::MiB) == limits::MiB);
  }
}
