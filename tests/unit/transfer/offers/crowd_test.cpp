// Many nodes pull one blob from the origin at about the same time.
#include "unit/transfer/exchange_net.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace waggle::transfer::crowd_test {
namespace {

using namespace std::chrono_literals;
using testing::Blob;
using testing::Net;

std::uint64_t total(Net& net, std::uint64_t ExchangeStats::*counter) {
  std::uint64_t sum = 0;
  for (std::size_t n = 0; n < net.size(); ++n) sum += net.exchange(n).stats().*counter;
  return sum;
}

TEST_SUITE("transfer/crowd") {
  TEST_CASE(
      "the origin sends one copy, and each other node gets one in pieces, even if it is late") {
    struct Row {
      std::size_t nodes;
      Duration apart;
    };
    for (const Row& row : {Row{2, 0ms}, Row{16, 0ms}, Row{8, 3ms}, Row{8, 30ms}}) {
      CAPTURE(row.nodes);
      CAPTURE(to_seconds(row.apart));
      Net net({.nodes = row.nodes, .upstream_rate = 50e6, .upstream_in_blocks = true});
      const Blob blob = net.make_blob(24 * limits::MiB);
      for (std::size_t n = 0; n < net.size(); ++n) {
        net.pull(n, blob);
        net.run_for(row.apart);
      }
      REQUIRE(net.run_until([&] { return net.all_complete(blob); }, 2s));
      const std::uint64_t received = (row.nodes - 1) * blob.size;
      CHECK(net.origin().bytes_out == blob.size);
      CHECK(total(net, &ExchangeStats::relayed_bytes) >= received * 9 / 10);
      CHECK(total(net, &ExchangeStats::upload_bytes) <= received * 105 / 100);
    }
  }

  TEST_CASE(
      "a node that dies, freezes or lies delays the others little, and only a liar is banned") {
    enum class Fault { none, dies, freezes, lies };
    constexpr std::size_t faulty = 3;
    TimePoint undisturbed;
    for (const Fault fault : {Fault::none, Fault::dies, Fault::freezes, Fault::lies}) {
      CAPTURE(static_cast<int>(fault));
      Net net({.nodes = 8});
      const Blob blob = net.make_blob(96 * limits::MiB);
      for (std::size_t n = 0; n < net.size(); ++n) net.pull(n, blob);
      if (fault == Fault::lies) net.make_liar(faulty, 9);
      net.run_for(400ms);
      if (fault == Fault::dies) net.kill(faulty);
      if (fault == Fault::freezes) net.freeze(faulty);
      REQUIRE(net.run_until([&] { return net.all_complete(blob); }, 60s));
      if (fault == Fault::none) undisturbed = net.now();
      CHECK(to_seconds(net.now() - undisturbed) <= 5);
      CHECK(net.origin().bytes_out <= blob.size + 2 * limits::extent_bytes);
      std::size_t convictions = 0;
      for (std::size_t n = 0; n < net.size(); ++n) {
        // Of 192 chunks. Those who convict the liar name it, and the others then avoid it.
        CHECK(net.exchange(n).stats().relay_failures <= 3);
        for (const NodeId& banned : net.exchange(n).banned(net.now())) {
          CHECK(banned == net.identity(faulty).node_id());
          ++convictions;
        }
      }
      CHECK((convictions > 0) == (fault == Fault::lies));
    }
  }
}

}  // namespace
}  // namespace waggle::transfer::crowd_test
