// Names one TCP connection of a session, for the lifetime of its TcpDriver.
#pragma once

#include <cstdint>

namespace waggle::transfer {

enum class ConnectionId : std::uint64_t {};

}  // namespace waggle::transfer
