// Which hints, members and registries the doctor is asked to probe.
#include "node/admin/doctor_questions.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace waggle;
using namespace waggle::node;

TEST_SUITE("node/doctor_questions") {
  TEST_CASE("only hints that name a host are probed") {
    ConfigResult config;
    config.config.cluster.join = {"10.0.0.1:7947", "multicast:239.255.79.47:7947",
                                  "k8s:system/waggle", "dns:peers.example:7000"};
    const auto hints = doctor_questions(config, {}).hints;
    REQUIRE(hints.size() == 2);
    CHECK(hints[0].host == "10.0.0.1");
    CHECK(hints[1].text == "dns:peers.example:7000");
    CHECK(hints[1].host == "peers.example");
    CHECK(hints[1].port == "7000");
  }

  TEST_CASE("the default registry is probed exactly once") {
    ConfigResult config;
    config.config.upstream.registries["quay.io"] = {};
    CHECK(doctor_questions(config, {}).registries ==
          std::vector<std::string>{"quay.io", "docker.io"});
    config.config.mirror.default_registry = "quay.io";
    CHECK(doctor_questions(config, {}).registries == std::vector<std::string>{"quay.io"});
  }

  TEST_CASE("other members are probed at their first address, a nameless one under its id") {
    gossip::Member self;
    self.name = "self";
    self.is_self = true;
    self.endpoints = {*Endpoint::parse("10.0.0.1:7947")};
    gossip::Member other;
    other.endpoints = {*Endpoint::parse("10.0.0.2:7947"), *Endpoint::parse("10.0.1.2:7947")};
    const DoctorQuestions questions = doctor_questions({}, {self, other});
    CHECK(questions.own == self.endpoints);
    CHECK(questions.facts.members.size() == 2);
    REQUIRE(questions.members.size() == 1);
    CHECK(questions.members.at(other.id.to_string()) == other.endpoints.front());
  }
}
