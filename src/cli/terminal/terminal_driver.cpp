// Standard error has one progress area, so its state belongs to the process.
#include "cli/terminal/terminal_driver.hpp"

#include "base/io/environment_driver.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "cli/terminal/terminal_text.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <mutex>
#include <system_error>
#include <utility>

namespace waggle::cli {
namespace {

std::mutex progress_area_mutex;
std::size_t progress_area_lines = 0;

bool is_locale_utf8() {
  return mirror::glob_matches("*utf*8*", first_variable({"LC_ALL", "LC_CTYPE", "LANG"}));
}

/// Erases the progress area and writes `text` in its place.
void replace_progress_area(const std::string& text, std::size_t new_lines) {
  const std::scoped_lock lock(progress_area_mutex);
  const std::size_t lines = std::exchange(progress_area_lines, new_lines);
  std::string erase = lines == 1 ? "\r\x1b[K" : "";
  if (lines > 1) erase = fmt::format("\x1b[{}A\r\x1b[J", lines - 1);
  (void)std::fputs((erase + text).c_str(), stderr);
}

}  // namespace

TerminalTraits terminal_traits(int descriptor) {
  TerminalTraits traits;
  traits.can_redraw = ::isatty(descriptor) == 1 && first_variable({"TERM"}) != "dumb";
  if (!traits.can_redraw) return traits;
  traits.has_color = first_variable({"NO_COLOR"}).empty();
  traits.has_unicode = is_locale_utf8();
  winsize window{};
  if (::ioctl(descriptor, TIOCGWINSZ, &window) == 0 && window.ws_row > 0 && window.ws_col > 0) {
    traits.columns = window.ws_col;
    traits.rows = window.ws_row;
  }
  return traits;
}

void print_error(std::string_view message) {
  replace_progress_area("waggle: " + printable_lines(message) + "\n", 0);
}

void print_json(const nlohmann::ordered_json& value, int indent) {
  fmt::print("{}\n", json_text(value, indent));
}

void print_path(std::string_view path) {
  fmt::print("{}\n", ::isatty(STDOUT_FILENO) == 1 ? printable_text(path) : std::string(path));
}

void redraw_progress(const std::string& lines) {
  const auto line_feeds = static_cast<std::size_t>(std::ranges::count(lines, '\n'));
  replace_progress_area(lines, lines.empty() ? 0 : line_feeds + 1);
}

bool write_output(std::string_view text) {
  while (!text.empty()) {
    const ssize_t count = ::write(STDOUT_FILENO, text.data(), text.size());
    if (count >= 0) {
      text.remove_prefix(static_cast<std::size_t>(count));
    } else if (errno == EPIPE) {
      return false;
    } else if (errno == EAGAIN) {
      pollfd writable{STDOUT_FILENO, POLLOUT, 0};
      ::poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      throw std::system_error(errno, std::generic_category(), "cannot write to standard output");
    }
  }
  return true;
}

bool is_output_closed(int wait_milliseconds) {
  pollfd output{STDOUT_FILENO, 0, 0};  // errors and hang-ups are always reported
  return ::poll(&output, 1, wait_milliseconds) > 0;
}

}  // namespace waggle::cli
