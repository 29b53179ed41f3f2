// Connects the hint and Kubernetes drivers to the core.
#include "node/join/discovery_driver.hpp"

#include "base/io/async_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/settings/core_config.hpp"
#include "node/system/address_driver.hpp"
#include "ops/metrics.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr Duration kubernetes_interval = std::chrono::seconds(1);
/// Pods that start together appear behind their service's name one by one. During this time a name
/// that resolves to this node only does not show that the node is meant to be alone.
constexpr Duration names_settle_time = std::chrono::seconds(10);

}  // namespace

Discovery::Discovery(const asio::any_io_executor& executor, const Config& config,
                     std::uint64_t seed, CoreLoop& core, ops::Metrics& metrics, Network network)
    : executor_(executor),
      core_(core),
      metrics_(metrics),
      kubernetes_(executor, config, [this] { return is_alone(); }),
      hints_(executor, join_hints(config), seed, hints_deps(std::move(network))) {}

void Discovery::start() {
  hints_.start();
  if (kubernetes_.has_work()) spawn(executor_, report_to_kubernetes());
}

bool Discovery::is_alone() const { return core_.distributor().gossip().live().size() <= 1; }

HintsDeps Discovery::hints_deps(Network network) {
  HintsDeps deps;
  deps.now = [this] { return core_.now(); };
  deps.alone = [this] { return is_alone(); };
  deps.own = [bound = std::move(network.bound)] { return own_endpoints(bound()); };
  deps.apply = [this, set_seeds = std::move(network.set_seeds)](HintList list) {
    set_seeds(std::move(list.seeds));
    core_.distributor().set_hints(core_.now(), std::move(list.endpoints), list.more_expected);
    core_.pump();
  };
  deps.ask_service = [this](const HintQuery& query, auto answer, auto changed) {
    kubernetes_.ask_service(query, std::move(answer), std::move(changed));
  };
  return deps;
}

asio::awaitable<void> Discovery::report_to_kubernetes() {
  for (;;) {
    const gossip::Gossip& gossip = core_.distributor().gossip();
    const bool names_settle = hints_.has_names() && core_.now() < TimePoint(names_settle_time);
    kubernetes_.see(core_.now(),
                    {.others = std::max<std::size_t>(gossip.live().size(), 1) - 1,
                     .ready = core_.is_ready(),
                     .expects_others = gossip.expects_members() || names_settle,
                     .from_peers = metrics_.peer_bytes(),
                     .preload_problem = preload_problem_},
                    keeps_taint_);
    if (!kubernetes_.late_zone().empty()) {
      core_.distributor().set_zone(core_.now(), kubernetes_.late_zone());
      core_.pump();
    }
    metrics_.set_bypassed(kubernetes_.is_bypassed());
    co_await sleep_for(kubernetes_interval);
  }
}

}  // namespace waggle::node
