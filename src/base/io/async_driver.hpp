// What every driver says to Asio, and the one clock that cores are told of.
#pragma once

#include "base/time.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/use_awaitable.hpp>

#include <chrono>
#include <functional>
#include <utility>

namespace waggle {

/// Errors arrive as values: `const auto [error, size] = co_await socket.async_read_some(buffer,
/// no_throw);`
inline constexpr auto no_throw = boost::asio::as_tuple(boost::asio::use_awaitable);

/// The one way to start a coroutine that nobody awaits. Its exception is a bug or a lack of memory,
/// and leaves through io_context::run, which ends the program with a message.
void spawn(const boost::asio::any_io_executor& executor, boost::asio::awaitable<void> work);
/// @param then  runs on the executor when `work` has returned
void spawn(const boost::asio::any_io_executor& executor, boost::asio::awaitable<void> work,
           std::function<void()> then);
void spawn(const boost::asio::any_io_executor& executor, boost::asio::awaitable<bool> work,
           std::function<void(bool)> then);

/// The monotonic clock in the unit of the cores.
inline TimePoint steady_now() {
  return TimePoint(std::chrono::steady_clock::now().time_since_epoch());
}

}  // namespace waggle
