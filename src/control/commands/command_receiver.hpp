// The receiving side of cluster commands: checks an order, starts it at most once, and answers
// queries about it. A core without timers; protocol: docs/internals/wire-commands.md.
#pragma once

#include "base/crypto/identity.hpp"
#include "base/time.hpp"
#include "control/commands/command_message.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace waggle::node {

class CommandReceiver {
 public:
  static constexpr Duration challenge_valid_for = std::chrono::seconds(30);
  /// After the last message about it. Its challenge has expired by then, so it cannot start again.
  static constexpr Duration command_remembered_for = 4 * challenge_valid_for;
  /// Further orders get no answer until a command is forgotten.
  static constexpr std::size_t commands_max = 4096;

  struct Settings {
    NodeId self;
    std::uint64_t run = 0;  ///< random for each start of the node
    std::map<std::string, std::string> labels;
    std::vector<std::string> accept;  ///< cluster.accept
  };
  using ProgressOf = std::function<ops::CommandProgress()>;
  struct Callbacks {
    /// Starts a command that this node obeys.
    std::function<ProgressOf(const NodeId& sender, const ops::NodeCommand&)> start;
    /// Tells of an authentic command that this node does not obey.
    std::function<void(const NodeId& sender, const std::string& command, const std::string& reason)>
        refused;
    std::function<void(const NodeId& claimed_sender)> forged;
  };

  CommandReceiver(Settings settings, Callbacks callbacks)
      : settings_(std::move(settings)), callbacks_(std::move(callbacks)) {}

  /// @param sender  the key of the member that the datagram claims to be from
  /// @return the answer to that member, if any  @pre message.is_for_receiver()
  [[nodiscard]] std::optional<CommandMessage> handle(TimePoint now, const NodePublicKey& sender,
                                                     const CommandMessage& message);

  /// The reports of the commands that have ended since their senders last asked.
  [[nodiscard]] std::vector<std::pair<NodeId, CommandMessage>> take_final_reports();

 private:
  struct Known {
    ProgressOf progress;
    TimePoint asked_at;
    bool is_end_told = false;
  };

  [[nodiscard]] bool is_fresh(TimePoint now, const CommandChallenge& challenge) const;
  [[nodiscard]] ProgressOf decide(const NodeId& sender, const ops::Parameters& parameters) const;

  Settings settings_;
  Callbacks callbacks_;
  std::map<std::pair<NodeId, std::uint64_t>, Known> known_;  ///< by sender and id
};

}  // namespace waggle::node
