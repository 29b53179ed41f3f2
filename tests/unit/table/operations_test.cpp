// Random runs of what operators do and what goes wrong, under load. WAGGLE_OBJECT_SEEDS is their
// number, and WAGGLE_OBJECT_FIRST_SEED the first.
#include "object_world.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <set>
#include <string>
#include <vector>

namespace waggle::objects::test {
namespace {

using namespace std::chrono_literals;

std::uint64_t number_from_environment(const char* name, std::uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::stoull(text);
}

/// Does one thing at a time, and then waits for a clean status, as the guide says.
class Operator {
 public:
  explicit Operator(std::uint64_t seed) : world_(options_for(seed)) {
    for (SimulatedNode& node : world_.nodes()) enlist(node);
  }

  /// What went wrong, with the actions so far; empty if nothing did.
  std::string run(std::size_t action_count) {
    using Action = std::pair<const char*, void (Operator::*)()>;
    static constexpr std::array<Action, 12> actions = {{{"drain", &Operator::drain},
                                                        {"add", &Operator::add},
                                                        {"wipe", &Operator::wipe},
                                                        {"replace", &Operator::replace},
                                                        {"restart", &Operator::rolling_restart},
                                                        {"replicas", &Operator::change_replicas},
                                                        {"zone", &Operator::zone_away},
                                                        {"kill", &Operator::kill},
                                                        {"read-error", &Operator::fail_reads},
                                                        {"flips", &Operator::flip_bits},
                                                        {"full", &Operator::fill_disk},
                                                        {"clock", &Operator::jump_clock}}};
    std::string plan;
    load(1s);
    for (std::size_t i = 0; i < action_count && problem_.empty(); ++i) {
      const auto& [name, act] = actions.at(world_.prng().below(actions.size()));
      plan.append(" ").append(name);
      (this->*act)();
      await_clean_status();
    }
    if (problem_.empty()) problem_ = world_.settle();
    if (problem_.empty() && world_.acknowledged_count() < 20) problem_ = "too few writes succeeded";
    return problem_.empty() ? "" : problem_ + " after" + plan;
  }

 private:
  static World::Options options_for(std::uint64_t seed) {
    World::Options options{.nodes = 5, .seed = seed, .loss = seed % 2 == 0 ? 0.01 : 0};
    options.table.repair_after = 3s;
    options.table.limits.journal_slack_bytes = 0;
    return options;
  }

  void enlist(SimulatedNode& node) {
    node.zone = enlisted_count_++ % 2 == 0 ? "a" : "b";
    members_.push_back(&node);
  }
  SimulatedNode& any_member() { return *members_.at(world_.prng().below(members_.size())); }
  [[nodiscard]] std::size_t replicas() { return world_.table_config().replicas; }
  void fail(const std::string& problem) {
    if (problem_.empty()) problem_ = problem;
  }

  void drain() {
    while (members_.size() < replicas() + 2) add();
    std::set<SimulatedNode*> leaving = {&any_member()};
    std::vector<SimulatedNode*> order(leaving.begin(), leaving.end());
    if (SimulatedNode& second = any_member(); leaving.insert(&second).second)
      order.push_back(&second);
    for (SimulatedNode* node : order) World::begin_drain(*node);
    load(300ms);
    for (SimulatedNode* node : order) {
      const HandoverStatus status = world_.finish_drain(*node);
      if (status.state != HandoverStatus::State::done) return fail("drain: " + status.problem);
      std::erase(members_, node);
    }
    if (members_.size() == replicas()) add();
  }

  void add() {
    enlist(world_.add_node());
    load(1s);
  }

  void wipe() {
    SimulatedNode& node = any_member();
    const Bytes journal = node.journal;
    node.crash();
    node.wipe();
    if (world_.prng().chance(0.5)) node.journal = journal;
    node.copy_time_min = 300ms;
    node.start();
    for (SimulatedNode* witness : members_) (void)is_clean(*witness);
    load(2s);
    node.copy_time_min = {};
  }

  void replace() {
    SimulatedNode& node = any_member();
    std::erase(members_, &node);
    node.crash();
    node.wipe();
    add();
  }

  void rolling_restart() {
    for (SimulatedNode* node : members_) {
      node->is_draining = true;
      load(300ms);
      node->crash();
      load(200ms);
      node->config().replicas = replicas();
      node->start();
      world_.run_until([node] { return node->core().is_synced(); }, 30s);
    }
  }

  void change_replicas() {
    world_.table_config().replicas = replicas() == 2 ? 3 : 2;
    while (members_.size() <= replicas()) add();
    rolling_restart();
  }

  void zone_away() {
    const std::string zone = any_member().zone;
    const bool is_cut_off = world_.prng().chance(0.5);
    for (SimulatedNode* node : members_) {
      if (node->zone != zone) continue;
      node->side = 1;
      if (!is_cut_off) node->crash();
    }
    load(1s);
    world_.run_for(8s);
    load(1s);
    for (SimulatedNode* node : members_) {
      node->side = 0;
      if (!node->is_up()) node->start();
    }
    world_.run_for(1s);
  }

