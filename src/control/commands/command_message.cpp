// A msgpack array: kind, id, and the fields of that kind.
#include "control/commands/command_message.hpp"

#include "base/limits.hpp"
#include "base/msg.hpp"

#include <algorithm>
#include <string>
#include <string_view>

namespace waggle::node {
namespace {

constexpr std::size_t reported_commit_bytes_max = 64;

void write_command_parameters(MsgWriter& out, const ops::Parameters& parameters) {
  out.array(2 * parameters.size());
  for (const auto& [name, value] : parameters) out.str(name).str(value);
}

ops::Parameters read_command_parameters(MsgReader& in) {
  ops::Parameters parameters;
  MsgReader list = in.array();
  while (list.ok() && list.remaining() > 0) {
    const std::string_view name = list.str();
    parameters.emplace_back(name, list.str());
  }
  in.merge(list);
  return parameters;
}

/// The sender prints this text on a terminal.
std::string reported_text(std::string_view text, std::size_t bytes_max) {
  std::string plain(text.substr(0, bytes_max));
  std::ranges::replace_if(plain, [](unsigned char c) { return c < ' ' || c == 0x7f; }, '?');
  return plain;
}

ops::CommandProgress read_command_progress(MsgReader& in) {
  ops::CommandProgress progress;
  progress.state = static_cast<ops::CommandState>(in.uint(to_value(ops::CommandState::skipped)));
  (progress.state == ops::CommandState::done ? progress.warning : progress.problem) =
      reported_text(in.str(), command_problem_bytes_max);
  progress.size = in.uint();
  progress.have_bytes = in.uint();
  progress.bytes_per_second = in.uint();
  progress.commit = reported_text(in.str(), reported_commit_bytes_max);
  return progress;
}

}  // namespace

Bytes CommandMessage::signed_bytes(const NodeId& receiver) const {
  MsgWriter out;
  out.array(6).str("waggle command").bin(receiver.bytes).uint(id);
  out.uint(challenge.run).uint(challenge.issued_ms);
  write_command_parameters(out, parameters);
  return out.take();
}

Bytes CommandMessage::encode() const {
  MsgWriter out;
  const auto begin = [&](std::size_t fields) -> MsgWriter& {
    return out.array(2 + fields).uint(to_value(kind)).uint(id);
  };
  switch (kind) {
    case Kind::query:
      begin(0);
      break;
    case Kind::challenge:
      begin(2).uint(challenge.run).uint(challenge.issued_ms);
      break;
    case Kind::order:
      begin(4).uint(challenge.run).uint(challenge.issued_ms);
      write_command_parameters(out, parameters);
      out.bin(signature.bytes);
      break;
    case Kind::report:
      begin(6).uint(to_value(progress.state));
      out.str(std::string_view(progress.state == ops::CommandState::done ? progress.warning
                                                                         : progress.problem)
                  .substr(0, command_problem_bytes_max));
      out.uint(progress.size).uint(progress.have_bytes).uint(progress.bytes_per_second);
      out.str(std::string_view(progress.commit).substr(0, reported_commit_bytes_max));
      break;
  }
  return out.take();
}

Result<CommandMessage> CommandMessage::decode(ByteView bytes) {
  MsgLimits bounds;
  bounds.str_bytes = limits::datagram_bytes_max;
  MsgReader in = MsgReader::parse(bytes, bounds);
  CommandMessage message;
  message.kind = static_cast<Kind>(in.uint(to_value(Kind::report)));
  message.id = in.uint();
  if (message.kind == Kind::challenge || message.kind == Kind::order) {
    message.challenge.run = in.uint();
    message.challenge.issued_ms = in.uint();
  }
  if (message.kind == Kind::order) {
    message.parameters = read_command_parameters(in);
    message.signature.bytes = in.bin_array<64>();
  }
  if (message.kind == Kind::report) message.progress = read_command_progress(in);
  if (!in.done() || message.kind < Kind::query) return in.error();
  return message;
}

std::size_t order_bytes_max(const ops::Parameters& parameters) {
  const CommandMessage order{
      CommandMessage::Kind::order, UINT64_MAX, {UINT64_MAX, UINT64_MAX}, parameters};
  return order.encode().size();
}

}  // namespace waggle::node
