// Runs the distributor on the daemon's thread: owns the core, its clock and its timer, and hands
// the core's outputs to the callbacks that execute them.
#pragma once

#include "base/io/waits_driver.hpp"
#include "base/time.hpp"
#include "node/core/distributor.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <functional>
#include <map>

namespace waggle::node {

/// Every input on distributor() or inventory() must be followed by pump(). All calls on the
/// executor's thread. An exception in input() or in an output calls std::terminate.
class CoreLoop {
 public:
  struct Outputs {
    std::function<void(const gossip::Transmit&)> transmit;
    std::function<void(Command)> execute;  ///< may feed further inputs into the loop
  };

  /// @param started  the moment at which now() is zero
  /// @param identity, random  must outlive the object
  CoreLoop(const boost::asio::any_io_executor& executor,
           std::chrono::steady_clock::time_point started, const DistributorConfig& config,
           const Identity& identity, RandomSource& random, Outputs outputs);
  CoreLoop(const CoreLoop&) = delete;
  CoreLoop& operator=(const CoreLoop&) = delete;

  /// Starts delivering the core's timeouts.
  void start();
  /// Stops delivering outputs for good, so that their receivers can be destroyed. Inputs stay
  /// legal: destructors of readers make some.
  void stop() { is_stopped_ = true; }

  /// Delivers the pending datagrams, then the pending commands, until none is left, and sets the
  /// timer. A call from inside an output returns at once; the outer call delivers what it added.
  void pump();
  /// Applies an input to the exchange, then settles the distributor and pumps.
  void input(const std::function<void(TimePoint, transfer::Exchange&)>& apply);
  /// Runs `inputs`, which feed the loop as usual, as one batch of the exchange
  /// (Exchange::begin_batch). The timer is set once, at the end. @pre no batch or pump is running
  void batch(const std::function<void()>& inputs);

  using AppHandler = std::function<void(const NodeId& from, ByteView payload)>;
  /// Names the receiver of one kind of APP datagram. It may feed further inputs into the loop.
  void on_app(AppKind kind, AppHandler handler) { app_handlers_[kind] = std::move(handler); }
  /// Names what to call when the members have changed. It may feed further inputs into the loop.
  void on_members(std::function<void()> handler) { members_handler_ = std::move(handler); }
  /// Sends one datagram to another live member, and pumps. It may be lost.
  /// @pre payload.size() <= Gossip::app_payload_bytes_max()
  void send_app(const NodeId& to, AppKind kind, ByteView payload);
  /// As Distributor::send_on_session, and pumps.
  void send_on_session(const NodeId& to, AppKind kind, ByteView payload,
                       std::size_t content_bytes = 0);

  /// Notified after each input, so the conditions must be cheap.
  [[nodiscard]] const Waits& waits() const { return waits_; }
  [[nodiscard]] TimePoint now() const;
  /// False if a timeout of the core is overdue by limits::core_timeout_delay_max.
  [[nodiscard]] bool is_turning() const;
  [[nodiscard]] Distributor& distributor() { return distributor_; }
  [[nodiscard]] const Distributor& distributor() const { return distributor_; }
  [[nodiscard]] Inventory& inventory() { return distributor_.inventory(); }

  /// Marks the node as shutting down. The cluster learns of it through Distributor::drain.
  void set_draining() { is_draining_ = true; }
  [[nodiscard]] bool is_draining() const { return is_draining_; }
  /// True if the content index is ready and the node is not shutting down.
  [[nodiscard]] bool is_ready() const { return !is_draining_ && distributor_.ready(now()); }

  [[nodiscard]] PauseSwitch& pause_switch() { return distributor_.pause_switch(); }
  [[nodiscard]] bool is_paused() const { return distributor_.pause_switch().is_paused(now()); }

 private:
  void deliver_outputs();
  boost::asio::awaitable<void> deliver_timeouts();

  std::chrono::steady_clock::time_point started_;
  Distributor distributor_;
  Outputs outputs_;
  std::map<AppKind, AppHandler> app_handlers_;
  std::function<void()> members_handler_;
  boost::asio::steady_timer timer_;
  Waits waits_{timer_.get_executor()};
  bool is_pumping_ = false;
  bool is_in_batch_ = false;
  bool is_flush_posted_ = false;  ///< of the claim messages
  bool is_timer_stale_ = false;   ///< a pump in this batch left the timer as it was
  bool is_draining_ = false;
  bool is_stopped_ = false;
};

}  // namespace waggle::node
