// The datagram with which the doctor tests the network between two members. It is the payload of
// APP kind `doctor`: docs/internals/wire-gossip.md.
#pragma once

#include "base/bytes.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace waggle::node {

/// The result of a TCP connection attempt.
enum class DialResult : std::uint8_t { unknown, connected, timed_out, refused, unreachable };

struct ProbeMessage {
  enum class Type : std::uint8_t {
    echo = 1,       ///< asks for a reply
    dial_back = 2,  ///< also asks the receiver to connect to the sender's advertised addresses
    reply = 3,
  };
  static constexpr std::size_t encoded_bytes = 10;

  Type type = Type::echo;
  DialResult result = DialResult::unknown;  ///< in a reply; unknown until the attempt has ended
  std::uint64_t id = 0;                     ///< of the request
  bool operator==(const ProbeMessage&) const = default;

  [[nodiscard]] Bytes encode() const {
    Bytes bytes{static_cast<std::byte>(type), static_cast<std::byte>(result)};
    append_le(bytes, id);
    return bytes;
  }

  /// nullopt for a short message or an unknown value. Further bytes are ignored.
  [[nodiscard]] static std::optional<ProbeMessage> decode(ByteView bytes) {
    if (bytes.size() < encoded_bytes) return std::nullopt;
    const ProbeMessage message{static_cast<Type>(bytes[0]), static_cast<DialResult>(bytes[1]),
                               load_le<std::uint64_t>(bytes.subspan(2))};
    if (message.type < Type::echo || message.type > Type::reply ||
        message.result > DialResult::unreachable) {
      return std::nullopt;
    }
    return message;
  }
};

}  // namespace waggle::node
