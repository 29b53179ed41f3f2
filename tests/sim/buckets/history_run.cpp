// Faults come in episodes, and the cluster converges between them. Before some episodes, nodes get
// no reads or no writes for so long that they give up their leases. In a partition the history has
// the two documented exceptions: a write through the minority counts from the heal, and the
// minority's stale reads are left out.
#include "sim/buckets/history_run.hpp"

#include "base/assert.hpp"
#include "sim/buckets/bucket_node.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <deque>

namespace waggle::sim {
namespace {

using namespace std::chrono_literals;

constexpr int episode_count = 5;
constexpr std::uint64_t key_count = 12;

struct Operation {
  std::string kind;
  NodeIndex node = 0;
  std::string key;
  TimePoint begin{};
  std::optional<TimePoint> end{};
  bool is_ok = false;
  std::string value = "null";
  ReadOutcome::Source source{};

  [[nodiscard]] bool is_write() const { return kind == "put" || kind == "delete"; }
  [[nodiscard]] std::string json() const {
    constexpr std::array sources{"none", "store", "cache", "stale"};
    return fmt::format(
        R"({{"op":"{}","node":"{}","key":"{}","begin":{},"end":{},"ok":{},"{}":{},"how":"{}"}})",
        kind, node, key, to_seconds(begin.time_since_epoch()),
        to_seconds(end.value_or(begin).time_since_epoch()), is_ok,
        kind == "list" ? "listed" : "version", value, sources.at(static_cast<std::size_t>(source)));
  }
};

class HistoryRun {
 public:
  explicit HistoryRun(std::uint64_t seed)
      : world_{Prng(seed)},
        sim_({.node_count = 4 + world_.prng.below(3),
              .seed = seed,
              .link = {.loss = world_.prng.chance(0.5) ? 0.03 : 0},
              .start_all = false,
              .check_every = 8192}),
        disks_(sim_.size()),
        nodes_(sim_.size()),
        pauses_(sim_.size()) {
    const std::array<std::optional<Duration>, 4> times{0s, 1s, 5min, std::nullopt};
    world_.revalidate = times.at(seed % times.size());
    if (world_.prng.chance(0.2)) world_.log_entries_max = 40;
    if (world_.prng.chance(0.3)) sim_.faults().set_duplicates(0.05);
    if (world_.prng.chance(0.3)) sim_.faults().set_extra_delay(20ms);
    if (world_.prng.chance(0.4)) world_.period_per_member = 3s;
    sim_.set_app_handler([this](NodeIndex index, const gossip::AppMessage& message) {
      nodes_[index]->receive(message);
    });
  }

  std::string run() {
    for (NodeIndex index = 0; index < 3; ++index) start(index);
    converge();
    drive_clients();
    for (int episode = 0; episode < episode_count; ++episode) {
      sim_.run_for(up_to(3s));
      if (world_.prng.chance(0.5)) pause_clients();
      run_episode();
      resume_clients();
    }
    is_calm_ = true;
    world_.is_store_down = false;
    sim_.run_for(15s);
    const bool is_caching = is_caching_everywhere();
    std::vector<std::string> history;
    for (const Operation& operation : operations_) history.push_back(operation.json());
    return fmt::format(R"({{"seed":{},"is_caching":{},"faults":["{}"],"history":[{}]}})",
                       sim_.config().seed, is_caching, fmt::join(faults_, "\",\""),
                       fmt::join(history, ","));
  }

 private:
  struct Pause {
    TimePoint reads_from{};
    TimePoint writes_from{};
  };

  Duration up_to(Duration limit) {
    return Duration(world_.prng.below(static_cast<std::uint64_t>(limit.count())));
  }
  NodeIndex any_node() { return static_cast<NodeIndex>(world_.prng.below(sim_.size())); }
  void note(std::string_view what, NodeIndex index) {
    faults_.push_back(
        fmt::format("{:.4f} {} {}", to_seconds(sim_.now().time_since_epoch()), what, index));
  }
  void converge() { WAGGLE_ASSERT(sim_.run_until(converged, 300s)); }

