// Lays out a sample of `waggle top` as lines of text.
#pragma once

#include "cli/live/top_sample.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace waggle::cli {

struct TopScreen {
  std::size_t columns = 80;
  std::size_t rows = 24;
  bool has_color = false;
  bool has_unicode = false;
};

/// The only escape sequences in the lines are colors, and only if the screen has them.
/// @param screen  the lines fit it; nullopt: for a pipe, with whole names and without graphs
[[nodiscard]] std::vector<std::string> format_top(const TopSample& sample,
                                                  const std::optional<TopScreen>& screen);

}  // namespace waggle::cli
