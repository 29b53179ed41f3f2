// What every driver says to Asio, and the one clock that cores are told of.
#pragma once

#include "base/time.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/use_awaitable.hpp>

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>

namespace boost::asio {
class thread_pool;
}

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

/// A callable that runs once. Unlike std::function it may own what cannot be copied.
class Task {
 public:
  template <typename Work>
  Task(Work work)
      : work_(new Work(std::move(work)), [](void* own) { delete static_cast<Work*>(own); }),
        run_([](void* own) { (*static_cast<Work*>(own))(); }) {}
  void operator()() const { run_(work_.get()); }

 private:
  std::unique_ptr<void, void (*)(void*)> work_;
  void (*run_)(void*);
};

// Asio's post, async_wait and make_strand, which it would compile anew for each caller.
void post_task(const boost::asio::any_io_executor& executor, Task task);
void post_task(boost::asio::thread_pool& threads, Task task);
void on_timer(boost::asio::steady_timer& timer,
              std::function<void(boost::system::error_code)> done);
[[nodiscard]] boost::asio::any_io_executor strand_of(const boost::asio::any_io_executor& executor);

/// Runs `job` on `workers`, and resumes the caller with its result.
boost::asio::awaitable<bool> run_blocking(const boost::asio::any_io_executor& workers,
                                          std::function<bool()> job);
/// Suspends the calling coroutine.
boost::asio::awaitable<void> sleep_for(Duration time);

/// The monotonic clock in the unit of the cores.
inline TimePoint steady_now() {
  return TimePoint(std::chrono::steady_clock::now().time_since_epoch());
}

/// The wall clock [ms since the epoch].
inline std::uint64_t unix_now_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(now / std::chrono::milliseconds(1));
}

}  // namespace waggle
