// The segment directory: one home's answers, and a simulated cluster of homes and holders.
#include "base/prng.hpp"
#include "content/segments/record.hpp"
#include "node/segments/directory_homes.hpp"
#include "node/segments/directory_table.hpp"
#include "unit/identity_of.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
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
  DirectoryTable table{[this](const NodeId& node) { return !dead.contains(node); }};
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

/// Every node has a table, a view of the homes and its own keys. Messages pass through the codec.
class DirectoryCluster {
 public:
  void join(std::uint64_t number) {
    nodes_.try_emplace(directory_node(number), *this);
    announce_members();
  }
  void kill(std::uint64_t number) {
    nodes_.erase(directory_node(number));
    announce_members();
  }
  /// The node keeps its keys, and loses its table.
  void restart(std::uint64_t number) {
    Node& node = nodes_.at(directory_node(number));
    ++node.incarnation;
    for (std::size_t partition = 0; partition < partition_count; ++partition)
      node.table.forget(partition);
    node.homes.forget_published();
    announce_members();
  }
  /// Returns the holders that the node is told. If there are none, it becomes one.
  std::vector<NodeId> read(const NodeId& reader, DirectoryKey key, DirectoryKind kind) {
    Node& node = nodes_.at(reader);
    auto holders = deliver(reader, node.homes.of(partition_of(key))[0], {kind, 1, {key}}).nodes;
    if (holders.empty() && kind == DirectoryKind::claim)
      node.keys[partition_of(key)].push_back(key);
    return holders;
  }
  /// Returns the number of keys that were sent.
  std::size_t publish() {
    std::size_t sent = 0;
    for (auto& [id, node] : nodes_) {
      const auto source = [&own = node.keys](std::size_t partition,
                                             std::vector<DirectoryKey>& keys) {
        keys.insert(keys.end(), own[partition].begin(), own[partition].end());
      };
      while (auto batch = node.homes.next_batch(source, [](const NodeId&) { return false; })) {
        deliver(id, batch->home.id, {DirectoryKind::publish, 1, batch->keys});
        node.homes.published(*batch);
        sent += batch->keys.size();
      }
    }
    return sent;
  }
  [[nodiscard]] std::size_t largest_table() const {
    std::size_t largest = 0;
    for (const auto& [id, node] : nodes_) largest = std::max(largest, node.table.size());
    return largest;
  }

 private:
  struct Node {
    explicit Node(const DirectoryCluster& cluster)
        : table([&cluster](const NodeId& node) { return cluster.nodes_.contains(node); }) {}
    std::uint64_t incarnation = 1;
    DirectoryTable table;
    DirectoryHomes homes;
    std::vector<std::vector<DirectoryKey>> keys{partition_count};
  };

  DirectoryMessage deliver(const NodeId& from, const NodeId& to, const DirectoryMessage& request) {
    const auto received = DirectoryMessage::decode(request.encode());
    return nodes_.at(to).table.handle(TimePoint(), from, received.value());
  }
  void announce_members() {
    std::vector<DirectoryHomes::Member> members;
    members.reserve(nodes_.size());
    for (const auto& [id, node] : nodes_) members.push_back({id, node.incarnation});
    for (auto& [id, node] : nodes_) node.homes.set_members(members);
  }

  std::map<NodeId, Node> nodes_;
};

std::uint64_t number_from_environment(const char* name, std::uint64_t usual) {
  const char* text = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): no other thread runs
  return text == nullptr ? usual : std::stoull(text);
}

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

  TEST_CASE("every cached object is found, also after nodes join, restart and die") {
    const std::uint64_t node_count = number_from_environment("WAGGLE_DIRECTORY_NODES", 8);
    const std::uint64_t object_count = number_from_environment("WAGGLE_DIRECTORY_OBJECTS", 4000);
    DirectoryCluster cluster;
    std::vector<NodeId> ids;
    for (std::uint64_t node = 0; node < node_count; ++node) {
      cluster.join(node);
      ids.push_back(directory_node(node));
    }
    cluster.publish();
    for (std::uint64_t object = 0; object < object_count; ++object)
      cluster.read(ids[object % node_count], mix_seed(object), DirectoryKind::claim);
    const auto count_found = [&] {
      std::uint64_t found = 0;
      for (std::uint64_t object = 0; object < object_count; ++object) {
        const std::uint64_t holder = object % node_count;
        const auto holders =
            cluster.read(ids[holder == 2 ? 3 : 2], mix_seed(object), DirectoryKind::ask);
        found += holders == std::vector{ids[holder]} ? 1 : 0;
      }
      return found;
    };
    CHECK(count_found() == object_count);
    const std::size_t largest = cluster.largest_table();
    CHECK(largest < 2 * object_count / node_count);

    cluster.join(node_count);
    const std::size_t moved = cluster.publish();
    CHECK(moved < 2 * object_count / node_count);
    cluster.restart(1);
    cluster.kill(0);
    cluster.publish();
    const std::uint64_t lost = (object_count + node_count - 1) / node_count;
    CHECK(count_found() == object_count - lost);
    if (node_count > 8) MESSAGE("largest table: ", largest, " entries; a join moved ", moved);
  }
}
