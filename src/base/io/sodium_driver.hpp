// Initializes libsodium.
#pragma once

namespace waggle {

/// Call before any thread starts. Returns false if libsodium cannot be used.
[[nodiscard]] bool init_sodium();

}  // namespace waggle
