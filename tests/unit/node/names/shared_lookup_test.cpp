// Askers and registrars of shared lookups, joined by a network without delay.
#include "node/names/lookup_asker.hpp"
#include "node/names/lookup_registrar.hpp"

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <set>
#include <string>

using namespace waggle;
using namespace waggle::node;
using namespace std::chrono_literals;

namespace {

NodeId node_id(std::size_t number) { return {{static_cast<std::byte>(number)}}; }

/// Five nodes look one key up; its registrars are nodes 3 and 4.
struct Lookups {
  static constexpr std::uint64_t key = 7;

  void begin(std::size_t node) {
    turns.at(node) = '.';
    askers.at(node).begin(now, key, registrar_ids, content::SharedLookups::usual_wait);
    deliver();
  }
  void finish(std::size_t node, bool has_answer) {
    const content::SharedAnswer answer{{Digest(), 9, "200,,,"}, 5s};
    askers.at(node).finish(now, key, registrar_ids,
                           has_answer ? std::optional(answer) : std::nullopt);
    deliver();
  }
  void run_for(Duration time) {
    for (const TimePoint end = now + time; now < end; deliver()) {
      now += 10ms;
      for (LookupAsker& asker : askers) asker.handle_timeout(now);
    }
  }
  void deliver() {
    for (std::size_t node = 0; node < askers.size(); ++node) {
      while (const auto send = askers.at(node).poll_send()) {
        const auto to = std::to_integer<std::size_t>(send->to.bytes[0]);
        if (dead.contains(node) || dead.contains(to)) continue;
        const auto message = LookupMessage::decode(send->message.encode()).value();
        for (const LookupSend& reply : registrars.at(to).handle(now, node_id(node), message)) {
          askers.at(std::to_integer<std::size_t>(reply.to.bytes[0]))
              .handle(now, send->to, reply.message);
        }
      }
    }
    for (std::size_t node = 0; node < askers.size(); ++node) {
      while (const auto turn = askers.at(node).poll_turn())
        turns.at(node) = turn->answer ? 'a' : 'F';
    }
  }

  TimePoint now;
  std::vector<NodeId> registrar_ids{node_id(3), node_id(4)};
  std::array<LookupAsker, 5> askers;
  std::array<LookupRegistrar, 5> registrars;
  std::set<std::size_t> dead;
  std::string turns = "...";  ///< of nodes 0 to 2: waits, Fetches, or has the answer
};

}  // namespace

TEST_SUITE("node/shared_lookup") {
  TEST_CASE("one node fetches, however long it takes, and its answer holds for the time it says") {
    Lookups lookups;
    lookups.begin(0);
    lookups.begin(1);
    lookups.run_for(5s);
    CHECK(lookups.turns == "F..");
    lookups.finish(0, true);
    lookups.run_for(4s);
    lookups.begin(2);
    CHECK(lookups.turns == "Faa");
    lookups.run_for(1s);
    lookups.begin(2);
    CHECK(lookups.turns == "FaF");
  }

  TEST_CASE("when the holder fails, all try at once") {
    Lookups lookups;
    for (const std::size_t node : {0, 1, 2}) lookups.begin(node);
    lookups.finish(0, false);
    CHECK(lookups.turns == "FFF");
  }

  TEST_CASE("when the holder dies, one other node takes over") {
    Lookups lookups;
    for (const std::size_t node : {0, 1, 2}) lookups.begin(node);
    lookups.dead = {0};
    lookups.run_for(LookupRegistrar::lease_time + 2 * LookupAsker::ask_interval);
    CHECK(lookups.turns == "FF.");
  }

  TEST_CASE("a silent registrar is replaced by the next, and without any each node fetches") {
    Lookups lookups;
    lookups.dead = {3};
    lookups.begin(0);
    lookups.begin(1);
    lookups.run_for(1s);
    CHECK(lookups.turns == "F..");
    lookups.dead = {3, 4};
    lookups.run_for(1s);
    CHECK(lookups.turns == "FF.");
  }

  TEST_CASE("nobody waits for a stuck holder until the client gives up") {
    Lookups lookups;
    lookups.begin(0);
    lookups.begin(1);
    lookups.run_for(content::SharedLookups::usual_wait + LookupAsker::ask_interval);
    CHECK(lookups.turns == "FF.");
  }

  TEST_CASE("messages have the documented form, and others are refused") {
    CHECK(to_hex(LookupMessage{LookupMessage::Kind::wait, 300}.encode()) == "9205cd012c");
    const Bytes report =
        LookupMessage{LookupMessage::Kind::report, 1, {{Digest(), 2, "x"}, 3ms}}.encode();
    CHECK(to_hex(report) == "960201c42101" + std::string(64, '0') + "02a17803");
    for (std::size_t size = 0; size < report.size(); ++size)
      CHECK(LookupMessage::decode(ByteView(report).first(size)).has_error());
    for (const char* hex : {"920001", "920701", "920201", "93010101"})
      CHECK(LookupMessage::decode(from_hex(hex).value()).has_error());
  }
}
