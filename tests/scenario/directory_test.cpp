// The segment directory on simulated nodes: homes follow each node's gossip, and messages use its
// sessions.
// `./dev soak datasets` sets WAGGLE_DIRECTORY_NODES and WAGGLE_DIRECTORY_OBJECTS.
#include "node/segments/directory_homes.hpp"
#include "node/segments/directory_table.hpp"
#include "sim/simulator.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <map>
#include <set>
#include <utility>

using namespace waggle;
using namespace std::chrono_literals;

namespace {

using node::DirectoryKey;
using node::DirectoryMessage;

/// What the daemon's driver does for the directory's cores on one node.
class DirectoryNode {
 public:
  DirectoryNode(sim::Simulator& simulator, sim::NodeIndex index) : sim_(simulator), index_(index) {}

  void hold(DirectoryKey key) { keys_[node::partition_of(key)].push_back(key); }
  /// The keys are on disk, and all else is lost.
  void restart() {
    table_ = new_table();
    homes_ = {};
    unanswered_.reset();
  }
  /// Follows the members, and sends again what had no reply.
  void upkeep() {
    std::vector<node::DirectoryHomes::Member> members;
    for (const NodeId& id : gossip().registrar_candidates())
      members.push_back({id, gossip().find(id)->incarnation});
    if (members.empty()) return;
    homes_.set_members(std::move(members));
    publish_next();
  }
  void ask(DirectoryKey key) {
    asked_[home_of(key)].insert(key);
    send(home_of(key), {DirectoryMessage::Kind::ask, key, {key}});
  }
  void receive(const NodeId& from, ByteView payload) {
    if (payload.empty()) {  // a session has ended
      for (const DirectoryKey key : std::exchange(asked_[from], {})) ask(key);
      return;
    }
    const DirectoryMessage message = DirectoryMessage::decode(payload).value();
    if (message.kind != DirectoryMessage::Kind::reply) {
      DirectoryMessage reply = table_.handle({}, from, message);
      reply.id = message.id;
      send(from, reply);
    } else if (unanswered_ && message.id == batch_count_) {
      homes_.published(*unanswered_);
      published_count_ += unanswered_->keys.size();
      publish_next();
    } else {
      asked_[from].erase(message.id);
      answers_[message.id] = message.nodes;
    }
  }

  [[nodiscard]] NodeId home_of(DirectoryKey key) { return homes_.of(node::partition_of(key))[0]; }
  [[nodiscard]] std::vector<NodeId> holders_in_table(const NodeId& asker, DirectoryKey key) {
    return table_.handle({}, asker, {DirectoryMessage::Kind::ask, 0, {key}}).nodes;
  }
  [[nodiscard]] std::vector<NodeId> take_answer(DirectoryKey key) {
    auto answer = answers_.extract(key);
    return answer ? std::move(answer.mapped()) : std::vector<NodeId>();
  }
  [[nodiscard]] std::size_t table_size() const { return table_.size(); }
  [[nodiscard]] std::size_t published_count() const { return published_count_; }

 private:
  [[nodiscard]] const gossip::Gossip& gossip() const { return sim_.node(index_)->core().gossip(); }
  [[nodiscard]] node::DirectoryTable new_table() {
    return node::DirectoryTable([this](const NodeId& id) {
      const gossip::Member* member = gossip().find(id);
      return member != nullptr && gossip::is_live(member->state);
    });
  }
  void publish_next() {
    const auto source = [this](std::size_t partition, std::vector<DirectoryKey>& keys) {
      keys.insert(keys.end(), keys_[partition].begin(), keys_[partition].end());
    };
    unanswered_ = homes_.next_batch(source, [](const NodeId&) { return false; });
    if (unanswered_)
      send(unanswered_->home.id,
           {DirectoryMessage::Kind::publish, ++batch_count_, unanswered_->keys});
  }
  void send(const NodeId& to, const DirectoryMessage& message) {
    sim_.at_node(index_, {}, [this, to, payload = message.encode()](sim::Node& self) {
      if (to == sim_.id_of(index_)) return receive(to, payload);
      self.send_on_session(to, node::AppKind::directory, payload);
    });
  }

