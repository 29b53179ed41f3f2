// Runs a coroutine behind a callback-style interface: the reverse of CallbackGate.
#pragma once

#include "base/error.hpp"
#include "base/io/async_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <memory>
#include <utility>

namespace waggle::mirror {

/// Runs `work` to its end and passes the result to `done`, unless `*alive` is false by then.
template <typename T>
void spawn_with_callback(const boost::asio::any_io_executor& executor,
                         boost::asio::awaitable<Result<T>> work, std::shared_ptr<const bool> alive,
                         std::function<void(Result<T>)> done) {
  spawn(executor,
        [](boost::asio::awaitable<Result<T>> running, std::shared_ptr<const bool> is_wanted,
           std::function<void(Result<T>)> callback) -> boost::asio::awaitable<void> {
          auto result = co_await std::move(running);
          if (*is_wanted) callback(std::move(result));
        }(std::move(work), std::move(alive), std::move(done)));
}

}  // namespace waggle::mirror
