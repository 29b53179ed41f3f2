// Checks and quotes the names of files that come from outside.
#pragma once

#include <string>
#include <string_view>

namespace waggle::mirror {

/// True for a relative path that stays below its directory: no empty, "." or ".." segment, no
/// backslash and no control character.
[[nodiscard]] bool is_safe_path(std::string_view path);

/// The name in quotes for a message, with control characters as \xNN, and cut if it is long.
[[nodiscard]] std::string quote_name(std::string_view name);

}  // namespace waggle::mirror
