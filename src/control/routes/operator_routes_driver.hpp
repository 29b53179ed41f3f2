// The ops API's routes for `waggle explain`, `pause` and `bench net`, and the objects behind them.
#pragma once

#include "control/commands/operator_deps.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <memory>

namespace waggle::node {

class AdminServer;

/// All calls on the executor's thread.
class OperatorRoutes {
 public:
  using Deps = OperatorDeps;

  /// Adds the routes to `server`, which must not serve requests after the destructor.
  OperatorRoutes(const boost::asio::any_io_executor& executor, const Deps& deps,
                 AdminServer& server);
  ~OperatorRoutes();

 private:
  class Handlers;
  std::unique_ptr<Handlers> handlers_;
};

}  // namespace waggle::node
