// The segment directory on simulated nodes: homes follow each node's gossip, and messages use its
// sessions.
// `./dev soak datasets` sets WAGGLE_DIRECTORY_NODES and WAGGLE_DIRECTORY_OBJECTS.
#include "sim/directory_host.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <set>
#include <vector>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

using node::DirectoryKey;
using node::DirectoryMessage;

/// Object i is held by node i % holder_count. One more node is not started.
class DirectoryCluster {
 public:
  DirectoryCluster(sim::NodeIndex holder_count, std::uint64_t object_count)
      : sim_({.node_count = holder_count + 1, .start_all = false, .check_every = 4096}),
        holder_count_(holder_count),
        object_count_(object_count),
        keys_(holder_count + 1, Keys(node::partition_count)),
        nodes_(holder_count + 1) {
    sim_.set_app_handler([this](sim::NodeIndex index, const gossip::AppMessage& message) {
      if (nodes_[index]) nodes_[index]->receive(message);
    });
    for (std::uint64_t object = 0; object < object_count; ++object)
      keys_[object % holder_count][node::partition_of(mix_seed(object))].push_back(
          mix_seed(object));
    for (sim::NodeIndex index = 0; index < holder_count; ++index) sim_.start_node(index);
    REQUIRE(sim_.run_until(sim::converged, 120s));
    for (sim::NodeIndex index = 0; index < holder_count; ++index) attach(index);
  }

  [[nodiscard]] sim::Simulator& simulator() { return sim_; }
  /// Starts the directory of a node that has just started. Its keys are on disk.
  void attach(sim::NodeIndex index) {
    const auto append_keys = [this, index](std::size_t partition, std::vector<DirectoryKey>& keys) {
      const auto& held = keys_[index][partition];
      keys.insert(keys.end(), held.begin(), held.end());
      published_count_ += held.size();
    };
    nodes_[index] = std::make_unique<sim::DirectoryHost>(
        *sim_.node(index),
        node::DirectoryNode::Holdings{append_keys, [](DirectoryKey) { return false; }}, nullptr);
  }
  /// Until all agree on the members, and for the 10 s in which the daemon expects keys to move.
  void settle() {
    REQUIRE(sim_.run_until(sim::converged, 120s));
    sim_.run_for(11s);
  }
  /// Of all objects: those whose holder is in the table that their reader takes for the home.
  [[nodiscard]] std::uint64_t count_listed() {
    std::uint64_t count = 0;
    for (std::uint64_t object = 0; object < object_count_; ++object) {
      const sim::NodeIndex reader = reader_of(object);
      const auto home = sim_.index_of(nodes_[reader]->core().home_of(sim_.now(), mix_seed(object)));
      node::DirectoryNode& directory = nodes_.at(home.value_or(UINT32_MAX))->core();
      const DirectoryMessage ask{DirectoryMessage::Kind::ask, 1, {mix_seed(object)}};
      directory.handle_payload(sim_.now(), sim_.id_of(reader), ask.encode());
      const auto reply = directory.poll_output();
      if (reply && std::get<node::DirectoryNode::Send>(*reply).message.nodes == holders_of(object))
        ++count;
    }
    return count;
  }
  /// Of the first objects: those whose reader learns the holder by asking the home.
  [[nodiscard]] std::uint64_t count_found(std::uint64_t sample) {
    std::uint64_t count = 0;
    for (std::uint64_t object = 0; object < sample; ++object) {
      nodes_[reader_of(object)]->call(
          std::nullopt, {DirectoryMessage::Kind::ask, 0, {mix_seed(object)}},
          [this, &count, object](const std::optional<DirectoryMessage>& reply) {
            if (reply && reply->nodes == holders_of(object)) ++count;
          });
      // About 32 reads at a time on each node, as data loaders have.
      if (object % (std::uint64_t{32} * holder_count_) == 0) sim_.run_for(20ms);
    }
    sim_.run_for(3s);
    return count;
  }
  /// The nodes that this one takes for the home of some object.
  [[nodiscard]] std::size_t count_homes(sim::NodeIndex index) {
    std::set<NodeId> homes;
    for (std::uint64_t object = 0; object < object_count_; ++object)
      homes.insert(nodes_[index]->core().home_of(sim_.now(), mix_seed(object)));
    return homes.size();
  }
  [[nodiscard]] std::size_t largest_table() const {
    std::size_t largest = 0;
    for (const auto& member : nodes_) {
      if (member) largest = std::max(largest, member->core().table_size());
    }
    return largest;
  }
  [[nodiscard]] std::size_t published_count() const { return published_count_; }

