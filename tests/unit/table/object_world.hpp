// A seeded cluster of object tables on virtual time: a lossy network, a failure detector that lags,
// constant cache pressure, and a history of the clients' writes to check the result against.
#pragma once

#include "simulated_node.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace waggle::objects::test {

class World final : private Network {
 public:
  struct Options {
    std::size_t nodes = 3;
    std::uint64_t seed = 1;
    double loss = 0;
    TableConfig table{};
  };
  /// A client's PUT or DELETE.
  struct Operation {
    std::string value;  ///< the object's ETag; empty for a deletion
    TimePoint began;
    TimePoint acknowledged = never;
    std::optional<content::ObjectWriteFailure> failure{};
    [[nodiscard]] bool is_acknowledged() const { return acknowledged != never; }
  };
  static constexpr std::string_view space = "bucket";

  explicit World(const Options& options) : options_(options), prng_(options.seed) {
    for (std::size_t i = 0; i < options.nodes; ++i) add_node();
    tick();
    run_for(std::chrono::seconds(2));
  }

  SimulatedNode& add_node() {
    TableConfig config = options_.table;
    store_le(config.self.bytes, prng_.next());
    Network& network = *this;
    SimulatedNode& node = nodes_.emplace_back(events_, prng_, network, config);
    by_id_[node.id()] = &node;
    node.start();
    return node;
  }
  [[nodiscard]] SimulatedNode& node(std::size_t index) { return nodes_.at(index); }
  [[nodiscard]] std::deque<SimulatedNode>& nodes() { return nodes_; }
  /// Of nodes that are added later, and of settle().
  [[nodiscard]] TableConfig& table_config() { return options_.table; }
  [[nodiscard]] Prng& prng() { return prng_; }
  [[nodiscard]] TimePoint now() const { return events_.now(); }
  [[nodiscard]] std::size_t acknowledged_count() const { return acknowledged_count_; }
  [[nodiscard]] std::size_t message_count(Host::Route route) { return message_counts_[route]; }
  /// The nodes that have the first piece of the key's object on disk, and hold it.
  [[nodiscard]] std::vector<SimulatedNode*> keepers(const std::string& key) {
    const Digest digest = piece_of(history_.at(key).back().value, 0).digest;
    std::vector<SimulatedNode*> found;
    for (SimulatedNode& node : nodes_) {
      if (node.blobs.contains(digest) && node.holds.contains(digest)) found.push_back(&node);
    }
    return found;
  }

  bool run_until(const std::function<bool()>& condition, Duration time_max) {
    const TimePoint end = now() + time_max;
    while (!condition()) {
      if (events_.next_time() > end) {
        events_.advance_to(end);
        return false;
      }
      events_.step();
    }
    return true;
  }
  void run_for(Duration time) {
    run_until([] { return false; }, time);
  }
  const Operation& wait(const Operation& operation) {
    run_until([&] { return operation.is_acknowledged() || operation.failure; },
              std::chrono::minutes(5));
    return operation;
  }

  const Operation& put(SimulatedNode& node, const std::string& key, std::size_t piece_count = 1) {
    StoredObject object;
    object.etag = "v" + std::to_string(++value_count_);
    for (std::size_t i = 0; i < piece_count; ++i) {
      object.pieces.push_back(piece_of(object.etag, i));
      object.size += object.pieces.back().size;
      node.blobs.insert(object.pieces.back().digest);
      node.hold(object.pieces.back().digest);  // as the upload's writer does
    }
    Operation& operation = history_[key].emplace_back(Operation{object.etag, now()});
    node.input([&](TableCore& core, TimePoint at) {
      core.put(at, space, key, object, key,
               [this, &node, &operation, pieces = object.pieces](auto failure) {
                 for (const Piece& piece : pieces) node.release(piece.digest, 0);
                 finish(operation, std::move(failure));
               });
    });
    return operation;
  }
  const Operation& remove(SimulatedNode& node, const std::string& key) {
    Operation& operation = history_[key].emplace_back(Operation{"", now()});
    node.input([&](TableCore& core, TimePoint at) {
      core.remove(at, space, {key},
                  [this, &operation](auto failure) { finish(operation, std::move(failure)); });
    });
    return operation;
  }
  /// Random PUTs and DELETEs on random nodes. Half go to a few keys, the rest to new ones.
  void run_load(Duration time) {
    for (const TimePoint end = now() + time; now() < end; run_for(std::chrono::milliseconds(60))) {
      SimulatedNode& client = node(prng_.below(nodes_.size()));
      if (!client.is_up() || !client.core().is_synced()) continue;
      const std::string key = std::to_string(prng_.chance(0.5) ? prng_.below(12) : prng_.next());
      if (prng_.chance(0.15)) {
        remove(client, key);
      } else {
        put(client, key, prng_.below(3));
      }
    }
  }

  /// As `waggle objects status`.
  [[nodiscard]] TableStatus status_at(SimulatedNode& node) {
    bool is_fresh = false;
    node.input([&](TableCore& core, TimePoint at) {
      core.refresh_status(at, [&is_fresh] { is_fresh = true; });
    });
    const bool has_ended = run_until([&] { return is_fresh; }, std::chrono::seconds(10));
    WAGGLE_ASSERT(has_ended);
    return node.core().status();
  }
  /// As `waggle drain`, without waiting.
  static void begin_drain(SimulatedNode& node) {
    node.is_draining = true;
    node.input([](TableCore& core, TimePoint at) { core.begin_handover(at); });
  }
  /// Waits for the drain's end. After a success the node and its disk are gone.
  HandoverStatus finish_drain(SimulatedNode& node) {
    run_until([&] { return node.core().handover().state != HandoverStatus::State::running; },
              std::chrono::minutes(5));
    HandoverStatus status = node.core().handover();
    node.is_draining = false;
    if (status.state != HandoverStatus::State::done) return status;
    node.crash();
    node.wipe();
    return status;
  }

