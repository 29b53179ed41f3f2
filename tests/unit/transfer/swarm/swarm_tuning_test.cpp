// SwarmTuning reaches a swarm's parts through ExchangeConfig.
#include "transfer/exchange.hpp"

#include "base/crypto/sha256.hpp"
#include "unit/transfer/fixed_view.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <variant>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;

namespace {

/// How long a reader waits for its error if the node has neither an origin nor a peer.
Duration time_until_swarm_fails(ExchangeConfig config) {
  config.upstream_allowed = false;
  const Identity self = identity_of(1);
  FixedView view;
  view.members = {self.node_id()};
  const TimePoint start{};
  Exchange exchange(config, self, view, start);
  const SwarmId swarm =
      exchange.open(start, {sha256_of(as_bytes("content")), "https://origin:443"}).value();
  exchange.add_reader(start, swarm, ReaderId{1}, 0);
  for (TimePoint now = start; now < start + 60s; now = exchange.poll_timeout().value()) {
    exchange.handle_timeout(now);
    while (const auto output = exchange.poll_output()) {
      if (std::holds_alternative<SwarmFailed>(*output)) return now - start;
    }
  }
  return Duration::max();
}

}  // namespace

TEST_SUITE("transfer/swarm_tuning") {
  TEST_CASE("a swarm without any source gives up at the first tick after the configured time") {
    ExchangeConfig config;
    CHECK(time_until_swarm_fails(config) >= 1s);
    CHECK(time_until_swarm_fails(config) <= 1100ms);
    config.tuning.swarm.give_up.without_source_after = 5s;
    config.tuning.swarm.timers.tick_period = 10ms;
    CHECK(time_until_swarm_fails(config) >= 5s);
    CHECK(time_until_swarm_fails(config) <= 5010ms);
  }
}