 private:
  using Keys = std::vector<std::vector<DirectoryKey>>;  ///< by partition

  [[nodiscard]] std::vector<NodeId> holders_of(std::uint64_t object) const {
    return {sim_.id_of(static_cast<sim::NodeIndex>(object % holder_count_))};
  }
  /// Any running node but the holder.
  [[nodiscard]] sim::NodeIndex reader_of(std::uint64_t object) {
    for (std::uint64_t drawn = mix_seed(~object);; drawn = mix_seed(drawn)) {
      const auto reader = static_cast<sim::NodeIndex>(drawn % sim_.size());
      if (reader != object % holder_count_ && sim_.node(reader) != nullptr) return reader;
    }
  }

  sim::Simulator sim_;
  sim::NodeIndex holder_count_;
  std::uint64_t object_count_;
  std::vector<Keys> keys_;
  std::vector<std::unique_ptr<sim::DirectoryHost>> nodes_;
  std::size_t published_count_ = 0;
};

std::uint64_t number_from_environment(const char* name, std::uint64_t usual) {
  const char* text = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): no other thread runs
  return text == nullptr ? usual : std::stoull(text);
}

}  // namespace

TEST_SUITE("scenario/directory") {
  TEST_CASE("every object of a live holder is found, also after nodes join, restart and die") {
    const auto nodes =
        static_cast<sim::NodeIndex>(number_from_environment("WAGGLE_DIRECTORY_NODES", 8));
    const std::uint64_t objects = number_from_environment("WAGGLE_DIRECTORY_OBJECTS", 4000);
    const std::uint64_t sample = std::min<std::uint64_t>(objects, 100'000);
    DirectoryCluster cluster(nodes, objects);
    cluster.settle();
    CHECK(cluster.count_listed() == objects);
    CHECK(cluster.count_found(sample) == sample);
    const std::size_t largest = cluster.largest_table();
    CHECK(largest < 2 * objects / nodes);

    const std::size_t before_join = cluster.published_count();
    cluster.simulator().start_node(nodes);
    cluster.attach(nodes);
    cluster.settle();
    const std::size_t moved = cluster.published_count() - before_join;
    CHECK(moved < 2 * objects / nodes);

    cluster.simulator().faults().crash(1);
    cluster.simulator().faults().restart(1);
    cluster.attach(1);
    cluster.simulator().faults().power_off(2);
    cluster.settle();
    const auto on_live_nodes = [nodes](std::uint64_t count) {
      return count - (count + nodes - 3) / nodes;
    };
    CHECK(cluster.count_listed() == on_live_nodes(objects));
    CHECK(cluster.count_found(sample) == on_live_nodes(sample));
    if (nodes > 8) MESSAGE("largest table: ", largest, " entries; a join moved ", moved);
  }

  TEST_CASE("a node that has been alone turns to the first other member at once") {
    DirectoryCluster cluster(1, 100);
    sim::Simulator& simulator = cluster.simulator();
    simulator.start_node(1);
    while (simulator.node(0)->core().gossip().registrar_candidates().size() == 1) {
      REQUIRE(cluster.count_homes(0) == 1);
      simulator.run_for(1ms);
    }
    CHECK(cluster.count_homes(0) == 2);
  }
}
