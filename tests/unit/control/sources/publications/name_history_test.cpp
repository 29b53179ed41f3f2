// What names mean after commands and faults, against a plain list of what was acknowledged.
#include "name_world.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace std::chrono_literals;
using node::PublicationHistory;
using node::PublishedVersion;
using node::test::NameWorld;

namespace {

std::optional<PublishedVersion> version_of(NameWorld& names, std::size_t at,
                                           const std::string& name) {
  const auto resolved = names.resolve(at, name);
  return resolved ? std::optional(resolved->version) : std::nullopt;
}

/// A version with new files. nullopt if it is refused.
std::optional<PublishedVersion> publish_new(NameWorld& names, std::size_t at,
                                            const std::string& name, std::uint32_t user,
                                            std::uint64_t ttl_ms = 0) {
  return names.publish(at, name, user, {{"a", names.new_digest().hex()}}, {.ttl_ms = ttl_ms});
}

class NameHistory {
 public:
  explicit NameHistory(std::uint64_t seed) : names_(seed) {}

  void run() {
    for (int episode = 0; episode < 6; ++episode) {
      for (auto count = below(10); count > 0; --count) command(below(size()));
      fault(below(size()));
      settle();
    }
    for (std::size_t at = 0; at < size(); ++at) start(at);
    heal();
    settle();
  }

 private:
  struct Expected {
    std::vector<PublishedVersion> versions;  ///< oldest first, without the removed ones
    std::optional<std::uint32_t> owner;
    bool is_ordered = true;  ///< no command came during a partition
  };

  std::size_t size() { return names_.world.nodes().size(); }
  std::size_t below(std::size_t count) { return names_.world.prng().below(count); }
  void start(std::size_t at) {
    if (!names_.world.node(at).is_up()) names_.world.node(at).start();
  }
  void heal() {
    for (auto& one : names_.world.nodes()) one.side = 0;
    // A node that is down may have the other side's records.
    for (std::size_t at = 0; is_split_ && at < size(); ++at) start(at);
    is_split_ = false;
  }

  void command(std::size_t at) {
    if (!names_.is_ready(at)) return;
    const std::string name = "waggle://" + std::to_string(below(2));
    Expected& expected = expected_[name];
    const auto resolved = version_of(names_, at, name);
    const std::size_t kind = below(10);
    if (kind < 6 && is_split_) expected = {expected.versions, std::nullopt, false};
    if (kind < 5) {
      for (auto count = below(20) == 0 ? 20 : 1; count > 0; --count)
        publish(at, name, below(4) == 0 ? 1002 : 1001);
    } else if (kind == 5) {
      remove(at, name, resolved && below(2) == 0 ? resolved->version : "");
    } else if (kind < 8) {
      if (resolved && resolved->is_recorded)
        names_.fetch(at, name, *resolved,
                     below(2) == 0 ? node::Pinner::publish : node::Pinner::nobody);
    } else if (kind == 8) {
      tags_.push_back(names_.new_digest());
      are_tags_ordered_ = are_tags_ordered_ && !is_split_;
      names_.pin_tag(at, tags_.back());
    } else {
      names_.evict(at, 1);
      if (below(2) == 0) names_.machines[at].tags.clear();
    }
  }

  void publish(std::size_t at, const std::string& name, std::uint32_t user) {
    Expected& expected = expected_[name];
    const auto version = publish_new(names_, at, name, user, below(4) == 0 ? 1 : 0);
    if (expected.owner) REQUIRE(version.has_value() == (user == expected.owner));
    if (!version) return;
    expected.versions.push_back(*version);
    if (!is_split_) expected.owner = user;
  }

  void remove(std::size_t at, const std::string& name, const std::string& version) {
    Expected& expected = expected_[name];
    for (const PublishedVersion& one : names_.history(at, name).versions(version))
      removed_.insert(one.publication.manifest.digest);
    std::erase_if(expected.versions, [&](const PublishedVersion& one) {
      if (is_split_ || !one.version.starts_with(version)) return false;
      removed_.insert(one.publication.manifest.digest);
      return true;
    });
    if (expected.versions.empty() || !expected.is_ordered) expected.owner.reset();
    names_.remove(at, name, version);
  }

  void fault(std::size_t at) {
    auto& world = names_.world;
    const std::size_t kind = below(8);
    if (kind < 2 && names_.side_of(at).size() > 1) {
      names_.crash(at);
      if (below(4) > 0 || is_split_) return;
      world.node(at).wipe();
      names_.machines.erase(at);
    } else if (kind == 2) {
      start(at);
    } else if (kind == 3 && size() < 5) {
      world.add_node().clock_offset = std::chrono::hours(below(3)) - 1h;
    } else if (kind == 4) {
      world.node(at).side = 1;
      is_split_ = true;
    } else if (kind == 5) {
      heal();
    } else if (kind == 6) {
      for (std::size_t other = 0; other < size(); ++other) names_.crash(other);
      for (std::size_t other = 0; other < size(); ++other) start(other);
    } else {
      for (auto& [index, machine] : names_.machines) machine.indexed.clear();
    }
  }

