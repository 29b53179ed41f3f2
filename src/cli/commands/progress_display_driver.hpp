// Shows the progress of a command on standard error: redrawn in place on a terminal, and otherwise
// as a new table now and then, for logs.
#pragma once

#include <nlohmann/json.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace waggle::cli {

class ProgressDisplay {
 public:
  enum class Where : std::uint8_t { terminal_only, everywhere };

  explicit ProgressDisplay(Where where);

  /// @param nodes  as in the API's answer about a command
  void show(const nlohmann::ordered_json& nodes);
  /// Removes the table from the terminal. Nothing else may have been printed since show().
  void erase();

 private:
  Where where_;
  bool is_terminal_;
  std::chrono::steady_clock::time_point next_at_;
  std::size_t drawn_lines_ = 0;
};

}  // namespace waggle::cli
