// Only an authentic and fresh order leaves state behind.
#include "control/commands/command_receiver.hpp"

#include "control/jobs/accepted_verbs.hpp"

#include "control/commands/node_selector.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

std::uint64_t challenge_time_ms(TimePoint now) {
  return static_cast<std::uint64_t>(now.time_since_epoch() / std::chrono::milliseconds(1));
}

CommandReceiver::ProgressOf ended_as(ops::CommandState state, const std::string& problem) {
  return [progress = ops::CommandProgress{state, problem}] { return progress; };
}

}  // namespace

std::optional<CommandMessage> CommandReceiver::handle(TimePoint now, const NodePublicKey& sender,
                                                      const CommandMessage& message) {
  using Kind = CommandMessage::Kind;
  const std::pair key(sender.node_id(), message.id);
  auto known = known_.find(key);
  if (known == known_.end()) {
    if (message.kind != Kind::order || !is_fresh(now, message.challenge))
      return CommandMessage{Kind::challenge, message.id, {settings_.run, challenge_time_ms(now)}};
    if (!verify_signature(sender, message.signed_bytes(settings_.self), message.signature)) {
      callbacks_.forged(key.first);
      return std::nullopt;
    }
    std::erase_if(known_, [&](const auto& entry) {
      return now - entry.second.asked_at > command_remembered_for;
    });
    if (known_.size() >= commands_max) return std::nullopt;
    known = known_.emplace(key, Known{decide(key.first, message.parameters), now}).first;
  }
  known->second.asked_at = now;
  CommandMessage report{Kind::report, message.id};
  report.progress = known->second.progress();
  known->second.is_end_told = report.progress.has_ended();
  return report;
}

std::vector<std::pair<NodeId, CommandMessage>> CommandReceiver::take_final_reports() {
  std::vector<std::pair<NodeId, CommandMessage>> reports;
  for (auto& [key, known] : known_) {
    if (known.is_end_told) continue;
    CommandMessage report{CommandMessage::Kind::report, key.second};
    report.progress = known.progress();
    known.is_end_told = report.progress.has_ended();
    if (known.is_end_told) reports.emplace_back(key.first, std::move(report));
  }
  return reports;
}

bool CommandReceiver::is_fresh(TimePoint now, const CommandChallenge& challenge) const {
  constexpr std::uint64_t valid_ms = challenge_valid_for / std::chrono::milliseconds(1);
  const std::uint64_t now_ms = challenge_time_ms(now);
  return challenge.run == settings_.run && challenge.issued_ms <= now_ms &&
         now_ms - challenge.issued_ms <= valid_ms;
}

CommandReceiver::ProgressOf CommandReceiver::decide(const NodeId& sender,
                                                    const ops::Parameters& parameters) const {
  std::string problem;
  const auto command = ops::NodeCommand::parse(parameters, problem);
  if (command && !command->nodes.empty()) {
    const auto selector = NodeSelector::parse(command->nodes, problem);
    if (selector && !selector->matches_labels(settings_.labels))
      return ended_as(ops::CommandState::skipped, "");
  }
  if (command && problem.empty()) {
    if (is_accepted(command->verb, settings_.accept)) return callbacks_.start(sender, *command);
    problem = "cluster.accept on this node does not list " + accept_entry_of(command->verb);
  }
  callbacks_.refused(sender, command ? command->to_string() : "a command", problem);
  return ended_as(ops::CommandState::refused, problem);
}

}  // namespace waggle::node
