// Ends a TCP connection with a reset. Some clients take a normal close for the end of a body, even
// if that is shorter than its Content-Length.
#pragma once

#include <sys/socket.h>

namespace waggle {

/// While this is on, closing the socket drops its unsent bytes and sends a reset. That includes the
/// close by the kernel when the process dies.
inline void set_reset_on_close(int socket, bool is_on) {
  const ::linger option{is_on ? 1 : 0, 0};
  static_cast<void>(::setsockopt(socket, SOL_SOCKET, SO_LINGER, &option, sizeof(option)));
}

/// Sends the reset now, and leaves the descriptor open for a thread that still uses it.
/// @source connect(2), AF_UNSPEC
inline void reset_now(int socket) {
  const sockaddr none{.sa_family = AF_UNSPEC, .sa_data = {}};
  static_cast<void>(::connect(socket, &none, sizeof(none)));
}

}  // namespace waggle
