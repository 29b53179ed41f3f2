// The doctor's parts without I/O: what it probes, who tried to join, and its datagram.
#include "base/crypto/random_source.hpp"
#include "control/doctor/probe_message.hpp"
#include "control/doctor/probe_plan.hpp"
#include "gossip/transport/packet_seal.hpp"
#include "node/network/join_attempts.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

using namespace waggle;
using namespace waggle::node;

namespace {

Bytes join_ping_of(const KeyRing& keys, const std::string& cluster,
                   const std::optional<gossip::Destination>& to = std::nullopt) {
  return gossip::PacketSeal(keys, cluster, NodeId{}, 7).seal(gossip::PacketType::ping, to, {});
}

}  // namespace

TEST_SUITE("control/doctor") {
  TEST_CASE("only hints that name a host are probed") {
    Config config;
    config.cluster.join = {"10.0.0.1:7947", "multicast:239.255.79.47:7947", "k8s:system/waggle",
                           "dns:peers.example:7000"};
    const auto hints = plan_probes(config, config, {}).hints;
    REQUIRE(hints.size() == 2);
    CHECK(hints[0].host == "10.0.0.1");
    CHECK(hints[1].text == "dns:peers.example:7000");
    CHECK(hints[1].host == "peers.example");
    CHECK(hints[1].port == 7000);
  }

  TEST_CASE("the registries of the last reload and the default registry are each probed once") {
    Config running;
    Config latest;
    latest.upstream.registries["quay.io"] = {};
    CHECK(plan_probes(running, latest, {}).registries ==
          std::vector<std::string>{"quay.io", "docker.io"});
    running.mirror.default_registry = "quay.io";
    CHECK(plan_probes(running, latest, {}).registries == std::vector<std::string>{"quay.io"});
  }

  TEST_CASE("alive members do not crowd out one that is faulty, and a nameless one has its id") {
    gossip::Member member;
    member.endpoints = {Endpoint::v4(10, 0, 0, 2, 7947)};
    std::vector<gossip::Member> members(200, member);
    members[0].is_self = true;
    members[198].state = gossip::MemberState::left;
    members[199].state = gossip::MemberState::faulty;
    const ProbePlan plan = plan_probes({}, {}, members);
    CHECK(plan.own == member.endpoints);
    CHECK(plan.facts.members.size() == 200);
    REQUIRE(plan.members.size() == ProbePlan::members_max + 1);
    CHECK_FALSE(plan.members.back().is_alive);
    CHECK(plan.members.back().name == member.id.to_string());
  }

  TEST_CASE("join attempts are judged by key and name, are bounded, and expire") {
    SeededRandomSource random(1);
    const KeyRing ours{ClusterKey::generate(random)};
    const KeyRing theirs{ClusterKey::generate(random)};
    REQUIRE(ours[0].key_id() != theirs[0].key_id());
    const auto at = [](std::uint8_t last) { return Endpoint::v4(10, 0, 0, last, 7947); };
    JoinAttempts attempts;
    attempts.note({}, at(1), join_ping_of(theirs, "prod"));
    attempts.note({}, at(2), join_ping_of(ours, "test"));
    attempts.note({}, at(3), join_ping_of(ours, "prod"));
    // A member's PING to this node's previous process does not open either.
    attempts.note({}, at(4), join_ping_of(ours, "prod", gossip::Destination{NodeId{}, 9}));
    attempts.note({}, at(5), Bytes(3));
    const auto rejected = attempts.rejected({}, ours, "prod");
    REQUIRE(rejected.size() == 2);
    CHECK((rejected[0].from == at(1) && !rejected[0].has_known_key));
    CHECK((rejected[1].from == at(2) && rejected[1].has_known_key));
    CHECK(attempts.rejected(TimePoint{} + JoinAttempts::kept_for, ours, "prod").empty());
    for (std::uint8_t i = 0; i < 200; ++i)
      attempts.note(TimePoint{} + std::chrono::milliseconds(i), at(i),
                    join_ping_of(theirs, "prod"));
    CHECK(attempts.rejected({}, ours, "prod").size() == JoinAttempts::senders_max);
  }

  TEST_CASE("the probe datagram has its documented layout, and unknown values are refused") {
    const ProbeMessage message{ProbeMessage::Type::reply, DialResult::refused, 0x0102};
    const Bytes wire = to_bytes(as_bytes(std::string("\3\3\2\1\0\0\0\0\0\0", 10)));
    CHECK((message.encode() == wire));
    CHECK((ProbeMessage::decode(wire) == message));
    for (std::size_t size = 0; size < wire.size(); ++size)
      CHECK_FALSE(ProbeMessage::decode(ByteView(wire).first(size)).has_value());
    for (const std::size_t field : {0U, 1U}) {
      Bytes changed = wire;
      changed[field] = std::byte{5};
      CHECK_FALSE(ProbeMessage::decode(changed).has_value());
    }
  }
}
