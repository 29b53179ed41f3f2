// Lines are cut to the terminal's size, because wrapped or scrolled ones could not be erased.
#include "cli/terminal/progress_display_driver.hpp"

#include "base/text.hpp"
#include "base/user_text.hpp"
#include "cli/terminal/terminal_text.hpp"

#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <string_view>
#include <utility>

namespace waggle::cli {
namespace {

constexpr std::chrono::milliseconds progress_redraw_interval{200};
constexpr std::chrono::milliseconds progress_first_line_after{1000};
constexpr std::chrono::milliseconds progress_line_interval{10'000};

std::atomic<bool> has_progress_display = false;

/// A background job must not draw over the shell's prompt.
bool is_background_job() {
  const pid_t foreground = ::tcgetpgrp(STDERR_FILENO);
  return foreground > 0 && foreground != ::getpgrp();
}

std::string fitted_progress(std::string_view text, const TerminalTraits& terminal) {
  std::string lines;
  for (std::size_t row = 0; row < terminal.rows && !text.empty(); ++row) {
    if (row > 0) lines += '\n';
    lines += cut_to_width(printable_text(mirror::take_until(text, '\n')), terminal.columns);
  }
  return lines;
}

}  // namespace

ProgressDisplay::ProgressDisplay(const Options& options)
    : is_outermost_(!has_progress_display.exchange(true)) {
  const bool is_terminal = terminal_traits(STDERR_FILENO).can_redraw;
  if (is_outermost_ && (is_terminal || !options.json))
    thread_ = std::thread(&ProgressDisplay::run, this, is_terminal);
}

ProgressDisplay::~ProgressDisplay() {
  {
    const std::scoped_lock lock(mutex_);
    has_ended_ = true;
  }
  ended_.notify_one();
  if (thread_.joinable()) thread_.join();
  erase();
  if (is_outermost_) has_progress_display = false;
}

void ProgressDisplay::show(Render render) {
  const std::scoped_lock lock(mutex_);
  render_ = std::move(render);
}

void ProgressDisplay::erase() {
  show({});
  if (is_outermost_) redraw_progress("");
}

void ProgressDisplay::run(bool is_terminal) {
  std::unique_lock lock(mutex_);
  auto pause = is_terminal ? progress_redraw_interval : progress_first_line_after;
  while (!ended_.wait_for(lock, pause, [this] { return has_ended_; })) {
    if (!render_) continue;
    TerminalTraits terminal = terminal_traits(STDERR_FILENO);
    --terminal.columns;  // some terminals wrap as soon as the last column is written
    std::string text = render_(terminal);
    if (is_terminal) {
      if (!is_background_job()) redraw_progress(fitted_progress(text, terminal));
    } else if (!text.empty()) {
      if (!text.ends_with('\n')) text += '\n';
      (void)std::fputs(printable_lines(text).c_str(), stderr);
      pause = progress_line_interval;
    }
  }
}

}  // namespace waggle::cli
