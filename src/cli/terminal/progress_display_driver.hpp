// Shows progress on standard error from a thread of its own: redrawn in place on a terminal, and
// otherwise as plain lines now and then, for logs. Quick work shows nothing.
#pragma once

#include "cli/terminal/terminal_driver.hpp"
#include "cli/verb.hpp"

#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>
#include <thread>

namespace waggle::cli {

/// While one display exists, those that are made later show nothing.
class ProgressDisplay {
 public:
  /// Returns the lines to show, or nothing. Runs on the display's thread.
  using Render = std::function<std::string(const TerminalTraits&)>;

  /// With --json, only a terminal gets progress, since scripts may read both outputs as one.
  explicit ProgressDisplay(const Options& options);
  ~ProgressDisplay();
  ProgressDisplay(const ProgressDisplay&) = delete;
  ProgressDisplay& operator=(const ProgressDisplay&) = delete;

  /// When this returns, the previous function is not running and is not called again.
  void show(Render render);
  /// Removes the progress from the terminal until the next show().
  void erase();

 private:
  void run(bool is_terminal);

  const bool is_outermost_;
  std::mutex mutex_;  ///< for the members below
  std::condition_variable ended_;
  bool has_ended_ = false;
  Render render_;
  std::thread thread_;
};

}  // namespace waggle::cli
