// Runs the non-blocking operations of one socket to their end, on the caller's thread or on an I/O
// thread. It is the only place where an upstream connection meets another thread.
#pragma once

#include "base/time.hpp"
#include "http/socket/io_threads_driver.hpp"
#include "http/socket/socket_wait.hpp"

#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/system/error_code.hpp>

#include <functional>
#include <memory>
#include <mutex>

namespace waggle::mirror {

/// An operation is a *step* that is repeated whenever the socket is ready. Steps run under a lock,
/// and never after run() has returned, its coroutine was destroyed, or detach() was called. A step
/// may therefore use whatever the awaiting coroutine owns.
/// Contract: all calls on IoThreads::home(); one run() at a time.
class SocketRunner {
 public:
  /// @param is_late  Options::late_after has passed, so the step should settle for what it has
  using Step = std::function<SocketWait(bool is_late)>;
  struct Options {
    Duration timeout{};  ///< of the whole operation
    bool on_io_thread = false;
    Duration late_after{};  ///< zero: never
  };

  explicit SocketRunner(std::shared_ptr<IoThreads> threads);
  ~SocketRunner();
  SocketRunner(const SocketRunner&) = delete;
  SocketRunner& operator=(const SocketRunner&) = delete;

  /// @param descriptor  non-blocking; the caller keeps it open until detach()
  void attach(int descriptor);
  /// Lets go of the socket. The running operation and all later ones are canceled.
  void detach();
  /// Fails with MirrorError::timeout, MirrorError::canceled, or the system's error if the socket
  /// cannot be watched. Other handlers of the caller's thread always get a turn.
  boost::asio::awaitable<boost::system::error_code> run(Step step, Options options);
  /// No step runs while the caller holds the result.
  [[nodiscard]] std::unique_lock<std::mutex> pause() const;

 private:
  class Shared;
  std::shared_ptr<IoThreads> threads_;
  boost::asio::any_io_executor io_executor_;  ///< empty until an operation needs it
  boost::asio::steady_timer deadline_;        ///< canceled when the operation ends
  std::shared_ptr<Shared> shared_;
};

}  // namespace waggle::mirror
