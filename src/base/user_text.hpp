// Text that people write or read: files as editors save them, safe output, sizes and durations.
// Every reader of a file that a person writes decodes it here first.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace waggle {

/// Returns `bytes` as UTF-8 with LF line ends: strips a UTF-8 byte order mark, converts UTF-16 LE
/// or BE that starts with one, and turns CRLF and a lone CR into LF. Line numbers stay as an editor
/// shows them. Other bytes pass unchanged; a broken UTF-16 unit becomes U+FFFD. Cost O(size).
[[nodiscard]] std::string decode_user_text(std::string_view bytes);

/// Returns `text` as one line of valid UTF-8 that is safe for a log or a terminal. Each byte of a
/// control character, a line separator, a bidirectional override or broken UTF-8 becomes "\xNN".
[[nodiscard]] std::string printable_text(std::string_view text);

enum class UnitStyle : std::uint8_t {
  scaled,  ///< the unit depends on the value
  fixed,   ///< always MiB or seconds, rounded down
};
/// Scaled: "0 B", "640.0 KiB", "1.5 GiB". Fixed: "1536 MiB".
[[nodiscard]] std::string format_bytes(std::uint64_t bytes, UnitStyle style = UnitStyle::scaled);
/// Scaled: "4s", "3m12s", "5h04m", "2d03h". Fixed: "192 s".
[[nodiscard]] std::string format_seconds(double seconds, UnitStyle style = UnitStyle::scaled);

/// "a, b, c", or the first `shown_max` of them "and 12 more".
[[nodiscard]] std::string comma_list(const std::vector<std::string>& items,
                                     std::size_t shown_max = SIZE_MAX);

}  // namespace waggle
