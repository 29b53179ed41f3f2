// The only place that drains the distributor's outputs.
#include "node/core/core_loop_driver.hpp"

#include "base/io/async_driver.hpp"

#include <exception>
#include <utility>

namespace waggle::node {

namespace asio = boost::asio;

namespace {

/// An exception leaves the core in an unknown state, so no caller may catch it and go on, as the
/// HTTP server would.
template <typename Step>
void run_or_terminate(const Step& step) {
  try {
    step();
  } catch (...) {
    std::terminate();
  }
}

}  // namespace

CoreLoop::CoreLoop(const asio::any_io_executor& executor,
                   std::chrono::steady_clock::time_point started, const DistributorConfig& config,
                   const Identity& identity, RandomSource& random, Outputs outputs)
    : started_(started),
      distributor_(config, identity, random, now()),
      outputs_(std::move(outputs)),
      timer_(executor) {}

void CoreLoop::start() { spawn(timer_.get_executor(), deliver_timeouts()); }

TimePoint CoreLoop::now() const {
  return TimePoint(
      std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - started_));
}

void CoreLoop::input(const std::function<void(TimePoint, transfer::Exchange&)>& apply) {
  const TimePoint at = now();
  run_or_terminate([&] {
    apply(at, distributor_.exchange());
    distributor_.settle(at);
  });
  pump();
}

void CoreLoop::batch(const std::function<void()>& inputs) {
  is_in_batch_ = true;
  distributor_.exchange().begin_batch();
  inputs();
  is_in_batch_ = false;
  const TimePoint at = now();
  distributor_.exchange().end_batch(at);
  if (!is_timer_stale_) return;  // the inputs only counted
  distributor_.settle(at);
  pump();
}

void CoreLoop::send_app(const NodeId& to, AppKind kind, ByteView payload) {
  distributor_.send_app(now(), to, kind, payload);
  pump();
}

void CoreLoop::send_on_session(const NodeId& to, AppKind kind, ByteView payload,
                               std::size_t content_bytes) {
  distributor_.send_on_session(now(), to, kind, payload, content_bytes);
  pump();
}

bool CoreLoop::is_turning() const {
  return !is_stopped_ &&
         timer_.expiry() > std::chrono::steady_clock::now() - limits::core_timeout_delay_max;
}

void CoreLoop::pump() {
  if (is_pumping_ || is_stopped_) return;
  is_pumping_ = true;
  run_or_terminate([this] { deliver_outputs(); });
  is_pumping_ = false;
  waits_.notify();
  // The inputs that are ready now run first, and their messages share the datagrams.
  if (distributor_.has_unsent_claims() && !std::exchange(is_flush_posted_, true)) {
    post_task(timer_.get_executor(), [this] {
      is_flush_posted_ = false;
      if (is_stopped_) return;
      while (const auto transmit = distributor_.poll_transmit()) outputs_.transmit(*transmit);
      pump();
    });
  }
  is_timer_stale_ = is_in_batch_;
  if (is_in_batch_) return;
  const auto deadline = distributor_.poll_timeout();
  const auto wake =
      deadline ? started_ + deadline->time_since_epoch() : asio::steady_timer::time_point::max();
  // Most inputs postpone the deadline, and an early wake-up costs less than moving it each time.
  const bool is_unset = timer_.expiry() < started_;
  if (is_unset || wake < timer_.expiry()) timer_.expires_at(wake);
}

void CoreLoop::deliver_outputs() {
  for (bool moved = true; moved;) {
    moved = false;
    while (const auto transmit = distributor_.poll_transmit(true)) {
      outputs_.transmit(*transmit);
      moved = true;
    }
    while (auto command = distributor_.poll_command()) {
      outputs_.execute(*std::move(command));
      moved = true;
    }
    if (distributor_.poll_members_changed() && members_handler_) {
      members_handler_();
      moved = true;
    }
    while (const auto message = distributor_.poll_app_message()) {
      const auto handler = app_handlers_.find(static_cast<AppKind>(message->kind));
      if (handler != app_handlers_.end()) handler->second(message->from, message->payload);
      moved = true;
    }
  }
}

asio::awaitable<void> CoreLoop::deliver_timeouts() {
  while (!is_stopped_) {
    const auto [cancelled] = co_await timer_.async_wait(no_throw);
    if (cancelled) continue;  // pump() moved the deadline
    timer_.expires_at(asio::steady_timer::time_point::max());
    if (const auto due = distributor_.poll_timeout(); due && *due <= now())
      distributor_.handle_timeout(now());
    pump();
    // A deadline that is already due must not turn this loop into a busy wait.
    if (timer_.expiry() <= std::chrono::steady_clock::now())
      timer_.expires_after(std::chrono::milliseconds(1));
  }
}

}  // namespace waggle::node
