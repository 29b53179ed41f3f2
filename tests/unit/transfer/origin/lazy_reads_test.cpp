// Lazy readers on several nodes: what the origin sends, and how long reads take in virtual time.
#include "unit/transfer/exchange_net.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <numeric>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;
using limits::MiB;

namespace {

/// The origin of bench/overlaybd: a round trip of 20 ms, and 4 MB/s on each connection.
constexpr Duration far_latency = 20ms;
constexpr double far_rate = 4e6;

enum class ReadOrder : std::uint8_t { random, sequential };

struct LazyRun {
  double egress = 0;  ///< origin bytes per blob byte
  Duration slowest_read{};
  Duration elapsed{};
};

/// The chunks as overlaybd reads them: the first, the last, then all of them.
std::vector<std::uint32_t> reads_of(const Blob& blob, ReadOrder order, Prng& prng) {
  std::vector<std::uint32_t> chunks(blob.layout.chunk_count());
  std::iota(chunks.begin(), chunks.end(), 0U);
  if (order == ReadOrder::random) prng.shuffle(std::span(chunks));
  chunks.insert(chunks.begin(), {0, blob.layout.chunk_count() - 1});
  return chunks;
}

/// Every node reads the whole blob, one chunk at a time, each with a new reader.
LazyRun read_lazily(Net& net, const Blob& blob, ReadOrder order, std::uint64_t seed) {
  struct Client {
    std::vector<std::uint32_t> chunks;
    std::size_t next = 0;
    std::optional<SwarmId> swarm{};
    TimePoint asked{};
  };
  Prng prng(seed);
  std::vector<Client> clients;
  for (std::size_t n = 0; n < net.size(); ++n) clients.push_back({reads_of(blob, order, prng)});
  LazyRun run;
  const TimePoint began = net.now();
  const auto is_done = [&](std::size_t n) {
    for (Client& client = clients[n]; client.next < client.chunks.size(); ++client.next) {
      const ChunkIndex chunk{client.chunks[client.next]};
      if (!client.swarm) {
        client.asked = net.now();
        client.swarm = net.read_at(n, blob, blob.layout.chunk_offset(chunk));
      }
      if (!net.exchange(n).has_chunk(*client.swarm, chunk)) return false;
      run.slowest_read = std::max(run.slowest_read, net.now() - client.asked);
      net.stop_reading(n, blob);
      client.swarm.reset();
    }
    return true;
  };
  const auto are_all_done = [&] {
    bool all = true;
    for (std::size_t n = 0; n < net.size(); ++n) all = is_done(n) && all;
    return all;
  };
  REQUIRE(net.run_until(are_all_done, 300s));
  run.elapsed = net.now() - began;
  net.run_for(2s);
  run.egress = static_cast<double>(net.origin().bytes_out) / static_cast<double>(blob.size);
  return run;
}

NetConfig far_origin(std::size_t nodes, std::uint64_t seed) {
  return {.nodes = nodes, .seed = seed, .connection_rate = far_rate, .upstream_in_blocks = true};
}

}  // namespace

TEST_SUITE("transfer/lazy_reads") {
  TEST_CASE("random reads on several nodes take each byte from the origin about once") {
    std::uint64_t seed = 0;
    for (const auto& [nodes, size] : std::vector<std::pair<std::size_t, std::uint64_t>>{
             {3, 48 * MiB}, {1, 20 * MiB}, {2, 3 * MiB + 1}, {8, 9 * MiB}, {5, 700'000}}) {
      for (const bool is_far : {true, false}) {
        CAPTURE(++seed);
        Net net(is_far ? far_origin(nodes, seed) : NetConfig{.nodes = nodes, .seed = seed});
        if (is_far) net.origin().latency = far_latency;
        const LazyRun run = read_lazily(net, net.make_blob(size), ReadOrder::random, seed);
        CHECK(run.egress <= 1.01);
        CHECK(run.slowest_read < 500ms);
      }
    }
  }

  TEST_CASE("a scan on three nodes is more than twice as fast as one connection") {
    Net net(far_origin(3, 1));
    net.origin().latency = far_latency;
    const Blob blob = net.make_blob(130 * MiB);
    const LazyRun run = read_lazily(net, blob, ReadOrder::sequential, 1);
    CHECK(run.egress <= 1.01);
    CHECK(run.elapsed < transmission(blob.size, 2 * far_rate));
  }

  TEST_CASE("reads go on without delay where registrars drop lease messages") {
    NetConfig config = far_origin(3, 1);
    config.drops_leases = true;
    Net net(config);
    net.origin().latency = far_latency;
    CHECK(read_lazily(net, net.make_blob(20 * MiB), ReadOrder::random, 1).slowest_read < 700ms);
  }

  TEST_CASE("a chunk whose lease holder hangs is fetched by the node that needs it") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
      CAPTURE(seed);
      Net net(far_origin(2, seed));
      const Blob blob = net.make_blob(100 * MiB);
      const SwarmId swarm = net.read_at(1, blob, 0);
      const SwarmId other = net.read_at(0, blob, 0);
      const ChunkIndex first{0}, last = blob.layout.chunk_at(blob.size - 1);
      REQUIRE(net.run_until([&] { return net.exchange(0).has_chunk(other, first); }, 1s));
      net.read_at(0, blob, blob.size - 1);
      net.run_for(2ms);
      net.freeze(0);
      net.read_at(1, blob, blob.size - 1);
      CHECK(net.run_until([&] { return net.exchange(1).has_chunk(swarm, last); }, 1500ms));
    }
  }

  TEST_CASE("a slice on a crawling connection holds no reader for long") {
    Net net(far_origin(3, 1));
    net.origin().latency = far_latency;
    net.origin().crawling_request = 9;
    const LazyRun run = read_lazily(net, net.make_blob(20 * MiB), ReadOrder::sequential, 1);
    CHECK(run.slowest_read > 500ms);
    CHECK(run.slowest_read < 1s);
  }

  TEST_CASE("the first read of a blob whose chunks are larger than the first request is answered") {
    Net net({.nodes = 1});
    const Blob blob = net.make_blob(2 * limits::GiB);
    const SwarmId swarm = net.read_at(0, blob, 0);
    CHECK(net.run_until([&] { return net.exchange(0).has_chunk(swarm, ChunkIndex{0}); }, 200ms));
  }
}
