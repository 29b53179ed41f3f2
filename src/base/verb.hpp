// The verbs of the commands that a node runs. The ops API and the cluster protocol carry their
// names.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle {

/// Only nodes send `bench`. `publish` and `get` have routes of their own, because they carry files.
enum class Verb : std::uint8_t {
  warm,
  mount,
  umount,
  rm,
  unpin,
  pause,
  resume,
  bench,
  publish,
  get
};

inline constexpr std::array<std::string_view, 10> verb_names{
    "warm", "mount", "umount", "rm", "unpin", "pause", "resume", "bench", "publish", "get"};

[[nodiscard]] inline std::string verb_name(Verb verb) {
  return std::string(verb_names.at(static_cast<std::size_t>(verb)));
}

[[nodiscard]] inline std::optional<Verb> parse_verb(std::string_view name) {
  for (std::size_t i = 0; i < verb_names.size(); ++i) {
    if (verb_names[i] == name) return static_cast<Verb>(i);
  }
  return std::nullopt;
}

}  // namespace waggle
