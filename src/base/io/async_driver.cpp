// Not templates, so that Asio's code for starting a coroutine is compiled once.
#include "base/io/async_driver.hpp"

#include <boost/asio/co_spawn.hpp>

#include <exception>

namespace waggle {
namespace {

void rethrow(const std::exception_ptr& failure) {
  if (failure) std::rethrow_exception(failure);
}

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

}  // namespace waggle
