// One io_context per thread, so a socket's events wake only the thread that reads it.
#include "http/socket/io_threads_driver.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>

#include <thread>
#include <utility>

namespace waggle::mirror {

namespace asio = boost::asio;

class IoThreads::Loop {
 public:
  Loop() = default;
  ~Loop() {
    context_.stop();
    thread_.join();
  }
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  [[nodiscard]] asio::any_io_executor executor() { return context_.get_executor(); }

 private:
  asio::io_context context_{1};
  asio::executor_work_guard<asio::io_context::executor_type> work_{context_.get_executor()};
  std::thread thread_{[this] { context_.run(); }};
};

IoThreads::IoThreads(asio::any_io_executor home, std::size_t count) : home_(std::move(home)) {
  while (loops_.size() < count) loops_.push_back(std::make_unique<Loop>());
}

IoThreads::~IoThreads() = default;

asio::any_io_executor IoThreads::next() {
  return loops_.empty() ? home_ : loops_[turn_++ % loops_.size()]->executor();
}

}  // namespace waggle::mirror
