// The socket is registered only with the event loop that runs its steps, so arriving bytes wake no
// other thread. SO_RCVLOWAT keeps them from waking that one too often.
#include "http/socket/socket_runner_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "http/error.hpp"

#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>

#include <sys/socket.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

namespace waggle::mirror {

namespace asio = boost::asio;
using boost::system::error_code;

/// What handlers refer to. After detach() it holds nothing of any event loop, so whichever thread
/// has the last reference may destroy it.
class SocketRunner::Shared : public std::enable_shared_from_this<Shared> {
 public:
  Shared(asio::any_io_executor home, asio::steady_timer* deadline)
      : home_(std::move(home)), deadline_(deadline) {}

  [[nodiscard]] std::unique_lock<std::mutex> lock() { return std::unique_lock(mutex_); }

  void attach(int descriptor) {
    const auto locked = lock();
    descriptor_ = descriptor;
  }

  void detach() {
    const auto locked = lock();
    end_operation();
    leave_loop();
    descriptor_ = -1;
    if (auto* deadline = std::exchange(deadline_, nullptr)) deadline->cancel();
  }

  error_code start(Step step, const asio::any_io_executor& executor, Duration late_after) {
    auto locked = lock();
    if (descriptor_ < 0) return MirrorError::canceled;
    if (const error_code error = join_loop(executor)) return error;
    step_ = std::move(step);
    late_after_ = late_after;
    is_late_ = false;
    const Handler first = handler(&Shared::advance);
    locked.unlock();
    if (executor == home_) {
      first();
    } else {
      asio::post(executor, first);
    }
    return {};
  }

  /// The result, once the deadline timer has expired or was canceled.
  error_code finish() {
    const auto locked = lock();
    if (descriptor_ < 0) return MirrorError::canceled;
    // One more step, because a thread that was kept from running is not the server's fault.
    const bool is_done = !step_ || step_(true).kind == SocketWait::Kind::none;
    end_operation();
    return is_done ? error_code() : make_error_code(MirrorError::timeout);
  }

  void abandon() {
    const auto locked = lock();
    end_operation();
  }

 private:
  using Watch = asio::posix::stream_descriptor;
  /// More would take much of the receive window, and leave the CPU's cache before it is read.
  static constexpr std::size_t low_water_max = 256 * limits::KiB;

  /// Calls `action` under the lock, unless the current operation has ended by then, and
  /// tells the caller of run() if the last step was made.
  struct Handler {
    std::shared_ptr<Shared> self;
    std::uint64_t operation;
    void (Shared::*action)();
    void operator()(const error_code& /*error*/ = {}) const {
      auto locked = self->lock();
      if (self->operation_ != operation) return;
      const bool was_running = self->step_ != nullptr;
      (self.get()->*action)();
      if (!was_running || self->step_) return;
      // A thread that is woken under the lock would go back to sleep on it.
      locked.unlock();
      asio::post(self->home_, Handler{self, operation, &Shared::wake_caller});
    }
  };
  Handler handler(void (Shared::*action)()) { return {shared_from_this(), operation_, action}; }

  error_code join_loop(const asio::any_io_executor& executor) {
    if (watch_ && watch_->get_executor() == executor) return {};
    leave_loop();
    error_code error;
    watch_.emplace(executor).assign(descriptor_, error);
    if (error) watch_.reset();
    return error;
  }

  void leave_loop() {
    if (watch_) static_cast<void>(watch_->release());
    watch_.reset();
    late_timer_.reset();
  }

  void advance() {
    is_waiting_ = false;
    const SocketWait wait = step_(is_late_);
    if (wait.kind == SocketWait::Kind::none) {
      step_ = nullptr;
      return;
    }
    const bool reads = wait.kind == SocketWait::Kind::readable;
    if (reads) set_low_water(wait.bytes);
    is_waiting_ = true;
    watch_->async_wait(reads ? Watch::wait_read : Watch::wait_write, handler(&Shared::advance));
    if (late_after_ == Duration::zero()) return;
    late_timer_.emplace(watch_->get_executor(), std::exchange(late_after_, Duration::zero()));
    late_timer_->async_wait(handler(&Shared::become_late));
  }

  void become_late() {
    is_late_ = true;
    cancel_wait();  // its handler makes the next step
  }

  void wake_caller() { deadline_->cancel(); }

  void cancel_wait() {
    error_code ignored;
    if (std::exchange(is_waiting_, false)) watch_->cancel(ignored);
  }

  void end_operation() {
    ++operation_;
    step_ = nullptr;
    cancel_wait();
  }

  void set_low_water(std::size_t bytes) {
    const int value = static_cast<int>(std::min(bytes, low_water_max));
    if (value == low_water_) return;
    if (::setsockopt(descriptor_, SOL_SOCKET, SO_RCVLOWAT, &value, sizeof(value)) == 0)
      low_water_ = value;
  }

  std::mutex mutex_;
  const asio::any_io_executor home_;
  asio::steady_timer* deadline_;  ///< used only on home_; null after detach()
  int descriptor_ = -1;
  int low_water_ = 1;
  std::optional<Watch> watch_;  ///< does not own the descriptor
  /// Left running when its operation ends: canceling it would wake its thread once more.
  std::optional<asio::steady_timer> late_timer_;
  std::uint64_t operation_ = 0;
  Step step_;              ///< empty once it has ended
  Duration late_after_{};  ///< zero once late_timer_ runs
  bool is_late_ = false;
  bool is_waiting_ = false;
};

SocketRunner::SocketRunner(std::shared_ptr<IoThreads> threads)
    : threads_(std::move(threads)),
      deadline_(threads_->home()),
      shared_(std::make_shared<Shared>(threads_->home(), &deadline_)) {}

SocketRunner::~SocketRunner() { detach(); }

void SocketRunner::attach(int descriptor) { shared_->attach(descriptor); }

void SocketRunner::detach() { shared_->detach(); }

std::unique_lock<std::mutex> SocketRunner::pause() const { return shared_->lock(); }

asio::awaitable<error_code> SocketRunner::run(Step step, Options options) {
  // An event loop that is destroyed destroys its waiting coroutines, and the steps' buffers too.
  struct Guard {
    std::shared_ptr<Shared> shared;
    ~Guard() { shared->abandon(); }
  };
  const Guard guard{shared_};
  if (options.on_io_thread && !io_executor_) io_executor_ = threads_->next();
  const asio::any_io_executor& executor = options.on_io_thread ? io_executor_ : threads_->home();
  if (const error_code error = shared_->start(std::move(step), executor, options.late_after))
    co_return error;
  deadline_.expires_after(options.timeout);
  co_await deadline_.async_wait(no_throw);
  co_return shared_->finish();
}

}  // namespace waggle::mirror