  void start(NodeIndex index) {
    if (sim_.node(index) != nullptr) return;
    note("start", index);
    sim_.faults().restart(index);
    nodes_[index] = std::make_unique<BucketNode>(*sim_.node(index), world_, disks_[index]);
    burst(index);
  }

  /// Each node stops reading, writing or both. The clients return one by one during the episode.
  void pause_clients() {
    const double reading_share = world_.prng.chance(0.5) ? 0 : 0.5;
    const double writing_share = world_.prng.chance(0.7) ? 0 : 0.3;
    const Duration length = node::WriteSync::linger_time + up_to(25s);
    note("clients pause", 0);
    for (Pause& pause : pauses_) {
      if (!world_.prng.chance(reading_share)) pause.reads_from = sim_.now() + length + up_to(30s);
      if (!world_.prng.chance(writing_share)) pause.writes_from = sim_.now() + length + up_to(15s);
    }
    sim_.run_for(length);
  }
  void resume_clients() {
    std::ranges::fill(pauses_, Pause());
    for (NodeIndex index = 0; index < sim_.size(); ++index) burst(index);
  }

  void drive_clients() {
    if (is_calm_) return;
    operate(any_node());
    if (world_.prng.chance(0.01)) disturb(any_node());
    sim_.events().after(up_to(80ms), [this] { drive_clients(); });
  }
  void burst(NodeIndex index) {
    for (int count = 0; count < 6; ++count) operate(index);
  }
  void operate(NodeIndex index) {
    const std::uint64_t number = world_.prng.below(key_count);
    const std::string key = fmt::format("{}/{}", number / 4, number);
    if (world_.prng.chance(number < 4 ? 0.2 : 0.03)) return write(index, key);
    if (world_.prng.chance(0.1)) return read(index, "list", key.substr(0, number == 0 ? 0 : 2));
    read(index, "get", key);
  }

  void write(NodeIndex index, const std::string& key) {
    if (sim_.node(index) == nullptr || sim_.now() < pauses_[index].writes_from) return;
    // A delete that fails would excuse every later 404.
    const bool is_delete = world_.prng.chance(0.2) && !world_.is_store_down;
    const auto version = is_delete ? std::nullopt : std::optional(operations_.size() + 1);
    Operation& operation =
        operations_.emplace_back(Operation{is_delete ? "delete" : "put", index, key, sim_.now()});
    if (version) operation.value = std::to_string(*version);
    sim_.at_node(index, {}, [=, this, &operation](Node&) {
      nodes_[index]->write(key, version, [=, this, &operation](bool is_ok) {
        operation.end = sim_.now();
        operation.is_ok = is_ok;
        sim_.events().after(1us, [=, this] { read(any_node(), "get", key); });
      });
    });
  }

  /// A read begins when its node takes it, which is stricter for a node that is paused.
  void read(NodeIndex index, const std::string& kind, const std::string& key) {
    if (sim_.node(index) == nullptr || sim_.now() < pauses_[index].reads_from) return;
    sim_.at_node(index, {}, [=, this](Node&) {
      Operation& operation = operations_.emplace_back(Operation{kind, index, key, sim_.now()});
      const auto done = [this, &operation](const ReadOutcome& outcome) {
        operation.end = sim_.now();
        operation.is_ok = outcome.source != ReadOutcome::Source::failed;
        operation.source = outcome.source;
        if (operation.is_ok) operation.value = outcome.json;
      };
      kind == "list" ? nodes_[index]->list(key, done) : nodes_[index]->get(key, done);
    });
  }

