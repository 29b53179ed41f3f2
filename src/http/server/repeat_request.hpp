// Requests that ask for what their connection was given a moment ago: the same blob, another range
// perhaps. A core; everything unusual is left to the full parser.
#pragma once

#include "base/time.hpp"
#include "http/range.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace waggle::mirror {

struct RepeatRequest {
  enum class Kind : std::uint8_t {
    repeat,      ///< answer it from the same file
    incomplete,  ///< so far it is one: read on
    other,       ///< for the full parser, from its first byte on
  };
  Kind kind = Kind::other;
  std::size_t bytes = 0;           ///< repeat: of its head, the empty line included
  std::optional<RangeSpec> range;  ///< repeat: as the client wrote it
};

/// Answers of one status to such requests that took about as long.
struct RepeatedAnswers {
  unsigned status = 0;
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;  ///< of their bodies, together
  Duration duration{};      ///< together
};

/// Reads the begin of `input`. Only a GET of exactly `target` by HTTP/1.1 is a repeat, and only
/// when each of its headers is known to change nothing beside the range.
[[nodiscard]] RepeatRequest read_repeat(std::string_view input, std::string_view target);

}  // namespace waggle::mirror
