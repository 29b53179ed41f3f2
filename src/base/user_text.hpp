// Text files as editors save them: with a byte order mark, in UTF-16, with any line ends.
// Every reader of a file that a person writes decodes it here first.
#pragma once

#include <string>
#include <string_view>

namespace waggle {

/// Returns `bytes` as UTF-8 with LF line ends: strips a UTF-8 byte order mark, converts UTF-16 LE
/// or BE that starts with one, and turns CRLF and a lone CR into LF. Line numbers stay as an editor
/// shows them. Other bytes pass unchanged; a broken UTF-16 unit becomes U+FFFD. Cost O(size).
[[nodiscard]] std::string decode_user_text(std::string_view bytes);

/// Returns `text` as one line of valid UTF-8 that is safe for a log or a terminal. Each byte of a
/// control character, a line separator, a bidirectional override or broken UTF-8 becomes "\xNN".
[[nodiscard]] std::string printable_text(std::string_view text);

}  // namespace waggle