  [[nodiscard]] static std::string value_at(const SimulatedNode& node, const std::string& key) {
    const auto object = node.core().find(space, key);
    return object ? object->etag : "";
  }

  /// Runs until problem() finds none, and returns the last one.
  [[nodiscard]] std::string settle(Duration time_max = std::chrono::seconds(60)) {
    const TimePoint end = now() + time_max;
    std::string found;
    do {
      run_for(std::chrono::seconds(2));
      found = problem();
    } while (!found.empty() && now() < end);
    return found;
  }

 private:
  [[nodiscard]] static Piece piece_of(const std::string& value, std::size_t index) {
    return {sha256_of(as_bytes(value + "/" + std::to_string(index))), 1000};
  }

  void finish(Operation& operation, std::optional<content::ObjectWriteFailure> failure) {
    WAGGLE_ASSERT(!operation.failure && !operation.is_acknowledged());
    operation.failure = std::move(failure);
    if (operation.failure) return;
    operation.acknowledged = now();
    ++acknowledged_count_;
  }

  /// Empty if the running nodes agree, every object has its copies, nothing else is held, and each
  /// key has the value of a write that no acknowledged write followed.
  [[nodiscard]] std::string problem() const {
    const SimulatedNode& first = *std::ranges::find_if(nodes_, &SimulatedNode::is_up);
    std::map<NodeId, std::map<Digest, int>> holds;
    for (const auto& [name, entry] : first.core().table().entries()) {
      const Record& record = entry->record;
      const std::string key(key_of(name));
      if (!record.pieces().empty() && record.holders.size() < options_.table.replicas)
        return key + " has too few holders";
      for (const NodeId& id : record.holders) {
        for (const Piece& piece : record.pieces()) {
          if (!by_id_.at(id)->is_up() || !by_id_.at(id)->has_good_copy(piece.digest))
            return key + " lacks a copy";
          ++holds[id][piece.digest];
        }
      }
    }
    for (const SimulatedNode& node : nodes_) {
      if (!node.is_up()) continue;
      if (node.core().table().root_hash() != first.core().table().root_hash())
        return "the tables differ";
      if (node.holds != holds[node.id()]) return "a node holds other blobs than the table says";
    }
    for (const auto& [key, operations] : history_) {
      if (!is_explained(value_at(first, key), operations)) return key + " lost a write";
    }
    return "";
  }

  [[nodiscard]] static bool is_explained(const std::string& value,
                                         const std::deque<Operation>& operations) {
    std::optional<TimePoint> last_began;
    for (const Operation& operation : operations) {
      if (operation.is_acknowledged()) last_began = operation.began;
    }
    if (!last_began && value.empty()) return true;
    return std::ranges::any_of(operations, [&](const Operation& operation) {
      return operation.value == value && operation.acknowledged >= last_began.value_or(TimePoint());
    });
  }

  void tick() {
    for (SimulatedNode& node : nodes_) {
      if (!node.is_up()) continue;
      node.evict();
      std::vector<Member> members;
      for (const auto& [id, other] : by_id_) {
        if (other->is_up() && other->side == node.side) node.last_seen[id] = now();
        const auto seen = node.last_seen.find(id);
        if (seen != node.last_seen.end() && now() - seen->second < std::chrono::seconds(4))
          members.push_back({id, other->zone, other->is_draining});
      }
      node.input([&](TableCore& core, TimePoint at) { core.set_members(at, members, true); });
    }
    events_.after(std::chrono::milliseconds(250), [this] { tick(); });
  }

  // Network
  void carry(SimulatedNode& from, const NodeId& to, Host::Route route, Bytes message) override {
    ++message_counts_[route];
    SimulatedNode& receiver = *by_id_.at(to);
    if (!receiver.is_up() || receiver.side != from.side || prng_.chance(options_.loss)) return;
    // A session keeps its order; datagrams do not.
    TimePoint arrival = now() + std::chrono::microseconds(100 + prng_.below(2000));
    if (route == Host::Route::session) {
      TimePoint& last = last_arrivals_[{&from, &receiver}];
      arrival = last = std::max(arrival, last);
    }
    receiver.after(arrival - now(), [sender = from.id(), message = std::move(message)](
                                        TableCore& core, TimePoint at) {
      core.handle_message(at, sender, message);
    });
  }
  [[nodiscard]] std::vector<SimulatedNode*> reachable(const SimulatedNode& from) override {
    std::vector<SimulatedNode*> found;
    for (SimulatedNode& node : nodes_) {
      if (&node != &from && node.is_up() && node.side == from.side) found.push_back(&node);
    }
    return found;
  }

  Options options_;
  Prng prng_;
  sim::EventQueue events_;
  std::deque<SimulatedNode> nodes_;
  std::map<NodeId, SimulatedNode*> by_id_;
  std::map<std::pair<const SimulatedNode*, const SimulatedNode*>, TimePoint> last_arrivals_;
  std::map<std::string, std::deque<Operation>> history_;
  std::map<Host::Route, std::size_t> message_counts_;
  std::size_t value_count_ = 0;
  std::size_t acknowledged_count_ = 0;
};

}  // namespace waggle::objects::test
