// Counts what all threads of `waggle get` have done, and shows it on stderr if that is a terminal.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>

namespace waggle::cli {

/// All calls are safe from any thread.
class Progress {
 public:
  Progress();
  ~Progress() { clear(); }
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  /// Bytes that came from the mirror.
  void add_fetched(std::uint64_t bytes);
  /// Bytes that were on this machine already.
  void add_found(std::uint64_t bytes) { done_bytes_ += bytes; }
  /// Bytes that were counted and have been thrown away.
  void drop(std::uint64_t bytes) { done_bytes_ -= bytes; }
  void add_file() { ++done_count_; }

  [[nodiscard]] std::uint64_t fetched_bytes() const { return fetched_bytes_; }
  [[nodiscard]] double seconds() const;

  /// Rewrites the line of progress.
  void draw(std::size_t file_count, std::uint64_t total_bytes);
  void clear();
  /// Prints a line that stays, also without a terminal, unless it repeats the last one.
  void say(const std::string& text);

 private:
  const bool is_terminal_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::atomic<std::uint64_t> done_bytes_ = 0;
  std::atomic<std::uint64_t> fetched_bytes_ = 0;
  std::atomic<std::size_t> done_count_ = 0;

  std::mutex mutex_;  ///< for stderr and the members below
  bool is_drawn_ = false;
  std::string last_said_;
  double drawn_seconds_ = 0;
  std::uint64_t drawn_bytes_ = 0;
  double rate_ = 0;  ///< bytes per second, smoothed
};

}  // namespace waggle::cli
