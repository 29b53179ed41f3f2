// A CommandSender and a CommandReceiver with a lossy link, a replayer and a forger between them.
#include "control/commands/command_receiver.hpp"
#include "control/commands/command_sender.hpp"
#include "control/commands/round_trip.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cstring>
#include <random>
#include <set>

using namespace waggle;
using namespace waggle::node;
using namespace std::chrono_literals;
using ops::CommandState;

namespace {

struct CommandLink {
  using Kind = CommandMessage::Kind;

  CommandLink() { restart_receiver(1); }

  void restart_receiver(std::uint64_t run, std::vector<std::string> accept = {"warm", "rm"}) {
    CommandReceiver::Callbacks callbacks;
    callbacks.start = [this](const NodeId& from, const ops::NodeCommand& obeyed) {
      CHECK(from == origin.node_id());
      started.push_back(obeyed);
      return [this] { return job; };
    };
    callbacks.refused = [this](auto&&...) { ++refusals; };
    callbacks.forged = [this](const NodeId&) { ++forgeries; };
    receiver.emplace(CommandReceiver::Settings{target, run, {{"gpu", "h100"}}, std::move(accept)},
                     callbacks);
  }

  void begin(const ops::Parameters& parameters) {
    sender.emplace(now, origin, ++id, parameters, std::array{target});
  }

  /// The message as it arrives, if it does.
  std::optional<CommandMessage> carry(const std::optional<CommandMessage>& message) {
    if (!message || dice() % 100 < loss_percent) return std::nullopt;
    return CommandMessage::decode(message->encode()).value();
  }

  const ops::CommandProgress& run_for(Duration time) {
    for (const TimePoint end = now + time; sender->poll_timeout().value_or(end) < end;) {
      now = std::max(now, *sender->poll_timeout());
      sender->handle_timeout(now);
      while (const auto send = sender->poll_send()) {
        if (send->message.kind == Kind::order) order = send->message;
        const auto arrived = carry(send->message);
        if (const auto answer = arrived ? carry(deliver(*arrived)) : std::nullopt)
          sender->handle(target, *answer);
      }
    }
    return sender->progress_of(target);
  }

  std::optional<CommandMessage> deliver(const CommandMessage& message) {
    return receiver->handle(now, origin.public_key(), message);
  }

  /// An order with a fresh challenge, signed for `addressee`.
  CommandMessage signed_order(const Identity& signer, const NodeId& addressee) {
    CommandMessage fresh = deliver({Kind::query, ++id}).value();
    fresh.kind = Kind::order;
    fresh.parameters = warm.to_parameters();
    fresh.signature = signer.sign(fresh.signed_bytes(addressee));
    return fresh;
  }

  SeededRandomSource random{7};
  const Identity origin = Identity::generate(random);
  const Identity other = Identity::generate(random);
  const NodeId target = Identity::generate(random).node_id();
  const ops::NodeCommand warm{Verb::warm, "hf:a/b", true, "/models/b", {"*.json"}, {"x/"}};
  TimePoint now{1h};
  std::uint64_t id = 0;
  std::optional<CommandSender> sender;
  std::optional<CommandReceiver> receiver;
  std::minstd_rand dice{1};
  unsigned loss_percent = 0;
  CommandMessage order;  ///< the last one that was sent
  ops::CommandProgress job{CommandState::fetching, "", 1000, 10, 5, std::string(40, 'c')};
  std::vector<ops::NodeCommand> started;
  int refusals = 0;
  int forgeries = 0;
};

}  // namespace

