// What every driver says to Asio, and the one clock that cores are told of.
#pragma once

#include "base/time.hpp"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>

#include <chrono>
#include <exception>
#include <utility>

namespace waggle {

/// Errors arrive as values: `const auto [error, size] = co_await socket.async_read_some(buffer,
/// no_throw);`
inline constexpr auto no_throw = boost::asio::as_tuple(boost::asio::use_awaitable);

/// For co_spawn: a coroutine's exception is a bug or memory's end, and leaves through
/// io_context::run.
inline void rethrow(std::exception_ptr failure) {
  if (failure) std::rethrow_exception(std::move(failure));
}

/// The monotonic clock in the unit of the cores.
inline TimePoint steady_now() {
  return TimePoint(std::chrono::steady_clock::now().time_since_epoch());
}

}  // namespace waggle
