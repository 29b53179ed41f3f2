// One line of progress as text: a bar if the end is known, otherwise a spinner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace waggle::cli {

/// A step of a verb. A total of 0 is unknown.
struct ProgressStep {
  std::string label;  ///< "downloading hf:org/model"; empty: nothing is shown
  std::uint64_t total_bytes = 0;
  std::uint64_t total_count = 0;
  const char* unit = "files";  ///< of the count
  double total_seconds = 0;    ///< for a step that ends by the clock
};

struct ProgressFigures {
  std::uint64_t bytes = 0;
  std::uint64_t count = 0;
  double seconds = 0;
  double bytes_per_second = 0;
};

/// For a terminal; at most `columns` wide. The label and the bar give way to the figures.
[[nodiscard]] std::string format_progress_bar(const ProgressStep& step, const ProgressFigures& done,
                                              std::size_t columns);
/// For a log: "downloading x: 25%, 1.0 MiB of 4.0 MiB, 1.0 MiB/s, 3s left".
[[nodiscard]] std::string format_progress_line(const ProgressStep& step,
                                               const ProgressFigures& done);

}  // namespace waggle::cli
