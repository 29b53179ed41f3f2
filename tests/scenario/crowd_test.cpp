// More nodes want a blob than know each other, or than one node has sessions for.
#include "base/prng.hpp"
#include "sim/worlds/swarm_world.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

using limits::MiB;
constexpr double crowd_rate = 50 * 125'000;  // of every link

sim::SwarmWorldConfig crowd(std::size_t nodes) {
  return {.node_count = nodes, .node = {crowd_rate, crowd_rate}, .origin_rate = crowd_rate};
}

double alone_seconds(const sim::Blob& blob) { return static_cast<double>(blob.size) / crowd_rate; }
double seconds_of(const sim::SwarmWorld& world) {
  return to_seconds(world.now().time_since_epoch());
}

}  // namespace

TEST_SUITE("scenario/crowd") {
  TEST_CASE("one holder and three hundred readers: it sends the blob once, and upstream nothing") {
    sim::SwarmWorld world(crowd(301));
    const sim::Blob blob = sim::make_blob("layer", 8 * MiB);
    world.hold(0, blob);
    for (sim::NodeIndex i = 1; i < world.size(); ++i) world.pull(i, blob);
    REQUIRE(world.run_until_done(from_seconds(alone_seconds(blob) + 1.5)));
    world.check_invariants();
    MESSAGE("done after ", seconds_of(world), " s, holder sent ", world.sent_bytes(0));
    CHECK(world.origin_requests() == 0);
    CHECK(world.sent_bytes(0) <= blob.size * 3 / 2);
  }

  TEST_CASE("a hundred that begin within five seconds: no reader waits for more than five") {
    sim::SwarmWorld world(crowd(100));
    const sim::Blob blob = sim::make_blob("layer", 64 * MiB);
    Prng prng(1);
    for (sim::NodeIndex i = 0; i < world.size(); ++i)
      world.pull(i, blob, world.now() + 5ms * prng.below(1000));
    // Who began first has the blob a little later than upstream has sent it: no queue stands.
    while (world.origin_bytes() < blob.size) {
      REQUIRE(seconds_of(world) < 60);
      world.run_until(world.now() + 100ms);
    }
    const double origin_done = seconds_of(world);
    REQUIRE(world.run_until_done(60s));
    world.check_invariants();
    Duration gap{};
    std::vector<TimePoint> done;
    for (sim::NodeIndex i = 0; i < world.size(); ++i) {
      gap = std::max(gap, world.reads(i).front().worst_gap);
      done.push_back(world.reads(i).front().finished.value());
    }
    std::ranges::sort(done);
    const double lag = to_seconds(done[5].time_since_epoch()) - origin_done;
    MESSAGE("done after ", seconds_of(world), " s, lag ", lag, " s, gap ", to_seconds(gap), " s");
    CHECK(lag <= 1.4);  // the window of a second, a HAVE's wait and a chunk
    CHECK(to_seconds(gap) <= 5);
    CHECK(seconds_of(world) <= 1.15 * (5 + alone_seconds(blob)));
    CHECK(world.origin_bytes() <= blob.size * 102 / 100);
  }

  TEST_CASE("nodes with and without offers share one download") {
    sim::SwarmWorldConfig config = crowd(8);
    config.old_nodes = {1, 3, 5, 7};
    for (const std::uint64_t seed : {1, 2, 3}) {
      CAPTURE(seed);
      config.seed = seed;
      sim::SwarmWorld world(config);
      const sim::Blob blob = sim::make_blob("layer", 32 * MiB);
      for (sim::NodeIndex i = 0; i < world.size(); ++i) world.pull(i, blob);
      REQUIRE(world.run_until_done(60s));
      world.check_invariants();
      for (sim::NodeIndex i = 0; i < world.size(); ++i) CHECK(world.reads(i).front().is_intact);
      CHECK(world.origin_bytes() <= blob.size * 11 / 10);
    }
  }

  TEST_CASE("twenty layers at once need few more sessions than one") {
    sim::SwarmWorld world(crowd(200));
    for (int layer = 0; layer < 20; ++layer) {
      const sim::Blob blob = sim::make_blob("layer " + std::to_string(layer), MiB / 16);
      for (sim::NodeIndex i = 0; i < world.size(); ++i) world.pull(i, blob);
    }
    REQUIRE(world.run_until_done(60s));
    std::size_t sessions = 0;
    for (sim::NodeIndex i = 0; i < world.size(); ++i) sessions += world.traffic(i).sessions_max;
    MESSAGE("done after ", seconds_of(world), " s, sessions: ", sessions / world.size());
    CHECK(sessions / world.size() <=
          32 + 2 * limits::swarm_peers_out);  // peers that it chooses, and others
    CHECK(world.origin_requests() == 20);
  }

  TEST_CASE("at a private registry the fetcher logs in, and one more node for comparison") {
    for (const double rate : {crowd_rate, 8 * crowd_rate}) {
      CAPTURE(rate);
      sim::SwarmWorld world(
          {.node_count = 8, .node = {rate, rate}, .origin_rate = rate, .is_private = true});
      const sim::Blob blob = sim::make_blob("layer", 128 * MiB);
      for (sim::NodeIndex i = 0; i < world.size(); ++i) world.pull(i, blob);
      REQUIRE(world.run_until_done(60s));
      CHECK(world.login_requests() <= 2 * 2);  // a 401 and a token each
    }
  }

  TEST_CASE("a private registry for which most have no key sends each byte once") {
    sim::SwarmWorldConfig config = crowd(70);
    config.is_private = true;
    for (sim::NodeIndex i = 0; i < config.node_count; ++i) {
      if (i % 10 != 0) config.keyless.insert(i);
    }
    sim::SwarmWorld world(config);
    const sim::Blob blob = sim::make_blob("layer", 24 * MiB);
    for (sim::NodeIndex i = 0; i < world.size(); ++i) world.pull(i, blob);
    REQUIRE(world.run_until_done(60s));
    for (sim::NodeIndex i = 0; i < world.size(); ++i) CHECK(world.reads(i).front().finished);
    MESSAGE("done after ", seconds_of(world), " s, ", world.refused_logins(), " refused logins");
    CHECK(world.origin_bytes() <= blob.size * 102 / 100);
  }
}
