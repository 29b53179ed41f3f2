// The segment directory: one home's answers, and its messages.
#include "base/prng.hpp"
#include "content/segments/record.hpp"
#include "node/objects/segments/directory_homes.hpp"
#include "node/objects/segments/directory_table.hpp"
#include "node/objects/segments/holder_queue.hpp"
#include "unit/identity_of.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>

using namespace waggle;
using namespace waggle::node;

namespace {

using DirectoryKind = DirectoryMessage::Kind;

NodeId directory_node(std::uint64_t number) { return testing::identity_of(number).node_id(); }

struct OneHome {
  static constexpr DirectoryKey key = 7;
  std::set<NodeId> dead;
  std::map<NodeId, std::uint64_t> zones;
  DirectoryTable table{[this](const NodeId& node) { return !dead.contains(node); },
                       [this](const NodeId& node) { return zones[node]; }};
  TimePoint now{std::chrono::hours(1)};

  std::vector<NodeId> claim(std::uint64_t node, std::vector<NodeId> lacking = {}) {
    return table
        .handle(now, directory_node(node), {DirectoryKind::claim, 1, {key}, std::move(lacking)})
        .nodes;
  }
  void confirm(std::uint64_t node, std::uint64_t tag, Duration age) {
    table.handle(now, directory_node(node), {DirectoryKind::confirm, 0, {key, tag}, {}, age});
  }
  DirectoryMessage ask() {
    return table.handle(now, directory_node(99), {DirectoryKind::ask, 1, {key}});
  }
};

}  // namespace

