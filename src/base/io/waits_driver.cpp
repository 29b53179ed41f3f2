// Each waiter sleeps on a timer of its own, which is canceled when its condition holds.
#include "base/io/waits_driver.hpp"

#include "base/io/async_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <list>

namespace waggle {

struct Waits::State {
  struct Waiter {
    Condition condition;
    boost::asio::steady_timer timer;
  };

  boost::asio::any_io_executor executor;
  std::list<Waiter> waiters{};
  bool is_test_posted = false;
};

Waits::Waits(const boost::asio::any_io_executor& executor)
    : state_(std::make_shared<State>(State{executor})) {}

boost::asio::awaitable<bool> Waits::until(Condition condition, Duration patience) const {
  if (condition()) co_return true;
  const auto state = state_;
  const auto waiter = state->waiters.insert(
      state->waiters.end(),
      {std::move(condition), boost::asio::steady_timer(state->executor, patience)});
  bool holds = false;
  while (!holds && std::chrono::steady_clock::now() < waiter->timer.expiry()) {
    co_await waiter->timer.async_wait(no_throw);
    holds = waiter->condition();
  }
  state->waiters.erase(waiter);
  co_return holds;
}

void Waits::notify() const {
  if (state_->waiters.empty() || std::exchange(state_->is_test_posted, true)) return;
  post_task(state_->executor, [state = state_] {
    state->is_test_posted = false;
    for (State::Waiter& waiter : state->waiters) {
      if (waiter.condition()) waiter.timer.cancel();
    }
  });
}

}  // namespace waggle