TEST_SUITE("control/commands/protocol") {
  TEST_CASE(
      "a command starts once and its end arrives, although a third of all datagrams is lost") {
    for (unsigned seed = 1; seed <= 20; ++seed) {
      CAPTURE(seed);
      CommandLink link;
      link.dice.seed(seed);
      link.loss_percent = 33;
      link.begin(link.warm.to_parameters());
      CHECK(link.run_for(60s) == link.job);
      link.job.state = CommandState::done;
      CHECK(link.run_for(60s) == link.job);
      CHECK(link.started == std::vector{link.warm});
      CHECK(!link.sender->poll_timeout());
    }
  }

  TEST_CASE("a recorded order starts nothing: at once, when it is forgotten, or after a restart") {
    CommandLink link;
    link.begin(link.warm.to_parameters());
    link.run_for(1s);
    const CommandMessage recorded = link.order;
    CHECK(link.deliver(recorded)->kind == CommandLink::Kind::report);
    SUBCASE("forgotten") {
      link.now += CommandReceiver::command_remembered_for + 1s;
      CHECK(link.deliver(link.signed_order(link.origin, link.target)));  // makes it forget
      link.started.pop_back();
    }
    SUBCASE("restarted") { link.restart_receiver(2); }
    CHECK(link.deliver(recorded)->kind == CommandLink::Kind::challenge);
    CHECK(link.started.size() == 1);
  }

  TEST_CASE("an order that is forged, changed or meant for another node starts nothing") {
    CommandLink link;
    CommandMessage order = link.signed_order(link.origin, link.target);
    SUBCASE("another signer") { order = link.signed_order(link.other, link.target); }
    SUBCASE("another receiver") { order = link.signed_order(link.origin, link.other.node_id()); }
    SUBCASE("another verb") { order.parameters[0].second = "rm"; }
    SUBCASE("another id") { ++order.id; }
    SUBCASE("another time") { --order.challenge.issued_ms; }
    CHECK(!link.deliver(order));
    CHECK(link.forgeries == 1);
    CHECK(link.started.empty());
    CHECK(link.deliver(link.signed_order(link.origin, link.target)));
    CHECK(link.started.size() == 1);
  }

  TEST_CASE("the receiver judges its labels, cluster.accept and parameters that it does not know") {
    CommandLink link;
    const auto outcome = [&](const ops::Parameters& parameters) {
      link.begin(parameters);
      return link.run_for(1s).state;
    };
    CHECK(outcome({{"verb", "warm"}, {"nodes", "label=gpu=h100"}}) == CommandState::fetching);
    CHECK(outcome({{"verb", "unpin"}}) == CommandState::fetching);
    CHECK(outcome({{"verb", "pause"}, {"nodes", "label=gpu=t4"}}) == CommandState::skipped);
    CHECK(outcome({{"verb", "pause"}}) == CommandState::refused);
    CHECK(outcome({{"verb", "rm"}, {"dry_run", "true"}}) == CommandState::refused);
    CHECK(outcome({{"verb", "rm"}, {"nodes", "rack=1"}}) == CommandState::refused);
    link.restart_receiver(2, {"warm"});
    CHECK(outcome({{"verb", "unpin"}}) == CommandState::refused);
    CHECK(link.started.size() == 2);
    CHECK(link.refusals == 4);
  }

  TEST_CASE("accepting pause includes resume, and accepting warm includes bench") {
    CommandLink link;
    const auto outcome = [&](const char* verb) {
      link.begin({{"verb", verb}});
      return link.run_for(1s).state;
    };
    link.restart_receiver(2, {"pause"});
    CHECK(outcome("resume") == CommandState::fetching);
    CHECK(outcome("bench") == CommandState::refused);
    link.restart_receiver(3, {"warm"});
    CHECK(outcome("resume") == CommandState::refused);
    CHECK(outcome("bench") == CommandState::fetching);
  }

  TEST_CASE("a round trip is not measured while an earlier request is unanswered") {
    RoundTrip trip;
    trip.sent(TimePoint{0ms});
    trip.sent(TimePoint{250ms});
    trip.answered(TimePoint{300ms});
    trip.answered(TimePoint{550ms});
    CHECK(!trip.shortest());
    trip.sent(TimePoint{600ms});
    trip.answered(TimePoint{900ms});
    CHECK(trip.shortest() == Duration(300ms));
  }

  TEST_CASE("the command ends for a node that falls silent or restarts") {
    CommandLink link;
    link.begin(link.warm.to_parameters());
    CHECK(link.run_for(1s).state == CommandState::fetching);
    link.sender->handle(link.target, {CommandLink::Kind::challenge, link.id, link.order.challenge});
    CHECK(link.run_for(1s).state == CommandState::fetching);  // a late duplicate is no restart
    SUBCASE("silent") { link.loss_percent = 100; }
    SUBCASE("restarted") { link.restart_receiver(2); }
    CHECK(link.run_for(31s).state == CommandState::unreachable);
    CHECK(!link.sender->poll_timeout());
    CHECK(link.started.size() == 1);
  }

  TEST_CASE("queries to 2,000 nodes are paced, and no node is asked twice before all are asked") {
    const CommandLink link;
    std::vector<NodeId> nodes(2000);
    for (std::size_t i = 0; i < nodes.size(); ++i) std::memcpy(nodes[i].bytes.data(), &i, sizeof i);
    CommandSender sender(link.now, link.origin, 1, {}, nodes);
    std::set<NodeId> asked;
    for (TimePoint last; asked.size() < nodes.size();) {
      const TimePoint now = sender.poll_timeout().value();
      REQUIRE(now - std::exchange(last, now) >= CommandSender::burst_interval);
      sender.handle_timeout(now);
      std::size_t count = 0;
      for (; const auto send = sender.poll_send(); ++count)
        REQUIRE((asked.insert(send->to).second || asked.size() == nodes.size()));
      REQUIRE(count <= CommandSender::burst_queries_max);
    }
  }

  TEST_CASE("the receiver reports the end once, without a query") {
    CommandLink link;
    link.begin(link.warm.to_parameters());
    link.run_for(1s);
    CHECK(link.receiver->take_final_reports().empty());
    link.job.state = CommandState::done;
    const auto reports = link.receiver->take_final_reports();
    REQUIRE(reports.size() == 1);
    CHECK(reports[0].first == link.origin.node_id());
    CHECK(reports[0].second.id == link.id);
    link.sender->handle(link.target, reports[0].second);
    CHECK(link.sender->progress_of(link.target) == link.job);
    CHECK(link.receiver->take_final_reports().empty());
  }

  TEST_CASE("messages have the documented form, and truncated ones are refused") {
    using Kind = CommandLink::Kind;
    CommandMessage report{Kind::report, 5};
    report.progress = {CommandState::failed, "no", 9, 8, 7, "c"};
    const std::vector<std::pair<CommandMessage, std::string>> vectors = {
        {{Kind::query, 5}, "920105"},
        {{Kind::challenge, 5, {6, 7}}, "9402050607"},
        {{Kind::order, 5, {6, 7}, {{"a", "b"}}},
         "960305060792a161a162c440" + std::string(128, '0')},
        {report, "98040503a26e6f090807a163"}};
    for (const auto& [message, hex] : vectors) {
      const Bytes bytes = message.encode();
      CHECK(to_hex(bytes) == hex);
      CHECK(CommandMessage::decode(bytes).value().encode() == bytes);
      for (std::size_t size = 0; size < bytes.size(); ++size)
        CHECK(!CommandMessage::decode(ByteView(bytes).first(size)));
    }
    for (const std::string& hex :
         {std::string("920005"), std::string("920505"), std::string("98040506a0000000a0"),
          "960305060791a161c440" + std::string(128, '0')})
      CHECK(!CommandMessage::decode(from_hex(hex).value()));
  }

  TEST_CASE("a report fits the smallest packet and cannot steer the sender's terminal") {
    CommandMessage report{CommandLink::Kind::report, UINT64_MAX};
    report.progress = {CommandState::failed, "\x1b[2J\n" + std::string(2000, 'x'),
                       UINT64_MAX,           UINT64_MAX,
                       UINT64_MAX,           std::string(40, 'c')};
    // 576 bytes, less IPv6 and UDP (48), header and tag (44) and the APP envelope (8).
    CHECK(report.encode().size() <= 476);
    CHECK(CommandMessage::decode(report.encode())->progress.problem.starts_with("?[2J?x"));
  }
}
