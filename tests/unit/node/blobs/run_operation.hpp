// Runs a reader's operation from a test that is not a coroutine.
#pragma once

#include "content/blob_reader_driver.hpp"

#include <boost/asio/io_context.hpp>

#include <optional>
#include <utility>

namespace waggle::node::test {

template <typename T>
boost::asio::awaitable<void> store_result(content::Async<T> operation,
                                          std::optional<Result<T>>* result) {
  *result = co_await std::move(operation);
}

/// Runs the context until it has no more work.
template <typename T>
Result<T> run_operation(boost::asio::io_context& context, content::Async<T> operation) {
  std::optional<Result<T>> result;
  spawn(context.get_executor(), store_result(std::move(operation), &result));
  context.restart();
  context.run();
  return result.value();
}

}  // namespace waggle::node::test
