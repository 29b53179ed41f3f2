// Lets a command clean up after Ctrl-C.
#pragma once

namespace waggle::cli {

/// From here on the first SIGINT or SIGTERM only makes is_interrupted() true.
void catch_interruption();
[[nodiscard]] bool is_interrupted();
void forget_interruption();
/// Ends the process by the signal that it has caught. @pre is_interrupted()
void end_by_interruption();

}  // namespace waggle::cli
