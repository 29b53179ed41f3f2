// One line of `waggle doctor`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace waggle::ops {

struct Finding {
  enum class Level : std::uint8_t { ok, warn, fail } level = Level::ok;
  std::string check;  ///< "key", "upstream", ...: a fixed word per check
  std::string what;   ///< what was found, one line
  std::string to_do;  ///< what an operator does about it; empty when ok
  bool operator==(const Finding&) const = default;
};

[[nodiscard]] inline std::string_view to_text(Finding::Level level) {
  switch (level) {
    case Finding::Level::ok:
      return "ok";
    case Finding::Level::warn:
      return "warn";
    case Finding::Level::fail:
      break;
  }
  return "fail";
}

}  // namespace waggle::ops
