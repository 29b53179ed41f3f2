// Counts of what swarms, readers and jobs have taken from a node. Design:
// docs/internals/testing.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace waggle {

/// By the name of the resource, which is a string literal. All counts are zero on an idle node.
using Holdings = std::map<std::string_view, std::uint64_t>;

/// The counts that are not zero, such as "permits=2 request_slots=30". Empty if there is none.
[[nodiscard]] inline std::string describe_held(const Holdings& holdings) {
  std::string text;
  for (const auto& [resource, count] : holdings) {
    if (count == 0) continue;
    text.append(text.empty() ? "" : " ").append(resource).append("=" + std::to_string(count));
  }
  return text;
}

}  // namespace waggle