TEST_SUITE("node/directory") {
  TEST_CASE("the first claim is granted, and later ones are sent to its node") {
    OneHome home;
    CHECK(home.claim(1).empty());
    CHECK(home.claim(2) == std::vector{directory_node(1)});
    CHECK(home.claim(3) == std::vector{directory_node(1), directory_node(2)});
  }

  TEST_CASE("when the first node fails, exactly one of those who waited for it is granted") {
    OneHome home;
    for (const std::uint64_t node : {1U, 2U, 3U}) home.claim(node);
    CHECK(home.claim(3, {directory_node(1)}) == std::vector{directory_node(2)});
    CHECK(home.claim(2, {directory_node(1)}).empty());
  }

  TEST_CASE("four readers at once spread evenly over three holders") {
    OneHome home;
    const std::vector readers{directory_node(4), directory_node(5), directory_node(6),
                              directory_node(7)};
    std::map<NodeId, int> sent{
        {directory_node(1), 0}, {directory_node(2), 0}, {directory_node(3), 0}};
    for (DirectoryKey key = 1; key <= 256; ++key) {
      const DirectoryMessage claim{DirectoryKind::claim, 1, {key}};
      for (const auto& [holder, count] : sent) home.table.handle(home.now, holder, claim);
      for (const NodeId& reader : readers) {
        HolderQueue queue(home.table.handle(home.now, reader, claim).nodes);
        queue.spread(reader, key, [](const NodeId&) { return true; });
        NodeId asked = queue.take().value();
        while (!sent.contains(asked)) asked = queue.take().value();  // no reader has its copy yet
        ++sent[asked];
      }
    }
    for (const auto& [holder, count] : sent) CHECK(count < 4 * 256 * 2 / 5);
  }

  TEST_CASE("a holder in the reader's zone is asked first, and again after the older ones") {
    const std::vector holders{directory_node(1), directory_node(2), directory_node(3)};
    for (DirectoryKey key = 1; key <= 32; ++key) {
      HolderQueue queue(holders);
      queue.spread(directory_node(4), key, [&](const NodeId& node) { return node == holders[2]; });
      std::vector<NodeId> asked;
      while (!queue.empty()) asked.push_back(queue.take().value());
      REQUIRE(asked.size() > holders.size());
      CHECK(asked.front() == holders[2]);
      CHECK(std::vector(asked.end() - 3, asked.end()) == holders);
    }
  }

  TEST_CASE("a home keeps the three oldest holders and the latest of one zone") {
    OneHome home;
    for (std::uint64_t node = 1; node <= 9; ++node) home.claim(node);
    CHECK(home.ask().nodes ==
          std::vector{directory_node(1), directory_node(2), directory_node(3), directory_node(9)});
  }

  TEST_CASE("each reader is told its zone's first holder, in up to 15 zones") {
    OneHome home;
    for (std::uint64_t node = 0; node < 90; ++node) {
      home.zones[directory_node(node)] = node / 6;
      CHECK(home.claim(node).size() <= 2 * zone_holders_max);
    }
    for (std::uint64_t zone = 0; zone < 15; ++zone)
      CHECK(std::ranges::count(home.claim(6 * zone + 5), directory_node(6 * zone)) == 1);
    home.confirm(1, content::Confirmation::written, {});
    CHECK(home.ask().nodes.empty());
  }

  TEST_CASE("all holders in the reader's zone are asked before any other") {
    const std::vector holders{directory_node(1), directory_node(2), directory_node(3)};
    for (DirectoryKey key = 1; key <= 32; ++key) {
      const NodeId far = holders[key % 3];
      HolderQueue queue(holders);
      queue.spread(directory_node(4), key, [&](const NodeId& node) { return node != far; });
      std::set<NodeId> asked;
      while (!asked.contains(far)) asked.insert(queue.take().value());
      CHECK(asked.size() == holders.size());
    }
  }

  TEST_CASE("only its neighbours wait for the node that brings a record into a zone") {
    CHECK(may_delay_read(AwaitedPeer::none, false));
    CHECK(may_delay_read(AwaitedPeer::in_other_zone, true));
    CHECK_FALSE(may_delay_read(AwaitedPeer::in_other_zone, false));
    CHECK_FALSE(may_delay_read(AwaitedPeer::in_zone, true));
  }

  TEST_CASE("a dead holder is not named") {
    OneHome home;
    home.claim(1);
    home.dead.insert(directory_node(1));
    CHECK(home.claim(2).empty());
  }

  TEST_CASE("a confirmation that was asked for earlier does not replace a later one") {
    OneHome home;
    home.confirm(1, 11, std::chrono::seconds(1));
    home.confirm(2, 13, std::chrono::seconds(2));
    home.now += std::chrono::seconds(5);
    CHECK(home.ask().values == std::vector<std::uint64_t>{11});
    CHECK(home.ask().age == std::chrono::seconds(6));
  }

  TEST_CASE("after a write, the holders of the old version are not named") {
    OneHome home;
    home.claim(1);
    home.claim(2);
    home.confirm(2, content::Confirmation::written, {});
    CHECK(home.ask().nodes.empty());
  }

  TEST_CASE("the homes are the two members with the highest scores, whoever came and went") {
    Prng prng(1);
    node::DirectoryHomes homes;
    std::set<NodeId> ids;
    for (int step = 0; step < 200; ++step) {
      const NodeId id{{static_cast<std::byte>(prng.below(step < 100 ? 3 : 12))}};
      if (!ids.insert(id).second && ids.size() > 1) ids.erase(id);
      if (prng.chance(0.3)) continue;
      std::vector<node::DirectoryHomes::Member> members;
      members.reserve(ids.size());
      for (const NodeId& member : ids) members.push_back({member, prng.below(2)});
      homes.set_members(members);
      for (std::size_t partition = 0; partition < 50; partition += 1 + prng.below(2)) {
        std::vector<NodeId> ranked(ids.begin(), ids.end());
        std::ranges::sort(ranked, std::greater(), [partition](const NodeId& member) {
          return mix_seed(load_le<std::uint64_t>(member.bytes) ^ mix_seed(partition));
        });
        REQUIRE((homes.of(partition) == std::array{ranked[0], ranked[ranked.size() > 1 ? 1 : 0]}));
      }
    }
  }

  TEST_CASE("a message has the documented bytes, and no part of it decodes") {
    const DirectoryMessage message{
        DirectoryKind::confirm, 5, {1, 2}, {}, std::chrono::microseconds(2001)};
    const Bytes bytes = message.encode();
    CHECK(to_hex(bytes) == "960405c41001000000000000000200000000000000c40003c400");
    CHECK(DirectoryMessage::decode(bytes).value().age == std::chrono::milliseconds(3));
    for (std::size_t size = 0; size < bytes.size(); ++size)
      CHECK_FALSE(DirectoryMessage::decode(ByteView(bytes).first(size)).has_value());
    CHECK_FALSE(
        DirectoryMessage::decode(DirectoryMessage{DirectoryKind::ask}.encode()).has_value());
  }
}