  sim::Simulator& sim_;
  sim::NodeIndex index_;
  std::vector<std::vector<DirectoryKey>> keys_{node::partition_count};
  node::DirectoryTable table_ = new_table();
  node::DirectoryHomes homes_;
  std::optional<node::DirectoryHomes::Batch> unanswered_;
  std::uint64_t batch_count_ = 0;
  std::size_t published_count_ = 0;
  std::map<NodeId, std::set<DirectoryKey>> asked_;
  std::map<std::uint64_t, std::vector<NodeId>> answers_;
};

/// Object i is held by node i % holder_count. One more node is not started.
class DirectoryCluster {
 public:
  DirectoryCluster(sim::NodeIndex holder_count, std::uint64_t object_count)
      : sim_({.node_count = holder_count + 1, .start_all = false, .check_every = 4096}),
        holder_count_(holder_count),
        object_count_(object_count) {
    for (sim::NodeIndex index = 0; index <= holder_count; ++index) nodes_.emplace_back(sim_, index);
    sim_.set_app_handler([this](sim::NodeIndex index, const gossip::AppMessage& message) {
      nodes_[index].receive(message.from, message.payload);
    });
    for (std::uint64_t object = 0; object < object_count; ++object)
      nodes_[object % holder_count].hold(mix_seed(object));
    for (sim::NodeIndex index = 0; index < holder_count; ++index) sim_.start_node(index);
  }

  [[nodiscard]] sim::Simulator& simulator() { return sim_; }
  [[nodiscard]] DirectoryNode& at(sim::NodeIndex index) { return nodes_[index]; }
  /// Until all agree on the members, and for the 10 s in which the daemon expects keys to move.
  void settle() {
    REQUIRE(sim_.run_until(sim::converged, 120s));
    for (int round = 0; round < 20; ++round) {
      for (sim::NodeIndex index = 0; index < sim_.size(); ++index) {
        if (sim_.node(index) != nullptr) nodes_[index].upkeep();
      }
      sim_.run_for(500ms);
    }
  }
  /// Of all objects: those whose holder is in the table that their reader takes for the home.
  [[nodiscard]] std::uint64_t count_listed() {
    std::uint64_t count = 0;
    for (std::uint64_t object = 0; object < object_count_; ++object) {
      const sim::NodeIndex reader = reader_of(object);
      const auto home = sim_.index_of(nodes_[reader].home_of(mix_seed(object)));
      count +=
          nodes_.at(home.value_or(UINT32_MAX))
                      .holders_in_table(sim_.id_of(reader), mix_seed(object)) == holders_of(object)
              ? 1
              : 0;
    }
    return count;
  }
  /// Of the first objects: those whose reader learns the holder by asking the home.
  [[nodiscard]] std::uint64_t count_found(std::uint64_t sample) {
    for (std::uint64_t object = 0; object < sample; ++object) {
      nodes_[reader_of(object)].ask(mix_seed(object));
      // About 32 reads at a time on each node, as data loaders have.
      if (object % (std::uint64_t{32} * holder_count_) == 0) sim_.run_for(20ms);
    }
    sim_.run_for(1s);
    std::uint64_t count = 0;
    for (std::uint64_t object = 0; object < sample; ++object)
      count +=
          nodes_[reader_of(object)].take_answer(mix_seed(object)) == holders_of(object) ? 1 : 0;
    return count;
  }
  [[nodiscard]] std::size_t largest_table() const {
    return std::ranges::max_element(nodes_, {}, &DirectoryNode::table_size)->table_size();
  }
  [[nodiscard]] std::size_t published_count() const {
    std::size_t count = 0;
    for (const DirectoryNode& member : nodes_) count += member.published_count();
    return count;
  }

 private:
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
  std::deque<DirectoryNode> nodes_;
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
    cluster.settle();
    const std::size_t moved = cluster.published_count() - before_join;
    CHECK(moved < 2 * objects / nodes);

    cluster.simulator().faults().crash(1);
    cluster.at(1).restart();
    cluster.simulator().faults().restart(1);
    cluster.simulator().faults().power_off(2);
    cluster.settle();
    const auto on_live_nodes = [nodes](std::uint64_t count) {
      return count - (count + nodes - 3) / nodes;
    };
    CHECK(cluster.count_listed() == on_live_nodes(objects));
    CHECK(cluster.count_found(sample) == on_live_nodes(sample));
    if (nodes > 8) MESSAGE("largest table: ", largest, " entries; a join moved ", moved);
  }
}
