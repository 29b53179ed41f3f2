// A condition variable for the coroutines of one thread.
#pragma once

#include "base/time.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <memory>

namespace waggle {

class Waits {
 public:
  using Condition = std::function<bool()>;

  explicit Waits(const boost::asio::any_io_executor& executor);

  /// Returns true once the condition holds, or false after `patience`. The condition is tested now,
  /// and after each notify().
  boost::asio::awaitable<bool> until(Condition condition,
                                     Duration patience = Duration::max()) const;
  /// The conditions are tested when the running handler has returned, once for all calls until
  /// then.
  void notify() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace waggle
