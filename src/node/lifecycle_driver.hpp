// The life of the process after start-up: signals, the service manager's watchdog, and the
// shutdown sequence.
#pragma once

#include "base/time.hpp"
#include "node/system/drain_plan.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/signal_set.hpp>

#include <functional>

namespace waggle::node {

class ContentPath;
class CoreLoop;
class PeerNetwork;

/// SIGTERM and SIGINT start the drain; SIGHUP reloads the configuration.
class Lifecycle {
 public:
  struct Callbacks {
    std::function<void()> reload;
    std::function<void()> drained;       ///< the node has left the cluster
    std::function<void()> exit_at_once;  ///< a signal arrived during the drain; does not return
  };

  /// @param core, content, network  must outlive the object
  Lifecycle(const boost::asio::any_io_executor& executor, DrainPlan plan, CoreLoop& core,
            ContentPath& content, PeerNetwork& network, Callbacks callbacks);

  /// Installs the signal handlers. Signals are queued until start().
  void catch_signals();
  /// Starts handling signals and, if the service manager asks for it, notifying its watchdog.
  void start();
  /// Starts the shutdown sequence. Repeated calls change nothing.
  void drain();

 private:
  boost::asio::awaitable<void> notify_watchdog(Duration interval);
  boost::asio::awaitable<void> handle_signals();
  boost::asio::awaitable<void> shut_down();
  /// Returns when the clients have no more to ask, or time has run out.
  boost::asio::awaitable<void> finish_downloads();
  boost::asio::awaitable<void> wait_for_readers();
  /// Returns with the servers paused, and without a running response unless time has run out.
  boost::asio::awaitable<void> finish_responses();

  boost::asio::any_io_executor executor_;
  DrainPlan plan_;
  CoreLoop& core_;
  ContentPath& content_;
  PeerNetwork& network_;
  Callbacks callbacks_;
  boost::asio::signal_set signals_;
};

}  // namespace waggle::node
