// From configuration keys to the settings of the cores.
#include "node/settings/core_config.hpp"

#include <doctest/doctest.h>

#include <cstdint>

using namespace waggle;
using namespace waggle::node;

TEST_SUITE("node/core_config") {
  TEST_CASE("the prefetch volume becomes 1 to 16 extents of 16 MiB") {
    const auto extents = [](std::uint64_t chunk_bytes, std::uint64_t workers) {
      Config config;
      config.mirror.prefetch_chunk = chunk_bytes;
      config.mirror.prefetch_workers = workers;
      return core_config(config, 0).exchange.extents_ahead_max;
    };
    CHECK(extents(limits::MiB, 50) == 3);
    CHECK(extents(limits::MiB, 0) == 1);
    CHECK(extents(1024 * limits::MiB, 2) == 2);  // a request counts as one extent at most
    CHECK(extents(limits::MiB, UINT64_MAX) == 16);
  }

  TEST_CASE("cache limits in percent refer to the size of the file system") {
    Config config;
    config.cache.max_bytes = {.bytes = 0, .percent = 30, .is_percent = true};
    config.cache.min_free = {.bytes = 777, .percent = 0, .is_percent = false};
    const DistributorConfig core = core_config(config, 10'000);
    CHECK(core.inventory.quota_bytes == 3'000);
    CHECK(core.inventory.disks.front().min_free_bytes == 777);
  }

  TEST_CASE("multicast as a broadcast mode and as a join hint are independent") {
    Config config;
    config.cluster.broadcast = "multicast";
    config.cluster.join = {"10.0.0.1:7947"};
    CHECK(core_config(config, 0).gossip.broadcast == gossip::BroadcastMode::multicast);
    CHECK_FALSE(core_config(config, 0).gossip.join_by_multicast);
    config.cluster.broadcast = "auto";
    config.cluster.join.emplace_back("multicast:239.255.79.47:7947");
    CHECK(core_config(config, 0).gossip.broadcast == gossip::BroadcastMode::automatic);
    CHECK(core_config(config, 0).gossip.join_by_multicast);
  }
}
