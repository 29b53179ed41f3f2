// ASCII only, so that the line looks the same in every locale.
#include "cli/terminal/progress_line.hpp"

#include "base/user_text.hpp"
#include "cli/table.hpp"
#include "cli/terminal/terminal_text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

namespace waggle::cli {
namespace {

constexpr std::size_t bar_cells_min = 10;
constexpr std::size_t bar_cells_max = 30;
constexpr std::size_t bar_label_columns_min = 10;
constexpr double spinner_turns_per_second = 5;

std::optional<double> fraction_done(const ProgressStep& step, const ProgressFigures& done) {
  const auto ratio = [](auto part, auto whole) {
    return std::min(1.0, static_cast<double>(part) / static_cast<double>(whole));
  };
  if (step.total_bytes > 0) return ratio(done.bytes, step.total_bytes);
  if (step.total_count > 0) return ratio(done.count, step.total_count);
  if (step.total_seconds > 0) return ratio(done.seconds, step.total_seconds);
  return std::nullopt;
}

std::string progress_figures_text(const ProgressStep& step, const ProgressFigures& done) {
  std::vector<std::string> parts;
  if (const auto fraction = fraction_done(step, done))
    parts.push_back(fmt::format("{}%", static_cast<int>(100 * *fraction)));
  if (step.total_count > 1)
    parts.push_back(fmt::format("{} of {} {}", done.count, step.total_count, step.unit));
  const std::uint64_t bytes =
      step.total_bytes > 0 ? std::min(done.bytes, step.total_bytes) : done.bytes;
  if (step.total_bytes > 0) {
    parts.push_back(format_bytes(bytes) + " of " + format_bytes(step.total_bytes));
  } else if (bytes > 0) {
    parts.push_back(format_bytes(bytes));
  }
  const bool is_moving = done.bytes_per_second >= 1024;
  if (is_moving) parts.push_back(format_rate(done.bytes_per_second));
  if (step.total_bytes > 0 && is_moving) {
    const auto left = static_cast<double>(step.total_bytes - bytes);
    parts.push_back(format_seconds(left / done.bytes_per_second) + " left");
  } else if (step.total_seconds > 0) {
    parts.push_back(format_seconds(std::max(0.0, step.total_seconds - done.seconds)) + " left");
  } else {
    parts.push_back(format_seconds(done.seconds));
  }
  return fmt::format("{}", fmt::join(parts, ", "));
}

}  // namespace

std::string format_progress_bar(const ProgressStep& step, const ProgressFigures& done,
                                std::size_t columns) {
  const std::string label = printable_text(step.label);
  const std::string figures = progress_figures_text(step, done);
  std::size_t room = columns - std::min(columns, figures.size());
  std::string gauge;
  if (const auto fraction = fraction_done(step, done); !fraction) {
    constexpr std::string_view spinner = "|/-\\";
    const auto turn = static_cast<std::size_t>(done.seconds * spinner_turns_per_second);
    gauge = {spinner[turn % spinner.size()], ' '};
  } else if (room >= bar_cells_min + 3) {
    const std::size_t spare = room - std::min(room, display_width(label) + 4);
    const std::size_t cells = std::clamp(spare, bar_cells_min, bar_cells_max);
    const auto full = static_cast<std::size_t>(*fraction * static_cast<double>(cells));
    gauge = "[" + std::string(full, '#') + std::string(cells - full, '.') + "] ";
  }
  room -= std::min(room, gauge.size());
  const std::string name =
      room > bar_label_columns_min ? shorten_to_width(label, room - 1) + " " : "";
  return cut_to_width(name + gauge + figures, columns);
}

std::string format_progress_line(const ProgressStep& step, const ProgressFigures& done) {
  return printable_text(step.label) + ": " + progress_figures_text(step, done);
}

}  // namespace waggle::cli
