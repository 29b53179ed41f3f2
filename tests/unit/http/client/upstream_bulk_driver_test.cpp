// What the upstream client does for large blobs: batches with and without I/O threads, resumed TLS
// sessions and remembered redirects.
#include "base/rate_limit.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/error.hpp"
#include "unit/http/client/upstream_client.hpp"
#include "unit/http/loopback.hpp"
#include "unit/mirror/memory_source.hpp"

#include <doctest/doctest.h>
#include <boost/asio/co_spawn.hpp>

#include <unistd.h>

#include <atomic>
#include <exception>
#include <filesystem>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

using namespace waggle;
using namespace waggle::mirror;
using namespace waggle::mirror::test;
using namespace std::chrono_literals;

namespace {

/// A certificate for 127.0.0.1, made once.
const ScriptedServer::Tls& bulk_certificate() {
  struct Files {
    ScriptedServer::Tls tls = make_certificate(
        std::filesystem::temp_directory_path() / ("waggle-bulk-" + std::to_string(::getpid())),
        "IP:127.0.0.1");
    ~Files() {
      ::unlink(tls.certificate_file.c_str());
      ::unlink(tls.key_file.c_str());
    }
  };
  static const Files files;
  return files.tls;
}

struct BulkMode {
  bool tls = false;
  std::size_t io_threads = 0;
};
constexpr BulkMode bulk_modes[] = {{false, 0}, {false, 2}, {true, 0}, {true, 2}};

/// A scripted server and its client.
struct BulkSite {
  BulkSite(BulkMode mode, ScriptedServer::Script script, Duration idle_timeout = 5s,
           bool fails_resumption = false)
      : server(std::move(script), server_tls(mode, fails_resumption)),
        client(client_config(mode, idle_timeout)) {}

  static std::unique_ptr<ScriptedServer::Tls> server_tls(BulkMode mode, bool fails_resumption) {
    if (!mode.tls) return nullptr;
    auto tls = std::make_unique<ScriptedServer::Tls>(bulk_certificate());
    tls->fails_resumption = fails_resumption;
    return tls;
  }
  [[nodiscard]] UpstreamConfig client_config(BulkMode mode, Duration idle_timeout) const {
    UpstreamConfig config;
    config.registries["r.test"].endpoint = (mode.tls ? "https://" : "http://") + server.host();
    if (mode.tls) config.registries["r.test"].ca_file = bulk_certificate().certificate_file;
    config.idle_timeout = idle_timeout;
    config.io_threads = mode.io_threads;
    return config;
  }

