// The ops API's routes for `waggle explain`, `pause` and `bench net`, and the objects behind them.
#pragma once

#include <boost/asio/any_io_executor.hpp>

#include <memory>

namespace waggle::node {

class AdminServer;
class ClusterCommands;
class ContentPath;
class CoreLoop;
class DataStore;
class PeerNetwork;
struct Config;

/// All calls on the executor's thread.
class OperatorRoutes {
 public:
  /// All must outlive the object.
  struct Deps {
    const Config& config;
    CoreLoop& core;
    DataStore& store;
    ContentPath& content;
    ClusterCommands& commands;
    PeerNetwork& network;
  };

  /// Adds the routes to `server`, which must not serve requests after the destructor.
  OperatorRoutes(const boost::asio::any_io_executor& executor, const Deps& deps,
                 AdminServer& server);
  ~OperatorRoutes();

 private:
  class Handlers;
  std::unique_ptr<Handlers> handlers_;
};

}  // namespace waggle::node
