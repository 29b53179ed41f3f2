// Binding, holding back and adopting listening sockets.
#include "node/system/listeners_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/server/http_server_driver.hpp"
#include "node/error.hpp"
#include "node/join/address_driver.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/system/log_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr Duration held_time_max = std::chrono::seconds(3);
constexpr Duration ready_poll_interval = std::chrono::milliseconds(10);

}  // namespace

void Listeners::listen(mirror::HttpServer& server, const ConfigResult& config, const char* key,
                       const std::vector<std::string>& entries) {
  server.set_host_names(browser_host_names(config.config));
  std::vector<Endpoint> own;
  for (const auto& endpoint : bind_endpoints(config, key, entries)) {
    if (const auto inherited = inherited_.take(endpoint)) {
      held_.push_back({&server, Descriptor(*inherited)});
      is_socket_activated_ = true;
    } else {
      own.push_back(endpoint);
    }
  }
  for (const Endpoint& endpoint : own) {
    // The server's "[::]" takes IPv4 too.
    const auto takes_it = [&](const Endpoint& other) {
      return other != endpoint && covers(other, endpoint);
    };
    if (std::ranges::any_of(own, takes_it)) continue;
    if (const auto bound = server.listen(endpoint); !bound) {
      throw StartError(1, std::string("cannot bind ") + key + " " + endpoint.to_string() + ": " +
                              bound.error().message() +
                              "; stop the program that uses it, or choose another address");
    }
  }
}

void Listeners::close_unused() {
  for (const auto& address : inherited_.unused()) {
    logger(LogModule::node)
        .warn(
            "closed a socket from the service manager ({}) that is in neither mirror.bind nor "
            "ops.bind, huggingface.bind or objects.bind; make ListenStream in waggled.socket match "
            "one of them",
            address);
  }
  inherited_ = {};
}

void Listeners::start(const asio::any_io_executor& executor, std::function<bool()> is_ready) {
  if (held_.empty()) return;
  spawn(executor, release_held(executor, std::move(is_ready)));
}

asio::awaitable<void> Listeners::release_held(asio::any_io_executor executor,
                                              std::function<bool()> is_ready) {
  asio::steady_timer timer(executor);
  const TimePoint deadline = steady_now() + held_time_max;
  while (!is_ready() && steady_now() < deadline) {
    timer.expires_after(ready_poll_interval);
    if (const auto [stopped] = co_await timer.async_wait(no_throw); stopped) co_return;
  }
  for (auto& [server, socket] : std::exchange(held_, {})) {
    if (const auto adopted = server->adopt(socket.release()); !adopted)
      logger(LogModule::node)
          .error("cannot use a listening socket from the service manager: {}; check waggled.socket",
                 adopted.error().message());
  }
}

}  // namespace waggle::node
