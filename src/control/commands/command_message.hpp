// The messages that carry an operator's command to another node and its progress back. Format:
// docs/internals/wire-commands.md.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/identity.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "ops/commands.hpp"

#include <cstddef>
#include <cstdint>

namespace waggle::node {

/// A longer problem is cut, so that a report fits the smallest cluster.packet_bytes.
inline constexpr std::size_t command_problem_bytes_max = 320;

/// Chosen by the receiver and signed by the sender, so that an order holds for one run of one
/// receiver and for a short time, whatever their clocks say.
struct CommandChallenge {
  std::uint64_t run = 0;        ///< random for each start of the receiver
  std::uint64_t issued_ms = 0;  ///< on the receiver's monotonic clock
};

struct CommandMessage {
  enum class Kind : std::uint8_t {
    query = 1,  ///< to the receiver: how far is this command?
    challenge,  ///< to the sender: the command is unknown
    order,      ///< to the receiver: the command, signed
    report,     ///< to the sender
  };
  Kind kind = Kind::query;
  std::uint64_t id = 0;             ///< of the command; random
  CommandChallenge challenge{};     ///< of `challenge` and `order`
  ops::Parameters parameters{};     ///< of `order`
  Signature signature{};            ///< of `order`
  ops::CommandProgress progress{};  ///< of `report`

  [[nodiscard]] bool is_for_receiver() const { return kind == Kind::query || kind == Kind::order; }
  /// What the signature of an order covers.
  [[nodiscard]] Bytes signed_bytes(const NodeId& receiver) const;
  [[nodiscard]] Bytes encode() const;
  /// Control characters in a report become '?'.
  [[nodiscard]] static Result<CommandMessage> decode(ByteView bytes);
};

/// The most bytes that an order with these parameters takes.
[[nodiscard]] std::size_t order_bytes_max(const ops::Parameters& parameters);

}  // namespace waggle::node
