// Only queries are repeated: a lost challenge, order or report is made up for by the next one.
#include "control/commands/command_sender.hpp"

#include "base/queue.hpp"

#include <algorithm>

namespace waggle::node {

CommandSender::CommandSender(TimePoint now, const Identity& identity, std::uint64_t id,
                             ops::Parameters parameters, std::span<const NodeId> nodes)
    : identity_(identity), id_(id), parameters_(std::move(parameters)), next_burst_(now) {
  for (const NodeId& node : nodes) {
    nodes_.try_emplace(node);
    due_.emplace(now, node);
  }
}

void CommandSender::handle(const NodeId& from, const CommandMessage& message) {
  const auto found = nodes_.find(from);
  if (found == nodes_.end() || found->second.progress.has_ended()) return;
  Receiver& node = found->second;
  if (message.kind == CommandMessage::Kind::report) {
    node.progress = message.progress;
    node.unanswered = 0;
  } else if (node.progress.state == ops::CommandState::waiting) {
    node.run = message.challenge.run;
    CommandMessage order{CommandMessage::Kind::order, id_, message.challenge, parameters_};
    order.signature = identity_.sign(order.signed_bytes(from));
    sends_.push_back({from, std::move(order)});
  } else if (message.challenge.run != node.run) {
    give_up(from, "the node restarted during the command");
  }
}

void CommandSender::handle_timeout(TimePoint now) {
  if (now < next_burst_) return;
  while (!due_.empty() && due_.begin()->first <= now && sends_.size() < burst_queries_max) {
    const NodeId to = due_.extract(due_.begin()).value().second;
    Receiver& node = nodes_.at(to);
    if (node.unanswered++ == unanswered_queries_max)
      give_up(to, "the node does not answer; run `waggle doctor` on it");
    if (node.progress.has_ended()) continue;
    sends_.push_back({to, {CommandMessage::Kind::query, id_}});
    due_.emplace(now + query_interval, to);
    next_burst_ = now + burst_interval;
  }
}

void CommandSender::give_up(const NodeId& node, const std::string& reason) {
  ops::CommandProgress& progress = nodes_.at(node).progress;
  if (progress.has_ended()) return;
  progress.state = ops::CommandState::unreachable;
  progress.problem = reason;
  progress.bytes_per_second = 0;
}

std::optional<CommandSend> CommandSender::poll_send() { return take_front(sends_); }

std::optional<TimePoint> CommandSender::poll_timeout() const {
  if (due_.empty()) return std::nullopt;
  return std::max(due_.begin()->first, next_burst_);
}

}  // namespace waggle::node
