// Starts a thread that nobody joins.
#pragma once

#include <functional>
#include <future>
#include <thread>
#include <utility>

namespace waggle {

/// The thread waits until it is detached: glibc's pthread_detach() reads freed memory if the thread
/// ends during the call. Throws std::system_error if no thread can be started.
inline void run_detached(std::function<void()> work) {
  std::promise<void> released;
  std::thread([work = std::move(work), is_released = released.get_future()] {
    is_released.wait();
    work();
  }).detach();
  released.set_value();
}

}  // namespace waggle
