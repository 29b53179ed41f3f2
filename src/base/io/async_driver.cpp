// Not templates, so that Asio's code behind them is compiled once.
#include "base/io/async_driver.hpp"

#include <boost/asio/co_spawn.hpp>

#include <boost/asio/post.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/thread_pool.hpp>
#include <exception>

namespace waggle {
namespace {

void rethrow(const std::exception_ptr& failure) {
  if (failure) std::rethrow_exception(failure);
}

boost::asio::awaitable<bool> run_here(std::function<bool()> job) { co_return job(); }

}  // namespace

void spawn(const boost::asio::any_io_executor& executor, boost::asio::awaitable<void> work) {
  spawn(executor, std::move(work), nullptr);
}

void spawn(const boost::asio::any_io_executor& executor, boost::asio::awaitable<void> work,
           std::function<void()> then) {
  boost::asio::co_spawn(executor, std::move(work),
                        [then = std::move(then)](const std::exception_ptr& failure) {
                          rethrow(failure);
                          if (then) then();
                        });
}

void spawn(const boost::asio::any_io_executor& executor, boost::asio::awaitable<bool> work,
           std::function<void(bool)> then) {
  boost::asio::co_spawn(executor, std::move(work),
                        [then = std::move(then)](const std::exception_ptr& failure, bool result) {
                          rethrow(failure);
                          then(result);
                        });
}

void post_task(const boost::asio::any_io_executor& executor, Task task) {
  boost::asio::post(executor, std::move(task));
}

void post_task(boost::asio::thread_pool& threads, Task task) {
  boost::asio::post(threads, std::move(task));
}

void on_timer(boost::asio::steady_timer& timer,
              std::function<void(boost::system::error_code)> done) {
  timer.async_wait(std::move(done));
}

boost::asio::any_io_executor strand_of(const boost::asio::any_io_executor& executor) {
  return boost::asio::make_strand(executor);
}

boost::asio::awaitable<bool> run_blocking(const boost::asio::any_io_executor& workers,
                                          std::function<bool()> job) {
  return boost::asio::co_spawn(workers, run_here(std::move(job)), boost::asio::use_awaitable);
}

boost::asio::awaitable<void> sleep_for(Duration time) {
  boost::asio::steady_timer timer(co_await boost::asio::this_coro::executor, time);
  co_await timer.async_wait(no_throw);
}

}  // namespace waggle
