// One line, which fits 80 columns.
#include "cli/get/progress_driver.hpp"

#include "cli/table.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <utility>

namespace waggle::cli {
namespace {

constexpr const char* erase_line = "\r\x1b[K";
/// The rate is an average over about this time.
constexpr double rate_window_seconds = 3;

}  // namespace

Progress::Progress() : is_terminal_(::isatty(STDERR_FILENO) == 1) {}

void Progress::add_fetched(std::uint64_t bytes) {
  fetched_bytes_ += bytes;
  done_bytes_ += bytes;
}

double Progress::seconds() const {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count();
}

void Progress::draw(std::size_t file_count, std::uint64_t total_bytes) {
  if (!is_terminal_) return;
  const std::scoped_lock lock(mutex_);
  const double now = seconds();
  const double elapsed = now - std::exchange(drawn_seconds_, now);
  const std::uint64_t fetched = fetched_bytes_;
  const auto gained = static_cast<double>(fetched - std::exchange(drawn_bytes_, fetched));
  rate_ += (gained - rate_ * elapsed) / std::max(elapsed, std::min(now, rate_window_seconds));
  const std::uint64_t done = std::min(done_bytes_.load(), total_bytes);
  std::string line = fmt::format("{} of {} files, {} of {}", done_count_.load(), file_count,
                                 format_bytes(done), format_bytes(total_bytes));
  if (rate_ >= 1024) {
    line += fmt::format(", {}/s, {} left", format_bytes(static_cast<std::uint64_t>(rate_)),
                        format_seconds(static_cast<double>(total_bytes - done) / rate_));
  }
  (void)std::fputs((erase_line + line).c_str(), stderr);
  is_drawn_ = true;
}

void Progress::clear() {
  const std::scoped_lock lock(mutex_);
  if (std::exchange(is_drawn_, false)) (void)std::fputs(erase_line, stderr);
}

void Progress::say(const std::string& text) {
  const std::scoped_lock lock(mutex_);
  if (std::exchange(last_said_, text) == text) return;
  const std::string start = std::exchange(is_drawn_, false) ? erase_line : "";
  (void)std::fputs((start + "waggle: " + text + "\n").c_str(), stderr);
}

}  // namespace waggle::cli
