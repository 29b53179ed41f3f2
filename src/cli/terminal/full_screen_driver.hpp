// Takes over the terminal for a full-screen view, and gives it back as it was: at the end, after an
// exception or a signal, and while the job is suspended with Ctrl-Z.
#pragma once

#include "base/io/descriptor_driver.hpp"

#include <termios.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace waggle::cli {

/// @pre standard output is a terminal, and the process has no other thread yet
class FullScreen {
 public:
  enum class Input : std::uint8_t { none, redraw, quit };

  FullScreen();
  ~FullScreen();
  FullScreen(const FullScreen&) = delete;
  FullScreen& operator=(const FullScreen&) = delete;

  /// @param lines  must fit the window
  static void draw(const std::vector<std::string>& lines);
  /// Waits for a key or a signal. q, Ctrl-C, SIGTERM and a hang-up quit.
  [[nodiscard]] Input wait(std::chrono::milliseconds timeout);

 private:
  void enter();
  void leave();
  [[nodiscard]] Input read_signal();

  sigset_t saved_mask_{};
  Descriptor signals_;
  std::optional<termios> saved_modes_;  ///< nullopt: standard input is not a terminal
};

}  // namespace waggle::cli
