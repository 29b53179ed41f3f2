// The upstream client under concurrent requests, random responses and cancellations: a response
// always belongs to the request that receives it. WAGGLE_UPSTREAM_SEEDS sets the number of seeds.
#include "base/io/async_driver.hpp"
#include "base/prng.hpp"
#include "http/error.hpp"
#include "unit/http/client/upstream_client.hpp"

#include <doctest/doctest.h>
#include <boost/asio/steady_timer.hpp>

#include <array>
#include <cstdlib>
#include <map>
#include <mutex>
#include <set>
#include <sstream>
#include <thread>

using namespace waggle;
using namespace waggle::mirror;
using namespace waggle::mirror::test;

namespace {

/// The number after "nonce-" in a request.
std::uint64_t nonce_in(const std::string& request) {
  return std::stoull(request.substr(request.find("nonce-") + 6));
}

/// The body for a nonce: any part of it differs from the same part of another nonce's body.
std::string body_for(std::uint64_t nonce) {
  std::string body;
  const std::uint64_t words = Prng(nonce).below(4) == 0 ? 5'000 : 1 + nonce % 40;
  for (std::uint64_t i = 0; i < words; ++i) body += std::to_string(nonce) + ";";
  return body;
}

/// Draws each response from the seed, the nonce and how often the nonce was asked for, so that the
/// responses do not depend on thread timing.
class RandomScript {
 public:
  explicit RandomScript(std::uint64_t seed) : seed_(seed) {}
  void set_origins(const std::string& first, const std::string& second) {
    const std::lock_guard lock(mutex_);
    origins_ = {first, second};
  }

  Reply operator()(const std::string& request) {
    const std::uint64_t nonce = nonce_in(request);
    std::unique_lock lock(mutex_);
    Prng prng(seed_ * 1'000'003 + nonce * 101 + asked_[nonce]++);
    const std::string origin = origins_.at(prng.below(2));
    lock.unlock();
    if (prng.below(2) == 0) std::this_thread::sleep_for(std::chrono::milliseconds(prng.below(6)));
    if (has(request, " /token/") && prng.below(3) > 0)
      return {http_text("200 OK", "", R"({"token":"t"})")};
    const std::string name = "nonce-" + std::to_string(nonce);
    const std::string head = status_and_headers(prng, origin, name) + "ETag: " + name + "\r\n";
    Reply reply = framed(prng, head, body_for(nonce), request.starts_with("HEAD"));
    if (prng.below(12) == 0) reply = {reply.text.substr(0, prng.below(reply.text.size())), true};
    return reply;
  }

 private:
  static std::string status_and_headers(Prng& prng, const std::string& origin,
                                        const std::string& name) {
    const std::string location = " Moved\r\nLocation: " + origin + "/" + name + "\r\n";
    const std::array<std::string, 14> choices = {
        "200 OK\r\n",
        "200 OK\r\n",
        "200 OK\r\n",
        "206 Partial Content\r\n",
        "302" + location,
        "307" + location,
        "301 Moved to nowhere\r\n",
        "401 Unauthorized\r\n",
        "401 Unauthorized\r\nWWW-Authenticate: Basic realm=\"r\"\r\n",
        "401 Unauthorized\r\nWWW-Authenticate: Bearer realm=\"" + origin + "/token/" + name +
            "\"\r\n",
        "403 Forbidden\r\n",
        "429 Too Many Requests\r\nRetry-After: 0\r\n",
        "500 Internal Server Error\r\n",
        "503 Service Unavailable\r\n"};
    return "HTTP/1.1 " + choices.at(prng.below(choices.size()));
  }

  static Reply framed(Prng& prng, const std::string& head, const std::string& body, bool is_head) {
    std::ostringstream chunked;
    chunked << std::hex << body.size() << "\r\n" << body << "\r\n0\r\n\r\n";
    switch (prng.below(8)) {
      case 0:
        return {head + "\r\n" + (is_head ? "" : body), true};
      case 1:
      case 2:
        return {head + "Transfer-Encoding: chunked\r\n\r\n" + (is_head ? "" : chunked.str())};
      default:
        return {head + "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" +
                (is_head ? "" : body)};
    }
  }

