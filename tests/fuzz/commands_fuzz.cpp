// The messages of cluster commands, their parameters, and a receiver that gets them as orders.
#include "control/commands/command_receiver.hpp"
#include "target.hpp"

#include <algorithm>

namespace waggle::fuzz {
namespace {

using node::CommandMessage;
using ops::NodeCommand;
using Kind = CommandMessage::Kind;

constexpr std::uint64_t receiver_run = 7;

bool is_printable(std::string_view text) {
  return std::ranges::none_of(text, [](unsigned char c) { return c < ' ' || c == 0x7f; });
}

void check_progress(const ops::CommandProgress& progress) {
  expect(progress.state <= ops::CommandState::skipped && !ops::to_text(progress.state).empty(),
         "a report has a state of the protocol");
  expect(progress.problem.size() <= node::command_problem_bytes_max, "a problem is bounded");
  expect(is_printable(progress.problem + progress.commit), "a report has no control character");
  expect(progress.seconds_left().value_or(0) <= progress.size, "the time left does not overflow");
}

void check_parameters(const ops::Parameters& parameters) {
  std::string problem;
  const auto command = NodeCommand::parse(parameters, problem);
  expect(command.has_value() == problem.empty(), "exactly the refused parameters have a problem");
  if (!command) return;
  expect(NodeCommand::parse(command->to_parameters(), problem) == command,
         "a command survives a round trip");
  expect(is_printable(command->to_string()), "a command has no control character");
}

/// The receiver gets the order as it came, and then twice with a valid signature.
void check_receiver(CommandMessage order) {
  static const Identity sender{SecretBytes<32>()};
  unsigned start_count = 0;
  const auto start = [&](const NodeId&, const NodeCommand& command) {
    expect(command.verb == Verb::warm || command.verb == Verb::bench,
           "only an accepted verb starts");
    ++start_count;
    return [] { return ops::CommandProgress{ops::CommandState::done}; };
  };
  const auto refused = [](const NodeId&, const std::string& command, const std::string& reason) {
    expect(!command.empty() && !reason.empty(), "a refusal names the command and the reason");
  };
  node::CommandReceiver receiver({NodeId(), receiver_run, {{"gpu", "h100"}}, {"warm"}},
                                 {start, refused, [](const NodeId&) {}});
  const auto deliver = [&] { return receiver.handle(TimePoint(), sender.public_key(), order); };
  const auto first = deliver();
  expect(start_count == 0 && (!first || first->kind == Kind::challenge),
         "an order without a valid signature starts nothing");
  order.signature = sender.sign(order.signed_bytes(NodeId()));
  const bool is_fresh = order.challenge.run == receiver_run && order.challenge.issued_ms == 0;
  for (const auto& answer : {deliver(), deliver()})
    expect(answer && answer->kind == (is_fresh ? Kind::report : Kind::challenge) &&
               CommandMessage::decode(answer->encode()).has_value(),
           "a fresh order gets a valid report, and a stale one a challenge");
  expect(start_count <= (is_fresh ? 1U : 0U), "only a fresh order starts, and only once");
}

void run(ByteView bytes) {
  const auto message = CommandMessage::decode(bytes);
  if (!message) return;
  const Bytes encoded = message->encode();
  const auto again = CommandMessage::decode(encoded);
  expect(encoded.size() <= bytes.size(), "a message does not grow");
  expect(again && again->encode() == encoded && again->parameters == message->parameters &&
             again->progress == message->progress,
         "a message survives a round trip");
  if (message->kind == Kind::report) check_progress(message->progress);
  if (message->kind != Kind::order) return;
  expect(encoded.size() <= node::order_bytes_max(message->parameters), "an order fits its bound");
  check_parameters(message->parameters);
  check_receiver(*message);
}

std::vector<Bytes> seeds() {
  const auto order = [](const NodeCommand& command) {
    return CommandMessage{Kind::order, 1, {receiver_run, 0}, command.to_parameters()}.encode();
  };
  CommandMessage report{Kind::report, 1};
  report.progress = {ops::CommandState::fetching, "slow", 1U << 20U, 300, 7, std::string(40, 'a')};
  return {
      CommandMessage{Kind::query, 1}.encode(),
      CommandMessage{Kind::challenge, 1, {receiver_run, 1000}}.encode(),
      report.encode(),
      order({Verb::warm, "hf:a/b", true, "/to", {"*.json"}, {"onnx/"}, "n[1,2],label=gpu=h100"}),
      order({.verb = Verb::mount,
             .what = "http://h/a?s",
             .mount = "/m",
             .layout = "files",
             .as_caller = true}),
      order({.verb = Verb::bench, .what = "", .nodes = "zone=a", .duration = "1h", .size = 4096})};
}

const Target target("commands", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