  /// Starts `job`; its result is in `out` once the loop has run it.
  template <typename T>
  void spawn(asio::awaitable<T> job, std::optional<T>& out) {
    ++client.running;
    asio::co_spawn(client.context, std::move(job),
                   [this, &out](const std::exception_ptr&, T result) {
                     out = std::move(result);
                     --client.running;
                   });
  }
  template <typename T>
  T await(asio::awaitable<T> job) {
    std::optional<T> out;
    spawn(std::move(job), out);
    client.wait();
    return *std::move(out);
  }
  std::unique_ptr<UpstreamRequest> open(const std::string& path) {
    auto request = client.driver.get({"r.test", "app", path, "", "", std::nullopt});
    REQUIRE(await(request->start()).has_value());
    return request;
  }
  Outcome read_batches(UpstreamRequest& request) {
    Outcome outcome;
    while (true) {
      const auto count = await(request.read_batch(buffer, 300'000));
      outcome.body_error = count.error();
      if (!count || *count == 0) return outcome;
      outcome.body += as_text(ByteView(buffer).first(*count));
    }
  }

  ScriptedServer server;
  Bytes buffer = Bytes(400'000);
  Client client;
};

/// The first bytes of a body that is announced as much longer.
Reply unfinished_body(std::size_t bytes, bool stalls) {
  return {"HTTP/1.1 200 OK\r\nContent-Length: 9000000\r\n\r\n" + pattern(bytes), !stalls, stalls};
}

/// A registry that redirects each credential to its own URL of a storage.
struct RedirectingSite {
  Outcome get(const std::string& authorization, const std::string& path = "/blob",
              bool reuses = true) {
    UpstreamTarget target{"r.test", "app", path, "", authorization, parse_range("bytes=0-3")};
    target.reuses_redirect = reuses;
    return client.fetch(client.driver.get(std::move(target)));
  }
  [[nodiscard]] UpstreamConfig config() const {
    UpstreamConfig settings = config_for(registry);
    settings.allow_local = {storage.host()};
    return settings;
  }

  std::atomic<int> signature = 1;  ///< the only one that the storage accepts
  std::atomic<bool> breaks_off = false;
  ScriptedServer storage{[this](const std::string& request) -> Reply {
    if (!has(request, "sig=" + std::to_string(signature)))
      return {http_text("403 Forbidden", "", "")};
    std::string text = http_text("206 Partial Content", "Content-Range: bytes 0-3/100\r\n", "blob");
    if (!breaks_off) return {text};
    text.pop_back();
    return {text, true};
  }};
  ScriptedServer registry{[this](const std::string& request) -> Reply {
    if (!has(request, "Bearer ann")) return {http_text("403 Forbidden", "", "")};
    const std::string url = storage.origin() + "/store?sig=" + std::to_string(signature);
    return {http_text("307 Temporary Redirect", "Location: " + url + "\r\n", "")};
  }};
  Client client{config()};
};

}  // namespace

TEST_SUITE("mirror/upstream_bulk") {
  TEST_CASE("a spent download limit holds back a body until it is canceled, but not its head") {
    for (const BulkMode mode : bulk_modes) {
      BulkSite site(mode,
                    [](const std::string&) -> Reply { return {http_text("200 OK", "", "body")}; });
      const auto limit = std::make_shared<RateLimit>(1);
      site.client.driver.limit_downloads(limit);
      const TimePoint due = limit->spend(steady_now(), 3600);
      const auto request = site.open("/blob");
      std::optional<Result<std::size_t>> read;
      asio::co_spawn(site.client.context, request->read_some(site.buffer),
                     [&](const std::exception_ptr&, Result<std::size_t> count) { read = count; });
      while (!read && limit->spend(steady_now(), 0) < due + 500ms) site.client.context.run_one();
      request->cancel();
      while (!read) site.client.context.run_one();
      CHECK(read->error() == MirrorError::canceled);
    }
  }

  TEST_CASE("batches deliver bodies of every framing, and the connection is idle with the last") {
    const std::string body = pattern(0x100000);
    for (const BulkMode mode : bulk_modes) {
      CAPTURE(mode.tls);
      CAPTURE(mode.io_threads);
      BulkSite site(mode, [&](const std::string& request) -> Reply {
        if (has(request, "/closed")) return {"HTTP/1.1 200 OK\r\n\r\n" + body, true};
        if (!has(request, "/chunked")) return {http_text("200 OK", "", body)};
        return {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n100000\r\n" + body +
                "\r\n0\r\n\r\n"};
      });
      const auto request = site.open("/sized");
      for (std::size_t left = body.size(); left > 0;) {
        CHECK(site.client.driver.stats().idle_connections == 0);
        left -= site.await(request->read_batch(site.buffer, 300'000)).value();
      }
      CHECK(site.client.driver.stats().idle_connections == 1);
      for (const char* path : {"/sized", "/chunked", "/closed"}) {
        const Outcome outcome = site.read_batches(*site.open(path));
        CHECK_FALSE(outcome.body_error);
        CHECK((outcome.body == body));
      }
      CHECK(site.server.connection_count() == 1);
    }
  }

  TEST_CASE("an incomplete batch is delivered before its body's stall or early end is reported") {
    for (const BulkMode mode : bulk_modes) {
      CAPTURE(mode.tls);
      CAPTURE(mode.io_threads);
      BulkSite site(
          mode,
          [](const std::string& request) {
            return unfinished_body(50'000, has(request, "/stall"));
          },
          300ms);
      const Outcome stalled = site.read_batches(*site.open("/stall"));
      CHECK((stalled.body == pattern(50'000)));
      CHECK(stalled.body_error == MirrorError::timeout);
      const Outcome ended = site.read_batches(*site.open("/end"));
      CHECK((ended.body == pattern(50'000)));
      CHECK(ended.body_error == MirrorError::short_body);
    }
  }

  TEST_CASE("cancel ends a batch, and what the batch had read counts as unread") {
    for (const std::size_t io_threads : {0U, 2U}) {
      BulkSite site({false, io_threads},
                    [](const std::string&) { return unfinished_body(50'000, true); });
      const auto request = site.open("/stall");
      while (request->unread() < 50'000) site.client.context.run_one_for(1ms);
      std::optional<Result<std::size_t>> read;
      site.spawn(request->read_batch(site.buffer, 300'000), read);
      site.client.context.poll_one();  // begins the read
      request->cancel();
      site.client.wait();
      CHECK(read->error() == MirrorError::canceled);
      CHECK(request->unread() == 50'000);
    }
  }

  TEST_CASE("destroying the event loop during a batch releases the connection") {
    std::optional<Result<std::size_t>> read;
    auto site = std::make_unique<BulkSite>(BulkMode{true, 2}, [](const std::string&) {
      Reply reply = unfinished_body(50'000, false);
      reply.trickle = "more";
      return reply;
    });
    const auto count_descriptors = [] {
      const std::filesystem::directory_iterator all("/proc/self/fd");
      return std::distance(begin(all), end(all));
    };
    const auto before = count_descriptors();
    auto request = site->open("/endless");
    site->spawn(request->read_batch(site->buffer, 300'000), read);
    site->client.context.poll_one();
    request.reset();
    site.reset();
    CHECK_FALSE(read);
    CHECK(count_descriptors() < before);
  }

  TEST_CASE("the connections of 64 requests to one origin are all kept") {
    BulkSite site({},
                  [](const std::string&) -> Reply { return {http_text("200 OK", "", "blob")}; });
    std::vector<std::unique_ptr<UpstreamRequest>> requests;
    while (requests.size() < 64) requests.push_back(site.open("/blob"));
    for (const auto& request : requests) CHECK(site.read_batches(*request).body == "blob");
    CHECK(site.client.driver.stats().idle_connections == 64);
  }

  TEST_CASE("new connections resume the TLS session, unless the server fails that") {
    for (const bool fails_resumption : {false, true}) {
      CAPTURE(fails_resumption);
      const auto script = [](const std::string&) -> Reply {
        return {http_text("200 OK", "Connection: close\r\n", "blob"), true};
      };
      BulkSite site({true, 2}, script, 5s, fails_resumption);
      for (int i = 0; i < 4; ++i) CHECK(site.client.get("r.test").body == "blob");
      CHECK(site.server.resumed_count() == (fails_resumption ? 0U : 3U));
      CHECK(site.server.connection_count() == (fails_resumption ? 5U : 4U));
    }
  }

  TEST_CASE("a TLS connection begun ahead is used although tickets have arrived on it") {
    BulkSite site({true, 2},
                  [](const std::string&) -> Reply { return {http_text("200 OK", "", "blob")}; });
    site.client.driver.connect_ahead("r.test");
    while (site.client.driver.stats().idle_connections == 0) site.client.context.run_one_for(10ms);
    site.client.context.run_for(30ms);
    CHECK(site.client.get("r.test").body == "blob");
    CHECK(site.server.connection_count() == 1);
  }

  TEST_CASE_FIXTURE(RedirectingSite, "a redirect is reused for the same blob and credential only") {
    for (int i = 0; i < 3; ++i) CHECK(get("Bearer ann").body == "blob");
    CHECK(registry.requests().size() == 1);
    for (const std::string& request : storage.requests())
      CHECK_FALSE(has(request, "Authorization"));
    CHECK(get("Bearer bob").head.status == 403);
    CHECK(get("").head.status == 403);
    CHECK(storage.requests().size() == 3);
    const std::size_t asked = registry.requests().size();
    CHECK(get("Bearer ann", "/other").body == "blob");
    CHECK(get("Bearer ann", "/blob", false).body == "blob");
    client.driver.reconfigure(config());
    CHECK(get("Bearer ann").body == "blob");
    CHECK(registry.requests().size() == asked + 3);
  }

  TEST_CASE_FIXTURE(RedirectingSite, "a remembered redirect that is refused costs one request") {
    for (int i = 0; i < 3; ++i) {
      CHECK(get("Bearer ann").body == "blob");
      ++signature;
    }
    CHECK(registry.requests().size() == 3);
    CHECK(storage.requests().size() == 4);
  }

  TEST_CASE_FIXTURE(RedirectingSite, "a redirect is dropped when its body breaks off") {
    breaks_off = true;
    CHECK(get("Bearer ann").body_error == MirrorError::short_body);
    breaks_off = false;
    CHECK(get("Bearer ann").body == "blob");
    CHECK(registry.requests().size() == 2);
  }
}
