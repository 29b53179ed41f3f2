// Signal handling and the steps of a drain.
#include "node/lifecycle_driver.hpp"

#include "base/io/async_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/object_server_driver.hpp"
#include "node/peer_network_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/notify_driver.hpp"

#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <memory>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

/// Lets the kernel send the departure message and the last blocks for peers.
constexpr Duration leave_time = std::chrono::milliseconds(300);

using ClientServers = std::array<mirror::HttpServer*, 3>;

/// False if a connection is still open after `time_max`.
asio::awaitable<bool> pause_until_idle(ClientServers servers, Duration time_max) {
  const TimePoint deadline = steady_now() + time_max;
  for (mirror::HttpServer* server : servers) server->pause();
  for (;;) {
    // First, so that a connection that is being accepted is counted.
    co_await sleep_for(ReaderWait::poll_interval);
    if (std::ranges::none_of(servers, &mirror::HttpServer::connection_count)) co_return true;
    if (steady_now() >= deadline) co_return false;
  }
}

/// Serves new clients until the responses that outlasted a pause have ended. It does not poll, so
/// that the next pause begins before their clients start another download.
asio::awaitable<void> serve_while_finishing(ClientServers servers, TimePoint deadline) {
  const auto timer = std::make_shared<asio::steady_timer>(co_await asio::this_coro::executor);
  for (mirror::HttpServer* server : servers) server->resume([timer] { timer->cancel(); });
  while (std::ranges::any_of(servers, &mirror::HttpServer::is_finishing) &&
         steady_now() < deadline) {
    timer->expires_after(deadline - steady_now());
    (void)co_await timer->async_wait(no_throw);
  }
}

}  // namespace

Lifecycle::Lifecycle(const asio::any_io_executor& executor, DrainPlan plan, CoreLoop& core,
                     ContentPath& content, PeerNetwork& network, Callbacks callbacks)
    : executor_(executor),
      plan_(plan),
      core_(core),
      content_(content),
      network_(network),
      callbacks_(std::move(callbacks)),
      signals_(executor) {}

void Lifecycle::catch_signals() {
  signals_.add(SIGTERM);
  signals_.add(SIGINT);
  signals_.add(SIGHUP);
}

void Lifecycle::start() {
  if (const auto interval = watchdog_interval()) spawn(executor_, notify_watchdog(*interval));
  spawn(executor_, handle_signals());
}

void Lifecycle::drain() {
  if (core_.is_draining()) return;
  core_.set_draining();
  spawn(executor_, shut_down());
}

asio::awaitable<void> Lifecycle::notify_watchdog(Duration interval) {
  asio::steady_timer timer(executor_);
  for (;;) {
    timer.expires_after(interval);
    const auto [stopped] = co_await timer.async_wait(no_throw);
    if (stopped) co_return;
    if (core_.is_turning()) notify_service_manager("WATCHDOG=1");
  }
}

asio::awaitable<void> Lifecycle::handle_signals() {
  for (;;) {
    const auto [error, signal] = co_await signals_.async_wait(no_throw);
    if (error) co_return;
    if (signal == SIGHUP) {
      callbacks_.reload();
    } else if (core_.is_draining()) {
      logger(LogModule::node)
          .warn("received a second signal; exiting without waiting for downloads");
      callbacks_.exit_at_once();
    } else {
      drain();
    }
  }
}

asio::awaitable<void> Lifecycle::finish_downloads() {
  const auto is_busy = [](const mirror::HttpServer& server) {
    return expects_more_requests(server.idle_time(), server.connection_count());
  };
  const TimePoint deadline = steady_now() + plan_.serve_time_max;
  while (is_busy(content_.hub().server()) ||
         (plan_.waits_for_all_ports &&
          (is_busy(content_.server()) || is_busy(content_.objects().server())))) {
    if (steady_now() >= deadline) {
      logger(LogModule::node)
          .warn(
              "clients are still downloading near the end of node.stop_timeout; their responses "
              "may be cut");
      break;
    }
    co_await sleep_for(ReaderWait::poll_interval);
  }
}

asio::awaitable<void> Lifecycle::wait_for_readers() {
  asio::steady_timer timer(executor_);
  ReaderWait wait(core_.now());
  while (wait.keep_waiting(core_.now(), content_.open_readers())) {
    timer.expires_after(ReaderWait::poll_interval);
    (void)co_await timer.async_wait(no_throw);
  }
}

asio::awaitable<void> Lifecycle::finish_responses() {
  const ClientServers servers{&content_.server(), &content_.hub().server(),
                              &content_.objects().server()};
  const TimePoint deadline = steady_now() + plan_.serve_time_max;
  while (steady_now() < deadline) {
    const bool is_idle = co_await pause_until_idle(servers, restart_wait::pause);
    if (is_idle) co_return;
    co_await serve_while_finishing(servers, deadline);
  }
  co_await content_.hub().handler().prepare_restart(Duration::zero());
  const bool is_idle = co_await pause_until_idle(servers, restart_wait::last_pause);
  if (!is_idle)
    logger(LogModule::node).warn("cutting the responses that have not finished in time");
}

asio::awaitable<void> Lifecycle::shut_down() {
  logger(LogModule::node).info("draining: finishing running responses before shutdown");
  notify_service_manager("STOPPING=1");
  if (plan_.finishes_readers) {
    content_.shed_balanced_clients();
    co_await finish_downloads();
    content_.refuse_new_downloads();
  } else {
    co_await finish_responses();  // as a full member: a draining one takes no replicas of new
                                  // objects
  }
  core_.distributor().drain(core_.now());
  core_.pump();
  if (plan_.finishes_readers) co_await wait_for_readers();
  co_await content_.stop(plan_.response_grace);
  core_.distributor().leave(core_.now());
  core_.pump();
  asio::steady_timer timer(executor_, leave_time);
  (void)co_await timer.async_wait(no_throw);
  network_.close_sessions();
  co_await content_.close_journals();
  logger(LogModule::node).info("left the cluster");
  callbacks_.drained();
}

}  // namespace waggle::node