  void kill() {
    SimulatedNode& node = any_member();
    node.crash();
    load(1s);
    world_.run_for(std::chrono::seconds(world_.prng().below(10)));
    node.start();
  }

  void fail_reads() {
    for (SimulatedNode* node : members_) {
      for (const Digest& digest : std::set(node->blobs)) {
        if (world_.prng().chance(0.2)) node->fail_read(digest);
      }
    }
  }

  /// Each node damages another chunk of the same blobs.
  void flip_bits() {
    world_.run_for(2s);  // an upload's only copy, on its way, has no second one to repair it
    const std::uint64_t choice = world_.prng().below(4);
    unsigned chunk = 1;
    for (SimulatedNode* node : members_) {
      for (const auto& [name, entry] : node->core().table().entries()) {
        if (!entry->record.has_holder(node->id()) || entry->name_hash % 4 != choice) continue;
        node->bad_chunks[entry->record.pieces().front().digest] = chunk;
      }
      chunk <<= 1U;
    }
    for (SimulatedNode* node : members_) {
      node->copy_time_min = 300ms;
      node->verify();
    }
    for (SimulatedNode* witness : members_) (void)is_clean(*witness);
    for (SimulatedNode* node : members_) node->copy_time_min = {};
  }

  void fill_disk() {
    SimulatedNode& node = any_member();
    node.is_cache_full = node.is_journal_full = true;
    load(2s);
    node.is_cache_full = node.is_journal_full = false;
    world_.run_for(6s);
  }

  void jump_clock() {
    SimulatedNode& node = any_member();
    node.clock_offset = std::array{24h, -24h, 24h * 40}.at(world_.prng().below(3));
    load(1s);
    node.clock_offset = {};
  }

  /// Writes, and looks at the status meanwhile.
  void load(Duration time) {
    world_.run_load(time / 2);
    if (SimulatedNode& node = any_member(); node.is_up() && world_.prng().chance(0.5))
      (void)is_clean(node);
    world_.run_load(time / 2);
  }

  void await_clean_status() {
    for (int i = 0; i < 120; ++i) {
      if (is_clean(any_member())) return;
      world_.run_for(500ms);
    }
    fail("the status does not become clean");
  }

  /// Whenever the status says that all is replicated, the disks must agree.
  bool is_clean(SimulatedNode& witness) {
    const TableStatus status = world_.status_at(witness);
    if (!status.is_synced || status.under_replicated > 0) return false;
    bool is_current = true;
    for (const auto& [name, entry] : witness.core().table().entries()) {
      const Record& record = entry->record;
      const auto knows_better = [&record](const SimulatedNode* node) {
        const auto* theirs = node->is_up() ? node->core().table().find(record.name) : nullptr;
        return theirs != nullptr && theirs->record.wins_over(record);
      };
      if (std::ranges::any_of(members_, knows_better)) {
        is_current = false;
      } else if (!record.pieces().empty()) {
        check_copies(record, status, witness);
      }
    }
    const auto agrees = [&witness](const SimulatedNode* node) {
      return node->is_up() &&
             node->core().table().root_hash() == witness.core().table().root_hash();
    };
    return is_current && status.misplaced == 0 && std::ranges::all_of(members_, agrees);
  }

  void check_copies(const Record& record, const TableStatus& status, const SimulatedNode& witness) {
    std::size_t count = 0;
    std::set<std::string> zones;
    for (const SimulatedNode* node : members_) {
      const auto is_good = [node](const Piece& piece) { return node->has_good_copy(piece.digest); };
      if (!std::ranges::all_of(record.pieces(), is_good)) continue;
      ++count;
      zones.insert(node->zone);
    }
    const std::string key(key_of(record.name));
    if (count < status.replicas) fail("a clean status hides that " + key + " lacks a copy");
    if (status.misplaced == 0 && zones.size() < witness.core().roster().zone_count())
      fail("a clean status hides that " + key + " is in one zone");
  }

  World world_;
  std::vector<SimulatedNode*> members_;
  std::size_t enlisted_count_ = 0;
  std::string problem_;
};

TEST_SUITE("table/operations") {
  TEST_CASE("random operations and faults lose no write, and a clean status is true") {
    const std::uint64_t first = number_from_environment("WAGGLE_OBJECT_FIRST_SEED", 1);
    const std::uint64_t count = number_from_environment("WAGGLE_OBJECT_SEEDS", 5);
    for (std::uint64_t seed = first; seed < first + count; ++seed) {
      CAPTURE(seed);
      CHECK(Operator(seed).run(8) == "");
    }
  }
}

}  // namespace
}  // namespace waggle::objects::test
