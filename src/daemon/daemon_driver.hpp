// The daemon: builds its parts, routes the core's commands to them, and runs the event loop. One
// thread runs the core; payload is moved, hashed and stored on other threads.
#pragma once

#include "base/crypto/random_source.hpp"
#include "config/config.hpp"
#include "control/admin/reload_driver.hpp"
#include "node/core/distributor.hpp"
#include "ops/metrics.hpp"

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>

#include <chrono>
#include <memory>

namespace waggle::node {

class AdminServer;
class AdminService;
class CacheJobs;
class ClusterCommands;
class ContentJobs;
class ContentPath;
class CoreLoop;
class DataStore;
class DeclaredPins;
class Discovery;
class Lifecycle;
class Listeners;
class OperatorRoutes;
class SnapshotRoutes;
class PeerNetwork;
class PersistentState;
struct ClusterSetup;

class Daemon {
 public:
  /// Opens the store, the keys and every socket. Throws StartError.
  /// @param context  its destructor unwinds the coroutines that the stop has left suspended, whose
  ///                 locals refer to the daemon's parts. If jobs may be running at the stop, the
  ///                 caller must keep it until the process ends.
  Daemon(ConfigResult config, ConfigLoader loader,
         std::shared_ptr<boost::asio::io_context> context =
             std::make_shared<boost::asio::io_context>(1));
  virtual ~Daemon();
  Daemon(const Daemon&) = delete;
  Daemon& operator=(const Daemon&) = delete;

  /// Runs until a signal or `waggle drain` has shut the node down. A second signal, or an exception
  /// out of the event loop, ends the process instead. @return the exit code
  int run();

 protected:
  // For tests: the dishonest member, and nodes inside a test's process.
  /// Passes a command of the core to the part that executes it.
  virtual void execute(Command command);
  /// Starts the shutdown sequence, at whose end run() returns.
  void drain();
  [[nodiscard]] boost::asio::io_context& context() { return *context_; }
  [[nodiscard]] CoreLoop& core() { return *core_; }
  [[nodiscard]] ContentPath& content() { return *content_; }
  [[nodiscard]] PeerNetwork& network() { return *network_; }

 private:
  void open_core(std::chrono::steady_clock::time_point started, const ClusterSetup& cluster);
  void open_network(ClusterSetup cluster);
  void open_mirror();
  void open_jobs();
  void open_admin(ConfigLoader loader);
  void open_lifecycle();
  boost::asio::awaitable<void> upkeep();

  const ConfigResult config_;
  SystemRandomSource random_;
  std::shared_ptr<boost::asio::io_context> context_;
  ops::Metrics metrics_;
  // In the order of construction. A part holds references only to parts above it, so the reverse
  // order is safe for destruction. It reaches later parts through callbacks from the event loop.
  std::unique_ptr<Listeners> listeners_;
  std::unique_ptr<DataStore> store_;
  std::unique_ptr<PersistentState> state_;
  std::unique_ptr<CoreLoop> core_;
  std::unique_ptr<ContentPath> content_;
  std::unique_ptr<PeerNetwork> network_;
  std::unique_ptr<Discovery> discovery_;
  std::unique_ptr<CacheJobs> jobs_;
  std::unique_ptr<ContentJobs> content_jobs_;
  std::unique_ptr<ClusterCommands> commands_;
  std::unique_ptr<AdminService> admin_;
  std::unique_ptr<AdminServer> admin_server_;
  std::unique_ptr<OperatorRoutes> operator_routes_;
  std::unique_ptr<SnapshotRoutes> snapshot_routes_;
  std::unique_ptr<DeclaredPins> declared_pins_;
  std::unique_ptr<Lifecycle> lifecycle_;
};

}  // namespace waggle::node
