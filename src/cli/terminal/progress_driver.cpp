// The display's thread reads the counters; the threads that work never draw.
#include "cli/terminal/progress_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::cli {
namespace {

/// The rate is an average over about this time.
constexpr double rate_window_seconds = 3;

}  // namespace

Progress::Progress(const Options& options, std::string label) : display_(options) {
  begin({std::move(label)});
}

void Progress::begin(ProgressStep step) {
  {
    const std::scoped_lock lock(mutex_);
    step_ = std::move(step);
    step_began_seconds_ = drawn_seconds_ = seconds();
    drawn_bytes_ = fetched_bytes_;
    rate_ = 0;
    done_bytes_ = 0;
    done_count_ = 0;
  }
  display_.show([this](const TerminalTraits& terminal) { return render(terminal); });
}

void Progress::set_totals(std::uint64_t bytes, std::uint64_t count, const char* unit) {
  const std::scoped_lock lock(mutex_);
  step_.total_bytes = bytes;
  step_.total_count = count;
  step_.unit = unit;
}

void Progress::add_fetched(std::uint64_t bytes) {
  fetched_bytes_ += bytes;
  done_bytes_ += bytes;
}

void Progress::set_done(std::uint64_t bytes, std::uint64_t count) {
  const std::uint64_t before = done_bytes_.exchange(bytes);
  if (bytes > before) fetched_bytes_ += bytes - before;
  done_count_ = count;
}

double Progress::seconds() const {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count();
}

void Progress::say(const std::string& text) {
  const std::scoped_lock lock(mutex_);
  if (std::exchange(last_said_, text) != text) print_error(text);
}

std::string Progress::render(const TerminalTraits& terminal) {
  const std::scoped_lock lock(mutex_);
  if (step_.label.empty()) return {};
  const double now = seconds();
  const double step_seconds = now - step_began_seconds_;
  const double elapsed = now - std::exchange(drawn_seconds_, now);
  const std::uint64_t fetched = fetched_bytes_;
  const auto gained = static_cast<double>(fetched - std::exchange(drawn_bytes_, fetched));
  const double window = std::max(elapsed, std::min(step_seconds, rate_window_seconds));
  if (window > 0) rate_ += (gained - (rate_ * elapsed)) / window;
  const ProgressFigures done{done_bytes_, done_count_, step_seconds, rate_};
  return terminal.can_redraw ? format_progress_bar(step_, done, terminal.columns)
                             : format_progress_line(step_, done);
}

}  // namespace waggle::cli
