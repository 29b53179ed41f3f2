// Lines are cut to the terminal's size, because wrapped or scrolled ones could not be erased.
#include "cli/commands/progress_display_driver.hpp"

#include "cli/commands/progress_table.hpp"

#include <fmt/format.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

namespace waggle::cli {
namespace {

constexpr std::chrono::milliseconds first_drawing_after{250};
constexpr std::chrono::seconds first_logged_table_after{1};
constexpr std::chrono::seconds logged_table_interval{10};
constexpr std::size_t progress_rows_max = 40;

bool can_redraw_stderr() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the program has one thread here
  const char* const term = std::getenv("TERM");
  return ::isatty(STDERR_FILENO) == 1 && (term == nullptr || std::string_view(term) != "dumb");
}

winsize stderr_window() {
  winsize window{};
  const bool is_known = ::ioctl(STDERR_FILENO, TIOCGWINSZ, &window) == 0;
  return is_known && window.ws_row > 3 && window.ws_col > 1 ? window : winsize{24, 80, 0, 0};
}

/// Moves the cursor up by so many lines and erases the screen from there.
std::string erasing_sequence(std::size_t lines) {
  return lines == 0 ? "" : fmt::format("\x1b[{}A\r\x1b[J", lines);
}

}  // namespace

ProgressDisplay::ProgressDisplay(Where where)
    : where_(where),
      is_terminal_(can_redraw_stderr()),
      next_at_(std::chrono::steady_clock::now() +
               (is_terminal_ ? first_drawing_after : first_logged_table_after)) {}

void ProgressDisplay::show(const nlohmann::ordered_json& nodes) {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_at_ || (!is_terminal_ && where_ == Where::terminal_only)) return;
  if (!is_terminal_) {
    next_at_ = now + logged_table_interval;
    (void)std::fputs(format_progress(nodes, progress_rows_max).c_str(), stderr);
    return;
  }
  const winsize window = stderr_window();
  std::istringstream table(
      format_progress(nodes, std::min<std::size_t>(progress_rows_max, window.ws_row - 3U)));
  std::string text = erasing_sequence(std::exchange(drawn_lines_, 0));
  for (std::string line; std::getline(table, line); ++drawn_lines_)
    text += line.substr(0, window.ws_col - 1U) + "\n";
  (void)std::fputs(text.c_str(), stderr);
}

void ProgressDisplay::erase() {
  (void)std::fputs(erasing_sequence(std::exchange(drawn_lines_, 0)).c_str(), stderr);
}

}  // namespace waggle::cli