  void settle() {
    names_.world.run_for(8s);
    for (std::size_t turn = 0; turn < 2 * size(); ++turn) {
      if (names_.is_ready(turn % size())) names_.upkeep(turn % size());
    }
    for (std::size_t at = 0; at < size(); ++at) {
      if (!names_.is_ready(at)) continue;
      check_tag(at);
      for (auto& [name, expected] : expected_) check(at, name, expected);
    }
  }

  std::string version_at(std::size_t at, const std::string& name) {
    const auto found = version_of(names_, at, name);
    return found ? found->version : "";
  }

  void check(std::size_t at, const std::string& name, Expected& expected) {
    const std::string version = version_at(at, name);
    REQUIRE(version == version_at(names_.side_of(at).front(), name));
    if (is_split_) return;
    const node::LocalVersions copies = names_.local(at, name);
    for (const node::LocalVersions::Version& copy : copies.all()) {
      const std::uint64_t end_ms = copy.snapshot->pins_end_ms;
      REQUIRE(!removed_.contains(copy.publication.manifest.digest));
      REQUIRE(!(pinner_of(*copy.snapshot, names_.machines[at].pins) != node::Pinner::nobody &&
                end_ms > 0 && end_ms + 5000 < names_.now_ms(at)));
    }
    if (!expected.owner && !version.empty()) expected.owner = names_.history(at, name).owner();
    if (expected.owner) REQUIRE(names_.history(at, name).owner() == expected.owner);
    std::string newest;
    for (const PublishedVersion& one : expected.versions) {
      if (names_.is_held(at, one.publication.manifest.digest)) newest = one.version;
    }
    if (expected.is_ordered) REQUIRE(version == newest);
  }

  void check_tag(std::size_t at) {
    REQUIRE(names_.resolve_tag(at) == names_.resolve_tag(names_.side_of(at).front()));
    std::optional<Digest> last;
    for (const Digest& root : tags_) {
      if (names_.is_held(at, root)) last = root;
    }
    if (are_tags_ordered_) REQUIRE(names_.resolve_tag(at) == last);
  }

  NameWorld names_;
  std::map<std::string, Expected> expected_;
  std::set<Digest> removed_;
  std::vector<Digest> tags_;
  bool are_tags_ordered_ = true;
  bool is_split_ = false;
};

void run_name_histories(std::uint64_t first) {
  for (std::uint64_t seed = first; seed < first + 100; ++seed) {
    CAPTURE(seed);
    NameHistory(seed).run();
  }
}

}  // namespace

TEST_SUITE("control/names") {
  TEST_CASE("connected nodes agree, removed versions stay away, and owners stay: seeds from 1") {
    run_name_histories(1);
  }
  TEST_CASE("connected nodes agree, removed versions stay away, and owners stay: seeds from 101") {
    run_name_histories(101);
  }
  TEST_CASE("connected nodes agree, removed versions stay away, and owners stay: seeds from 201") {
    run_name_histories(201);
  }
  TEST_CASE("connected nodes agree, removed versions stay away, and owners stay: seeds from 301") {
    run_name_histories(301);
  }
  TEST_CASE("connected nodes agree, removed versions stay away, and owners stay: seeds from 401") {
    run_name_histories(401);
  }

  TEST_CASE(
      "after a partition the name is the earlier user's, and the other keeps its version by "
      "digest") {
    NameWorld names(1);
    names.world.node(0).side = 1;
    names.world.run_for(6s);
    const auto first = publish_new(names, 0, "waggle://a", 1002).value();
    const auto second = publish_new(names, 1, "waggle://a", 1001).value();
    names.world.node(0).side = 0;
    names.world.run_for(6s);
    CHECK(version_of(names, 2, "waggle://a").value().version == first.version);
    CHECK(names.history(2, "waggle://a").versions(second.version).size() == 1);
  }

  TEST_CASE(
      "a user at the limit of names can publish further versions, and expired names make room") {
    NameWorld names(1, 2);
    node::NameChanges changes;
    for (std::size_t number = 0; number < PublicationHistory::names_per_user_max; ++number) {
      const Digest digest = names.new_digest();
      PublishedVersion one{.publication = {{digest, 1}}, .version = digest.to_string(), .keep = 2};
      one.publication.owner = 1001;
      one.publication.sequence = 1;
      one.pins_end_ms = number == 7 ? 1 : 0;
      changes.push_back(names.history(0, "waggle://" + std::to_string(number)).record(one).front());
    }
    names.write(0, changes);
    CHECK(!publish_new(names, 0, "waggle://new", 1001));
    CHECK(publish_new(names, 0, "waggle://1", 1001));
    CHECK(publish_new(names, 0, "waggle://other", 1002));
    changes = PublicationHistory::expired_of(names.records(0), 1001, names.now_ms(0),
                                             [](const Digest&) { return false; });
    CHECK(changes.size() == 1);
    names.write(0, changes);
    CHECK(publish_new(names, 0, "waggle://new", 1001));
  }
}
