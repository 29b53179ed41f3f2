// A protocol that the node knows nothing about gets a collective fetch through src/content.
#include "unit/content/toy_handler.hpp"
#include "unit/content/toy_origin.hpp"
#include "unit/http/loopback.hpp"
#include "unit/node/test_cluster.hpp"

#include <doctest/doctest.h>

#include <array>
#include <future>
#include <optional>

using namespace waggle;
using namespace waggle::content::test;
using mirror::test::TestClient;
using mirror::test::TestResponse;
using node::test::TestCluster;
using node::test::wait_until;

namespace {

/// The toy protocol's listener on one node.
struct ToyListener {
  void start(const boost::asio::any_io_executor& executor, content::BlobStore& store,
             ToyServer& origin) {
    handler.emplace(store, origin);
    server.emplace(executor, mirror::HttpServerConfig{},
                   [this](mirror::HttpExchange& exchange) { return handler->handle(&exchange); });
    endpoint = server->listen(Endpoint::v4(127, 0, 0, 1, 0)).value();
  }

  std::optional<ToyHandler> handler;
  std::optional<mirror::HttpServer> server;
  Endpoint endpoint;
};

}  // namespace

TEST_SUITE("content/collective_fetch") {
  TEST_CASE("six nodes read a new blob at once and its origin serves about one copy") {
    constexpr std::size_t node_count = 6;
    ToyServer origin(5 * limits::MiB + 123);
    std::array<ToyListener, node_count> listeners;
    TestCluster cluster(node_count);

    // The origin answers only when every node is reading, so no node finds a finished copy.
    origin.is_paused = true;
    std::array<std::future<TestResponse>, node_count> responses;
    for (std::size_t node = 0; node < node_count; ++node) {
      ToyListener& listener = listeners[node];
      cluster.run_on(node,
                     [&](auto& executor, auto& store) { listener.start(executor, store, origin); });
      responses[node] = std::async(std::launch::async,
                                   [&listener] { return TestClient(listener.endpoint).get("/"); });
    }
    for (const ToyListener& listener : listeners)
      CHECK(wait_until([&] { return listener.handler->is_reading.load(); }));
    origin.is_paused = false;

    for (auto& pending : responses) {
      const TestResponse response = pending.get();
      CHECK(response.status == 200);
      CHECK((response.body == origin.bytes));
    }
    // Separate downloads would make six copies. A starved machine may provoke a second fetcher.
    CHECK(origin.bytes_served >= origin.bytes.size());
    CHECK(origin.bytes_served < 3 * origin.bytes.size());
    for (std::size_t node = 0; node < node_count; ++node)
      cluster.run_on(node, [&](auto&, auto&) { listeners[node].server.reset(); });
  }
}
