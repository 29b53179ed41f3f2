// Lets a coroutine await one callback-style operation of a port, with a deadline.
#pragma once

#include "base/io/async_driver.hpp"
#include "http/demand.hpp"
#include "http/error.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace waggle::mirror {

/// Contract: one thread; callback() is handed to one operation, wait() is awaited once. The
/// callback may run before wait(), during it, or never; later ones change nothing.
template <typename T>
class CallbackGate {
 public:
  using TimePointSteady = std::chrono::steady_clock::time_point;

  explicit CallbackGate(const boost::asio::any_io_executor& executor)
      : state_(std::make_shared<State>(executor)) {}

  [[nodiscard]] std::function<void(Result<T>)> callback() const {
    return [state = state_](Result<T> result) { state->set(std::move(result)); };
  }
  /// Ends the wait with MirrorError::canceled; may outlive the gate.
  [[nodiscard]] std::function<void()> canceler() const {
    return [weak = std::weak_ptr<State>(state_)] {
      if (const auto state = weak.lock()) state->set(MirrorError::canceled);
    };
  }

  /// False if there is no result at `deadline`. May be repeated before wait().
  boost::asio::awaitable<bool> is_done_by(TimePointSteady deadline) {
    state_->timer.expires_at(deadline);
    if (!state_->result) co_await state_->timer.async_wait(no_throw);
    co_return state_->result.has_value();
  }
  [[nodiscard]] bool is_done() const { return state_->result.has_value(); }

  /// As wait(), but ends with MirrorError::canceled when the demand does.
  boost::asio::awaitable<Result<T>> wait_while(const Demand* demand, TimePointSteady deadline) {
    while (*demand && deadline - std::chrono::steady_clock::now() > demand_check_period) {
      const bool is_over =
          co_await is_done_by(std::chrono::steady_clock::now() + demand_check_period);
      if (is_over) break;
      if (has_ended(*demand)) co_return MirrorError::canceled;
    }
    co_return co_await wait(deadline);
  }

  /// The callback's result, or MirrorError::timeout at `deadline`.
  boost::asio::awaitable<Result<T>> wait(TimePointSteady deadline) {
    const auto state = state_;
    if (!state->result) {
      state->timer.expires_at(deadline);
      co_await state->timer.async_wait(no_throw);
    }
    if (!state->result) state->result.emplace(MirrorError::timeout);
    co_return std::move(*state->result);
  }

 private:
  struct State {
    explicit State(const boost::asio::any_io_executor& executor) : timer(executor) {}
    void set(Result<T> value) {
      if (result) return;
      result.emplace(std::move(value));
      timer.cancel();
    }
    boost::asio::steady_timer timer;
    std::optional<Result<T>> result;
  };
  std::shared_ptr<State> state_;
};

}  // namespace waggle::mirror
