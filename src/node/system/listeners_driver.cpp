// Binding, holding back and adopting listening sockets.
#include "node/system/listeners_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/server/http_server_driver.hpp"
#include "node/error.hpp"
#include "node/join/address_driver.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/system/log_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr Duration held_time_max = std::chrono::seconds(3);
constexpr Duration ready_poll_interval = std::chrono::milliseconds(10);

bool is_ipv6_only(int descriptor) {
  int only = 0;
  socklen_t size = sizeof(only);
  return ::getsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &only, &size) == 0 && only != 0;
}

/// True if another of `endpoints` also serves `endpoint`: the server's "[::]" takes IPv4 too.
bool is_served_by_another(const std::vector<Endpoint>& endpoints, const Endpoint& endpoint) {
  return std::ranges::any_of(endpoints, [&](const Endpoint& other) {
    return other != endpoint && covers(other, endpoint);
  });
}

}  // namespace

Listeners::Listeners(const ConfigResult& config)
    : inherited_(InheritedSockets::from_environment()) {
  for (const auto& [key, entries] : {std::pair("mirror.bind", &config.config.mirror.bind),
                                     std::pair("huggingface.bind", &config.config.huggingface.bind),
                                     std::pair("objects.bind", &config.config.objects.bind)}) {
    try {
      const std::vector<Endpoint> endpoints = bind_endpoints(config, key, *entries);
      for (const Endpoint& endpoint : endpoints) {
        if (endpoint.port != 0 && !is_served_by_another(endpoints, endpoint))
          storable_.push_back(endpoint);
      }
    } catch (const StartError&) {
      continue;  // listen() reports it
    }
  }
  discard_stored(storable_);
}

void Listeners::discard_stored(const std::vector<Endpoint>& wanted) {
  for (const auto& address : inherited_.discard_stored(wanted))
    logger(LogModule::node).info("closed the previous process's listener on {}", address);
}

void Listeners::listen(mirror::HttpServer& server, const ConfigResult& config, const char* key,
                       const std::vector<std::string>& entries) {
  server.set_host_names(browser_host_names(config.config));
  std::vector<Endpoint> own;
  std::vector<Endpoint> dual_stack;  // a socket unit's "[::]" may be for IPv6 only
  for (const auto& endpoint : bind_endpoints(config, key, entries)) {
    if (const auto inherited = inherited_.take(endpoint)) {
      held_.push_back({&server, Descriptor(*inherited)});
      outlive_process_ = true;
      if (is_ipv6_only(*inherited)) continue;
    } else {
      own.push_back(endpoint);
    }
    dual_stack.push_back(endpoint);
  }
  for (const Endpoint& endpoint : own) {
    if (is_served_by_another(dual_stack, endpoint)) continue;
    const auto store = [&](int descriptor) {
      if (std::ranges::count(storable_, endpoint) > 0 && store_listener(endpoint, descriptor))
        outlive_process_ = true;
    };
    if (const auto bound = server.listen(endpoint, store); !bound) {
      throw StartError(1, std::string("cannot bind ") + key + " " + endpoint.to_string() + ": " +
                              bound.error().message() +
                              "; stop the program that uses it, or choose another address");
    }
  }
}

void Listeners::close_unused() {
  discard_stored({});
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
