// The state of one run of the doctor. Its probes run side by side and keep it alive.
#pragma once

#include "base/io/async_driver.hpp"
#include "control/doctor/diagnosis.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstddef>
#include <memory>
#include <utility>

namespace waggle::node {

/// Contract: owned by a shared_ptr; one thread.
class Examination : public std::enable_shared_from_this<Examination> {
 public:
  static constexpr std::chrono::seconds duration_max{6};
  /// What the facts say of a probe until it has a result.
  static constexpr const char* no_answer = "no answer within 6 s";

  Examination(const boost::asio::any_io_executor& executor, ops::DoctorFacts facts)
      : facts_(std::move(facts)), finished_(executor, duration_max) {}

  [[nodiscard]] ops::DoctorFacts& facts() { return facts_; }

  /// A running probe may start others.
  void start(boost::asio::awaitable<void> probe) {
    ++running_;
    spawn(finished_.get_executor(), run(shared_from_this(), std::move(probe)));
  }

  /// Returns when all probes have ended, or `duration_max` after the construction.
  boost::asio::awaitable<void> wait() {
    if (running_ > 0) co_await finished_.async_wait(no_throw);
  }

 private:
  static boost::asio::awaitable<void> run(std::shared_ptr<Examination> self,
                                          boost::asio::awaitable<void> probe) {
    co_await std::move(probe);
    if (--self->running_ == 0) self->finished_.cancel();
  }

  ops::DoctorFacts facts_;
  boost::asio::steady_timer finished_;
  std::size_t running_ = 0;
};

}  // namespace waggle::node
