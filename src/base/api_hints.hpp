// The hints in the ops API's errors that programs act on.
#pragma once

#include <string_view>

namespace waggle {

/// A command is right, but the node cannot take it now.
inline constexpr std::string_view retry_hint = "the same command may succeed later";

}  // namespace waggle