  std::uint64_t seed_;
  std::mutex mutex_;
  std::array<std::string, 2> origins_;
  std::map<std::uint64_t, std::uint64_t> asked_;
};

/// What the callers of one seed saw.
struct Tally {
  std::vector<std::string> crossed;
  std::set<unsigned> statuses;
  std::size_t whole_bodies = 0;
  std::size_t canceled = 0;
};

/// Reads the body, or gives up part of the way, and compares it with the nonce's.
asio::awaitable<void> check_body(std::shared_ptr<UpstreamRequest> request, UpstreamHead head,
                                 std::uint64_t nonce, Tally* tally) {
  const std::string expected = body_for(nonce);
  const bool gives_up = nonce % 7 == 0;
  std::string body;
  Bytes buffer(3'000);
  Result<std::size_t> count = std::size_t{0};
  do {
    count = co_await request->read_some(buffer);
    if (count) body += as_text(ByteView(buffer).first(*count));
  } while (count && *count > 0 && !gives_up);
  // The client itself consumes the bodies of redirects and refusals.
  const bool is_whole = count && *count == 0 && head.status < 300 && head.content_length;
  if (is_whole ? body != expected : !expected.starts_with(body))
    tally->crossed.push_back("body of " + std::to_string(nonce) + ": " + body.substr(0, 40));
  tally->whole_bodies += is_whole ? 1 : 0;
}

asio::awaitable<void> ask_in_turn(Client* client, std::uint64_t first_nonce, Tally* tally) {
  Prng prng(first_nonce);
  for (std::uint64_t nonce = first_nonce; nonce < first_nonce + 25; ++nonce) {
    const std::string name = "nonce-" + std::to_string(nonce);
    UpstreamTarget target;
    target.registry = prng.below(2) == 0 ? "r.test" : "with-login.test";
    target.repository = "app" + std::to_string(prng.below(8));
    target.path_and_query = "/" + name;
    target.as_client = prng.below(5) == 0;
    if (prng.below(10) == 0) client->driver.connect_ahead(target.registry);
    const bool is_head = prng.below(3) == 0;
    const std::shared_ptr<UpstreamRequest> request =
        is_head ? client->driver.head(target) : client->driver.get(target);
    asio::steady_timer canceler(client->context, std::chrono::microseconds(prng.below(4'000)));
    if (prng.below(5) == 0) {
      canceler.async_wait([weak = std::weak_ptr(request)](auto) {
        if (const auto running = weak.lock()) running->cancel();
      });
    }
    const auto head = co_await request->start();
    if (!head) {
      tally->canceled += head.error() == MirrorError::canceled ? 1 : 0;
      continue;
    }
    tally->statuses.insert(head->status);
    if (head->etag != name) tally->crossed.push_back(name + " got the head of " + head->etag);
    if (!is_head) co_await check_body(request, *head, nonce, tally);
  }
  --client->running;
}

void play(std::uint64_t seed, Tally& tally) {
  RandomScript script(seed);
  const ScriptedServer first(std::ref(script));
  const ScriptedServer second(std::ref(script));
  script.set_origins(first.origin(), second.origin());
  auto config = config_for(first);
  config.registries["with-login.test"] = {second.origin(), "user", "password", "", false};
  Client client(config);
  for (std::uint64_t caller = 1; caller <= 8; ++caller) {
    ++client.running;
    spawn(client.context.get_executor(),
          ask_in_turn(&client, seed * 10'000 + caller * 100, &tally));
  }
  client.wait();
}

}  // namespace

TEST_SUITE("mirror/upstream_property") {
  TEST_CASE("every response carries the nonce of its own request") {
    const char* wanted = std::getenv("WAGGLE_UPSTREAM_SEEDS");
    const std::uint64_t seeds = wanted == nullptr ? 10 : std::stoull(wanted);
    Tally tally;
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
      CAPTURE(seed);
      play(seed, tally);
      REQUIRE_MESSAGE(tally.crossed.empty(), tally.crossed.front());
    }
    // The run has exercised what it is meant to.
    for (const unsigned status : {200, 206, 301, 401, 403, 429, 500, 503})
      CHECK_MESSAGE(tally.statuses.contains(status), status);
    CHECK(tally.whole_bodies > 0);
    CHECK(tally.canceled > 0);
  }
}
