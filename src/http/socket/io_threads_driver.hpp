// Event loops beside the node's own, for socket work that takes much CPU time.
#pragma once

#include <boost/asio/any_io_executor.hpp>

#include <cstddef>
#include <memory>
#include <vector>

namespace waggle::mirror {

/// Contract: created, used and destroyed on one thread. It must outlive every socket and timer on
/// its executors, so their owners share it.
class IoThreads {
 public:
  /// @param home  stands in for the threads when `count` is 0
  IoThreads(boost::asio::any_io_executor home, std::size_t count);
  /// Joins the threads; handlers that have not run are dropped.
  ~IoThreads();
  IoThreads(const IoThreads&) = delete;
  IoThreads& operator=(const IoThreads&) = delete;

  [[nodiscard]] const boost::asio::any_io_executor& home() const { return home_; }
  /// The executor of each thread in turn.
  [[nodiscard]] boost::asio::any_io_executor next();

 private:
  class Loop;
  boost::asio::any_io_executor home_;
  std::vector<std::unique_ptr<Loop>> loops_;
  std::size_t turn_ = 0;
};

}  // namespace waggle::mirror
