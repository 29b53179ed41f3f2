// The sending side of one cluster command: asks each node until it has ended there, and answers
// challenges with the signed order. A core; protocol: docs/internals/wire-commands.md.
#pragma once

#include "base/crypto/identity.hpp"
#include "base/time.hpp"
#include "control/commands/command_message.hpp"

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

namespace waggle::node {

struct CommandSend {
  NodeId to;
  CommandMessage message;
};

/// Contract: after any input, drain poll_send, then re-read poll_timeout.
class CommandSender {
 public:
  static constexpr Duration query_interval = std::chrono::milliseconds(250);
  /// A node that gives no report for so many queries in a row is unreachable.
  static constexpr std::size_t unanswered_queries_max = 120;
  /// Queries to a large cluster are paced, so that the answers do not overflow the socket.
  static constexpr std::size_t burst_queries_max = 64;
  static constexpr Duration burst_interval = std::chrono::milliseconds(20);

  /// @param identity  must outlive the object
  CommandSender(TimePoint now, const Identity& identity, std::uint64_t id,
                ops::Parameters parameters, std::span<const NodeId> nodes);

  // Inputs.
  /// @pre !message.is_for_receiver(), and the message has this command's id
  void handle(const NodeId& from, const CommandMessage& message);
  void handle_timeout(TimePoint now);
  /// Ends the command for a node that is no live member any more.
  void give_up(const NodeId& node, const std::string& reason);

  // Outputs.
  [[nodiscard]] std::optional<CommandSend> poll_send();
  /// nullopt once the command has ended on all nodes.
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;
  /// @pre `node` was given to the constructor
  [[nodiscard]] const ops::CommandProgress& progress_of(const NodeId& node) const {
    return nodes_.at(node).progress;
  }

 private:
  struct Receiver {
    ops::CommandProgress progress;
    std::uint64_t run = 0;  ///< for which the last order was signed
    std::size_t unanswered = 0;
  };

  const Identity& identity_;
  std::uint64_t id_;
  ops::Parameters parameters_;
  std::map<NodeId, Receiver> nodes_;
  std::set<std::pair<TimePoint, NodeId>> due_;  ///< the next queries, earliest first
  TimePoint next_burst_;
  std::deque<CommandSend> sends_;
};

}  // namespace waggle::node
