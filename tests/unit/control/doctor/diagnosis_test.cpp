// Each of the doctor's checks, caused by the fact it looks for.
#include "control/doctor/diagnosis.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <utility>

using namespace waggle;
using namespace waggle::ops;
using namespace std::chrono_literals;

namespace {

using Level = Finding::Level;
using Tcp = DoctorFacts::Peer::Tcp;

/// A node of a cluster of three, as it should be.
DoctorFacts healthy() {
  DoctorFacts facts;
  facts.keys = {{"/etc/waggle/cluster.key", "", 0600}};
  facts.rotation = {.sealing = "ab12", .members = 2, .sealed_with_by = 2};
  facts.skews = {{"r.test", 2s}};
  facts.ready = true;
  facts.members = {
      {"a", "alive", "1-1", true}, {"b", "alive", "1-1", false}, {"c", "left", "1-1", false}};
  facts.peers = {{"b", "10.0.0.2:7947", true, Tcp::accepted, "", true, false, ""}};
  facts.hints = {{"10.0.0.1:7947", "", true, false, {}}, {"10.0.0.2:7947", "", false, false, {0}}};
  facts.cluster_name = "prod";
  facts.own_address = "10.0.0.1:7947";
  facts.packet_bytes = 1400;
  facts.paths = {{"b", 1500}};
  facts.data_dir = "/var/lib/waggle";
  facts.disk_free_bytes = 9000;
  facts.registries = {{"r.test", "https://r.test:443", 401, "", {}}};
  return facts;
}

/// A node that has never met the other address of cluster.join.
DoctorFacts alone_with(Tcp answer) {
  DoctorFacts facts = healthy();
  facts.members.resize(1);
  facts.peers = {{"", "10.0.0.2:7947", false, answer, "connection refused", false, false, ""}};
  return facts;
}

std::vector<Finding> not_ok(const DoctorFacts& facts) {
  auto findings = diagnose(facts);
  std::erase_if(findings, [](const Finding& finding) { return finding.level == Level::ok; });
  return findings;
}

/// The only finding that is not ok.
Finding only(const DoctorFacts& facts) {
  const auto findings = not_ok(facts);
  REQUIRE(findings.size() == 1);
  CHECK_FALSE(findings[0].to_do.empty());
  return findings[0];
}

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_SUITE("control/doctor") {
  TEST_CASE("a healthy node gets one ok line for each check") {
    const auto findings = diagnose(healthy());
    CHECK(not_ok(healthy()).empty());
    std::vector<std::string> checks;
    for (const auto& finding : findings) {
      checks.push_back(finding.check);
      CHECK(finding.to_do.empty());
      CHECK_FALSE(finding.what.empty());
    }
    CHECK(checks == std::vector<std::string>{
                        "config", "key",   "rotation", "identity", "clock",       "index",
                        "paused", "drain", "bind",     "members",  "hints",       "cluster",
                        "udp",    "tcp",   "paths",    "mtu",      "versions",    "data_dir",
                        "disk",   "store", "upstream", "pause",    "huggingface", "buckets"});
  }

  TEST_CASE("a drain is named with its way back, while it runs and afterwards") {
    for (const auto drain : {DoctorFacts::Drain::running, DoctorFacts::Drain::done}) {
      auto facts = healthy();
      facts.drain = drain;
      const auto finding = only(facts);
      CHECK(finding.check == "drain");
      CHECK(finding.what.contains(drain == DoctorFacts::Drain::done ? "drained" : "draining"));
      CHECK(finding.to_do.contains("waggle drain --cancel"));
    }
  }

  TEST_CASE("a key that others may read or write, or that is not there") {
    for (const unsigned mode : {0644U, 0604U, 0620U, 0602U, 0777U}) {
      CAPTURE(mode);
      auto facts = healthy();
      facts.keys[0].mode = mode;
      const auto finding = only(facts);
      CHECK(finding.check == "key");
      CHECK(finding.level == Level::fail);
      CHECK(has(finding.to_do, "chmod 600 /etc/waggle/cluster.key"));
    }
    for (const unsigned mode : {0600U, 0400U, 0640U, 0440U}) {
      auto facts = healthy();
      facts.keys[0].mode = mode;
      CHECK(not_ok(facts).empty());
    }
    auto facts = healthy();
    facts.keys[0].problem = "No such file or directory";
    CHECK(has(only(facts).to_do, "waggle keygen"));
  }

  TEST_CASE("members that lack a key are named, and a rotation that nobody finishes is told") {
    auto facts = healthy();
    facts.rotation.lacking = "c, d";
    auto finding = only(facts);
    CHECK(finding.check == "rotation");
    CHECK(finding.level == Level::warn);
    CHECK(has(finding.what, "key ab12"));
    CHECK(has(finding.what, "c, d"));
    CHECK(has(finding.to_do, "waggle reload"));
    facts = healthy();
    facts.rotation.mute = "e (key cd34)";
    CHECK(has(only(facts).what, "e (key cd34)"));
    facts = healthy();
    facts.rotation.lost = "f";
    CHECK(has(only(facts).what, "last seen without key ab12: f"));
    facts = healthy();
    facts.rotation.second = "cd34";
    facts.rotation.second_accepted_by = 1;
    facts.rotation.two_keys_for = 23h + 59min;
    CHECK(not_ok(facts).empty());
    facts.rotation.two_keys_for = 26h;
    finding = only(facts);
    CHECK(has(finding.what,
              "two keys for 26 h: 2 of 2 members have primary key ab12, 1 accept cd34"));
    CHECK(has(finding.to_do, "retire"));
  }

  TEST_CASE("an identity that two processes use") {
    auto facts = healthy();
    facts.clones = {{"a", "10.0.0.1:7947", "10.0.0.9:7947", "copy", true}};
    auto finding = only(facts);
    CHECK(finding.check == "identity");
    CHECK(finding.level == Level::fail);
    CHECK(has(finding.what, "10.0.0.9:7947 (copy)"));
    CHECK(has(finding.to_do, "remove node.data_dir/identity"));
    facts.clones = {{"b", "10.0.0.2:7947", "10.0.0.9:7947", "", false}};
    finding = only(facts);
    CHECK(finding.level == Level::warn);
    CHECK(has(finding.what, "member b: at 10.0.0.2:7947 and at 10.0.0.9:7947"));
  }

  TEST_CASE("a clock that is off, and one that nobody sets") {
    auto facts = healthy();
    facts.skews.push_back({"other.test", -40s});
    CHECK(only(facts).level == Level::warn);
    CHECK(has(only(facts).what, "40 s behind other.test"));
    facts.skews.push_back({"far.test", 1h});
    CHECK(only(facts).level == Level::fail);
    CHECK(has(only(facts).what, "3600 s ahead of far.test"));
    facts = healthy();
    facts.clock_synchronised = false;
    CHECK(only(facts).check == "clock");
    CHECK(only(facts).level == Level::warn);
  }

  TEST_CASE("members that do not answer, a node that is alone, an index that is not ready") {
    auto facts = healthy();
    facts.members[2].state = "faulty";
    CHECK(only(facts).check == "members");
    CHECK(has(only(facts).what, "c (faulty)"));
    facts = healthy();
    facts.ready = false;
    CHECK(only(facts).check == "index");
    facts = alone_with(Tcp::unreachable);
    const auto findings = not_ok(facts);
    REQUIRE(findings.size() == 2);
    CHECK(findings[0].check == "members");
    CHECK(findings[1].check == "hints");
    CHECK(findings[1].level == Level::fail);
    facts.hints.resize(1);  // names itself only: alone by intention
    CHECK(not_ok(facts).empty());
  }

  TEST_CASE("a name that does not resolve is a warning while other members are alive") {
    auto facts = healthy();
    facts.hints.push_back({"dns:gone.test:7947", "no answer", false, false, {}});
    CHECK(only(facts).check == "hints");
    CHECK(only(facts).level == Level::warn);
    CHECK(has(only(facts).what, "dns:gone.test:7947 cannot be resolved: no answer"));
    facts.hints.back().has_no_records = true;
    CHECK(has(only(facts).what, "no address records"));
  }

  TEST_CASE("the way a handshake ends names the one reason why a node is alone") {
    for (const auto& [answer, cause] :
         {std::pair(Tcp::accepted, "UDP is blocked"),
          std::pair(Tcp::other_key, "cluster key (ab12) differs"),
          std::pair(Tcp::other_name, "cluster.name (\"prod\") differs"),
          std::pair(Tcp::silent, "neither waggle's handshake")}) {
      const auto findings = not_ok(alone_with(answer));
      REQUIRE(findings.size() == 2);
      CHECK(findings[1].level == Level::fail);
      CHECK(has(findings[1].what, cause));
      CHECK(has(findings[1].what, "10.0.0.2:7947"));
    }
    auto facts = alone_with(Tcp::accepted);
    facts.peers[0].is_self = true;  // under an address that it does not advertise
    CHECK(not_ok(facts).empty());
  }

  TEST_CASE("a member that answers gossip has the right key, however its handshake ends") {
    auto facts = healthy();
    facts.peers[0].tcp = Tcp::other_key;
    CHECK(only(facts).check == "tcp");
  }

  TEST_CASE("another cluster in the multicast group is reported only by a node that is alone") {
    auto facts = healthy();
    facts.rejected_joins = {{"10.0.0.9:7947", false, true}};
    CHECK(not_ok(facts).empty());
    facts.members.resize(1);
    facts.hints.clear();
    facts.peers.clear();
    CHECK(has(only(facts).what, "differs from the key of 10.0.0.9:7947"));
  }

  TEST_CASE("a missing content store is a problem if it was configured or lies elsewhere") {
    auto facts = healthy();
    facts.content_store = {"/store", true, DoctorFacts::ContentStore::State::missing, "", ""};
    CHECK(not_ok(facts).empty());
    facts.content_store.found_at = "/k3s/store";
    CHECK(has(only(facts).to_do, "to /k3s/store"));
  }

  TEST_CASE("a key that may not list its bucket, and a Hub without whoami, are healthy") {
    auto facts = healthy();
    facts.hub = {"https://hub.test:443", "/token", 404, "", ""};
    facts.buckets = {
        {"b", "b", {"https://s3.test:443", "/keys", 403, "", ""}, "AccessDenied", false}};
    CHECK(not_ok(facts).empty());
    facts.buckets[0].error_code = "InvalidAccessKeyId";
    CHECK(only(facts).level == Level::fail);
  }

  TEST_CASE("control characters in a member's name are escaped") {
    auto facts = healthy();
    facts.members[2] = {"c\n\x1b", "faulty", "1-1", false};
    CHECK(has(only(facts).what, "c\\x0a"));
  }

  TEST_CASE("a fallback path, and a bind entry without an address") {
    auto facts = healthy();
    facts.sessions = {{"b", "10.0.0.2:7947", ""}};
    CHECK(not_ok(facts).empty());
    facts.sessions = {{"b", "10.1.0.2:7947", "10.0.0.2:7947"}};
    CHECK(only(facts).check == "paths");
    facts = healthy();
    facts.awaited_binds = {"mirror.bind: 'if:docker0:30000' matches no address of this machine"};
    CHECK(only(facts).check == "bind");
  }

  TEST_CASE("a path that is too narrow, and versions that differ") {
    auto facts = healthy();
    facts.paths[0].mtu = 1280;
    CHECK(only(facts).check == "mtu");
    CHECK(has(only(facts).to_do, "cluster.packet_bytes to 1280"));
    facts = healthy();
    facts.members[1].version = "1-2";
    CHECK(only(facts).check == "versions");
    CHECK(has(only(facts).what, "1-1, 1-2"));
  }

  TEST_CASE("a disk that is full, and a directory that cannot be written") {
    auto facts = healthy();
    facts.min_free_bytes = 9001;
    CHECK(only(facts).check == "disk");
    facts = healthy();
    facts.data_dir_problem = "Read-only file system";
    CHECK(only(facts).check == "data_dir");
    CHECK(only(facts).level == Level::fail);
  }

  TEST_CASE("registries: unreachable, failing, pausing") {
    auto facts = healthy();
    auto& registry = facts.registries[0];
    registry.status = 0;
    registry.problem = "connection failed";
    CHECK(only(facts).level == Level::fail);
    CHECK(has(only(facts).what, "r.test (https://r.test:443): connection failed"));
    registry = {"r.test", "https://r.test:443", 502, "", {}};
    CHECK(only(facts).check == "upstream");
    registry = {"r.test", "https://r.test:443", 429, "", 30s};
    CHECK(only(facts).check == "pause");
    CHECK(has(only(facts).what, "for 30 s"));
    registry = {"r.test", "https://r.test:443", 200, "", {}};
    CHECK(not_ok(facts).empty());
  }

  TEST_CASE("keys that have no effect are listed") {
    auto facts = healthy();
    facts.config_warnings = {"w.yaml:3: log.modules: unknown module"};
    CHECK(only(facts).check == "config");
  }
}