  /// The faults that may come at any time.
  void disturb(NodeIndex index) {
    const std::uint64_t kind = world_.prng.below(5);
    if (kind == 0 && !world_.is_store_down) {
      note("store down", 0);
      world_.is_store_down = true;
      sim_.events().after(up_to(8s), [this] { world_.is_store_down = false; });
    } else if (kind == 1) {
      note("wall clock jumps", index);
      const Duration range = world_.prng.chance(0.5) ? 60s : 24h;
      disks_[index].wall_error = up_to(2 * range) - range;
    } else if (kind == 2 && sim_.node(index) != nullptr) {
      note("monotonic clock jumps", index);
      sim_.faults().clock_jump(index, up_to(5s));
    } else if (sim_.node(index) != nullptr) {
      note("sessions end", index);
      for (const auto& [session, end] : sim_.node(index)->sessions())
        sim_.close_session(index, session);
    }
  }

  void run_episode() {
    const std::uint64_t kind = world_.prng.below(8);
    if (kind == 0) {
      restart_all();
    } else if (kind == 1) {
      cut_off(any_node());
    } else {
      const NodeIndex first = any_node();
      const NodeIndex second = any_node();
      TimePoint end = interrupt(first);
      sim_.run_for(up_to(6s));
      if (second != first && kind < 5) end = std::max(end, interrupt(second));
      sim_.run_for(std::max(end - sim_.now(), Duration::zero()) + 1ms);
    }
    converge();
  }

  /// Returns when the node is back. One that has never run joins.
  TimePoint interrupt(NodeIndex index) {
    const Duration length = 100ms + up_to(world_.prng.chance(0.5) ? 3s : 20s);
    const std::uint64_t kind = world_.prng.below(5);
    if (sim_.node(index) == nullptr) {
      start(index);
      return sim_.now();
    }
    if (kind < 2) {
      note(fmt::format("pause for {:.3f} s", to_seconds(length)), index);
      sim_.faults().pause(index, length);
    } else if (kind == 2) {
      note("leave", index);
      sim_.node(index)->leave();
      sim_.faults().crash(index);
    } else {
      note("crash", index);
      kind == 3 ? sim_.faults().crash(index) : sim_.faults().power_off(index);
    }
    sim_.events().after(length, [this, index] { start(index); });
    return sim_.now() + length;
  }

  void restart_all() {
    for (NodeIndex index = 0; index < sim_.size(); ++index) {
      if (sim_.node(index) == nullptr) continue;
      note("crash", index);
      sim_.faults().crash(index);
      sim_.events().after(up_to(8s), [this, index] { start(index); });
    }
    sim_.run_for(8s);
  }

  void cut_off(NodeIndex index) {
    if (sim_.node(index) == nullptr) return;
    const TimePoint began = sim_.now();
    note("cut off", index);
    sim_.faults().partition({index}, world_.prng.chance(0.3));
    sim_.run_for(up_to(25s));
    note("heal", index);
    sim_.faults().heal();
    converge();
    sim_.run_for(1s);
    for (Operation& operation : operations_) {
      if (operation.node != index || operation.end < began) continue;
      if (operation.is_write()) operation.end = sim_.now();
      if (operation.source == ReadOutcome::Source::stale) operation.is_ok = false;
    }
  }

  /// True if each node answers a repeated read from its cache, as far as `revalidate` allows that.
  bool is_caching_everywhere() {
    write(0, "last");
    sim_.run_for(8s);
    for (NodeIndex index = 0; index < sim_.size() && world_.revalidate != 0s; ++index) {
      bool is_cached = sim_.node(index) == nullptr;
      for (int attempt = 0; attempt < 40 && !is_cached; ++attempt) {
        read(index, "get", "last");
        sim_.run_for(200ms);
        is_cached = operations_.back().source == ReadOutcome::Source::cache;
      }
      if (!is_cached) return false;
    }
    return true;
  }

  BucketWorld world_;
  Simulator sim_;
  std::vector<BucketDisk> disks_;
  std::vector<std::unique_ptr<BucketNode>> nodes_;
  std::vector<Pause> pauses_;
  std::deque<Operation> operations_;
  std::vector<std::string> faults_;
  bool is_calm_ = false;
};

}  // namespace

std::string run_history(std::uint64_t seed) { return HistoryRun(seed).run(); }

}  // namespace waggle::sim
