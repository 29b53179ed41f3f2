// Binding, holding back and adopting listening sockets.
#include "node/listeners_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/server/http_server_driver.hpp"
#include "node/join/address_watch_driver.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/system/address_driver.hpp"
#include "node/system/error.hpp"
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
  std::vector<Endpoint> storable;
  for (const auto& [key, entries] : {std::pair("mirror.bind", &config.config.mirror.bind),
                                     std::pair("huggingface.bind", &config.config.huggingface.bind),
                                     std::pair("objects.bind", &config.config.objects.bind)}) {
    try {
      const std::vector<Endpoint> endpoints = bind_endpoints(config, key, *entries);
      for (const Endpoint& endpoint : endpoints) {
        if (endpoint.port != 0 && !is_served_by_another(endpoints, endpoint))
          storable.push_back(endpoint);
      }
    } catch (const StartError&) {
      continue;  // listen() reports it
    }
  }
  discard_stored(storable);
}

void Listeners::discard_stored(const std::vector<Endpoint>& wanted) {
  for (const auto& address : inherited_.discard_stored(wanted))
    logger(LogModule::node).info("closed the previous process's listener on {}", address);
}

void Listeners::listen(mirror::HttpServer& server, const ConfigResult& config, const char* key,
                       const std::vector<std::string>& entries) {
  server.set_host_names(browser_host_names(config.config));
  Binding binding{&server, key, entries, {}};
  std::vector<Endpoint> own;
  std::vector<Endpoint> dual_stack;  // a socket unit's "[::]" may be for IPv6 only
  for (const auto& endpoint : bind_endpoints(config, key, entries)) {
    if (const auto inherited = inherited_.take(endpoint)) {
      held_.push_back({&server, Descriptor(*inherited)});
      outlive_process_ = true;
      binding.bound.push_back(endpoint);
      if (is_ipv6_only(*inherited)) continue;
    } else {
      own.push_back(endpoint);
    }
    dual_stack.push_back(endpoint);
  }
  for (const Endpoint& endpoint : own) {
    if (is_served_by_another(dual_stack, endpoint)) continue;
    const auto bound = bind(binding, endpoint);
    if (!bound && bound.error() != boost::system::errc::address_not_available) {
      throw StartError(1, std::string("cannot bind ") + key + " " + endpoint.to_string() + ": " +
                              bound.error().message() +
                              "; stop the program that uses it, or choose another address");
    }
  }
  bindings_.push_back(std::move(binding));
}

Result<Endpoint> Listeners::bind(Binding& binding, const Endpoint& endpoint) {
  const bool is_storable = binding.key != "ops.bind" && endpoint.port != 0;
  auto bound = binding.server->listen(endpoint, [&](int descriptor) {
    if (is_storable && store_listener(endpoint, descriptor)) outlive_process_ = true;
  });
  if (bound) binding.bound.push_back(endpoint);
  return bound;
}

void Listeners::bind_new_addresses(Binding& binding) {
  for (const Endpoint& endpoint : bindable_endpoints(binding.entries)) {
    if (std::ranges::count(binding.bound, endpoint) > 0 ||
        is_served_by_another(binding.bound, endpoint))
      continue;
    if (const auto bound = bind(binding, endpoint)) {
      logger(LogModule::node).info("{}: now listening on {}", binding.key, bound->to_string());
    } else if (std::ranges::count(binding.refused, endpoint) == 0) {
      binding.refused.push_back(endpoint);
      logger(LogModule::node)
          .warn("cannot bind {} {}: {}; retrying", binding.key, endpoint.to_string(),
                bound.error().message());
    }
  }
}

asio::awaitable<void> Listeners::follow_addresses(const ConfigResult* config,
                                                  std::function<bool()> is_draining) {
  std::vector<ConfigNote> awaited = config->file_warnings;  // logged at the start
  for (;;) {
    co_await sleep_for(AddressWatch::interval);
    if (is_draining()) co_return;
    for (Binding& binding : bindings_) bind_new_addresses(binding);
    const std::vector<ConfigNote> before = std::exchange(awaited, awaited_binds(*config));
    for (const ConfigNote& note : awaited) {
      if (std::ranges::count(before, note.to_string(), &ConfigNote::to_string) == 0)
        logger(LogModule::node).warn("{}", note.to_string());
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
