// Running proofs that follow each other: one node hashes chunk after chunk, the others many at
// once.
#include "unit/transfer/exchange_net.hpp"

#include "base/limits.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;
using limits::MiB;

namespace {

/// Pulls the blob on all nodes. Returns the node that the others have followed.
std::size_t pull_and_find_leader(Net& net, const Blob& blob) {
  for (std::size_t n = 0; n < net.size(); ++n) net.pull(n, blob);
  REQUIRE(net.run_until([&] { return net.all_complete(blob); }, 60s));
  std::size_t first = 0;
  for (std::size_t n = 1; n < net.size(); ++n) {
    if (net.hashed_alone(n) > net.hashed_alone(first)) first = n;
  }
  return first;
}

}  // namespace

TEST_SUITE("transfer/swarm_lead") {
  TEST_CASE("a fresh blob is hashed chunk after chunk once, not by every node") {
    Net net({.nodes = 8});
    const Blob blob = net.make_blob(96 * MiB);
    const std::size_t first = pull_and_find_leader(net, blob);
    std::uint64_t alone = 0;
    for (std::size_t n = 0; n < net.size(); ++n) alone += net.hashed_alone(n);
    CHECK(net.hashed_alone(first) == blob.layout.chunk_count());
    // Before they know each other all begin by themselves.
    CHECK(4 * alone < 5 * blob.layout.chunk_count());
  }

  TEST_CASE("when the first falls silent or dies the others are done in time all the same") {
    Net undisturbed({.nodes = 8});
    const std::size_t first = pull_and_find_leader(undisturbed, undisturbed.make_blob(48 * MiB));
    for (const bool dies : {false, true}) {
      CAPTURE(dies);
      Net net({.nodes = 8});
      const Blob blob = net.make_blob(48 * MiB);
      for (std::size_t n = 0; n < net.size(); ++n) net.pull(n, blob);
      net.run_for(300ms);
      dies ? net.kill(first) : net.freeze(first);
      const auto others_complete = [&] {
        for (std::size_t n = 0; n < net.size(); ++n) {
          if (n != first && !net.is_complete(n, blob)) return false;
        }
        return true;
      };
      CHECK(net.run_until(others_complete, 4s));
    }
  }
}
