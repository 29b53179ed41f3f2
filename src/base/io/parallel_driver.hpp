// Spreads blocking work over short-lived threads.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>
#include <system_error>
#include <thread>
#include <vector>

namespace waggle {

inline constexpr std::size_t parallel_threads_max = 8;

/// Calls `work` with each index below `count`, until a call returns false. The calling thread works
/// too, so it is no failure if the system refuses threads.
/// @return true if all calls have returned true
inline bool all_in_parallel(std::size_t count, const std::function<bool(std::size_t)>& work) {
  std::atomic<std::size_t> next = 0;
  std::atomic<bool> is_good = true;
  const auto run = [&] {
    for (std::size_t index = next++; index < count && is_good; index = next++) {
      if (!work(index)) is_good = false;
    }
  };
  std::vector<std::thread> threads;
  while (threads.size() + 1 < std::min(count, parallel_threads_max)) {
    try {
      threads.emplace_back(run);
    } catch (const std::system_error&) {
      break;
    }
  }
  run();
  for (std::thread& thread : threads) thread.join();
  return is_good;
}

}  // namespace waggle
