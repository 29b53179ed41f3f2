// Counts what all threads of a verb have done, and shows it as a progress bar or a spinner.
#pragma once

#include "cli/terminal/progress_display_driver.hpp"
#include "cli/terminal/progress_line.hpp"
#include "cli/verb.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>

namespace waggle::cli {

/// `Progress progress(options, "checking the registries");` shows a spinner until the end of its
/// scope. Call clear() before printing, except with print_error(). All calls are safe from any
/// thread.
class Progress {
 public:
  Progress(const Options& options, std::string label);

  /// Starts the next step; its bytes, count and time begin at 0.
  void begin(ProgressStep step);
  /// Sets the totals of the running step, and keeps its label.
  void set_totals(std::uint64_t bytes, std::uint64_t count, const char* unit = "files");
  /// Hides the progress until the next begin().
  void clear() { display_.erase(); }

  /// Bytes that were transferred.
  void add_fetched(std::uint64_t bytes);
  /// Bytes that were on this machine already.
  void add_found(std::uint64_t bytes) { done_bytes_ += bytes; }
  /// Bytes that were counted and have been thrown away.
  void drop(std::uint64_t bytes) { done_bytes_ -= bytes; }
  void add_item() { ++done_count_; }
  /// For work that waggled does and reports.
  void set_done(std::uint64_t bytes, std::uint64_t count);

  /// Of all steps.
  [[nodiscard]] std::uint64_t fetched_bytes() const { return fetched_bytes_; }
  [[nodiscard]] double seconds() const;

  /// Prints a line that stays, unless it repeats the last one.
  void say(const std::string& text);

 private:
  [[nodiscard]] std::string render(const TerminalTraits& terminal);

  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::atomic<std::uint64_t> done_bytes_ = 0;
  std::atomic<std::uint64_t> fetched_bytes_ = 0;
  std::atomic<std::uint64_t> done_count_ = 0;

  std::mutex mutex_;  ///< for the members below
  ProgressStep step_;
  std::string last_said_;
  double step_began_seconds_ = 0;
  double drawn_seconds_ = 0;
  std::uint64_t drawn_bytes_ = 0;
  double rate_ = 0;  ///< bytes per second, smoothed

  ProgressDisplay display_;  ///< last, so that its thread ends before the other members do
};

}  // namespace waggle::cli
