// One machine of the object table's simulation: the production core, with a disk that outlives it.
#pragma once

#include "base/assert.hpp"
#include "base/prng.hpp"
#include "objects/table_core.hpp"
#include "sim/event_queue.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace waggle::objects::test {

class SimulatedNode;

class Network {
 public:
  virtual ~Network() = default;
  virtual void carry(SimulatedNode& from, const NodeId& to, Host::Route route, Bytes message) = 0;
  /// True if `from` can reach the node, and it has the blob.
  [[nodiscard]] virtual bool serves(const SimulatedNode& from, const NodeId& node,
                                    const Digest& digest) const = 0;
};

class SimulatedNode final : public Host {
 public:
  SimulatedNode(sim::EventQueue& events, Prng& prng, Network& network, const TableConfig& config)
      : events_(events), prng_(prng), network_(network), config_(config) {}

  // The machine: tests set and read these.
  std::string zone;
  int side = 0;  ///< of a partition
  bool is_draining = false;
  bool is_cache_full = false;
  bool is_journal_full = false;
  Duration clock_offset{};
  Duration copy_time_min{};
  Bytes journal;  ///< what is synced
  std::set<Digest> blobs;
  std::map<Digest, int> holds;
  std::map<NodeId, TimePoint> last_seen;  ///< its failure detector

  [[nodiscard]] const NodeId& id() const { return config_.self; }
  [[nodiscard]] bool is_up() const { return core_ != nullptr; }
  [[nodiscard]] const TableCore& core() const { return *core_; }

  void start() {
    config_.seed = prng_.next();
    core_ = std::make_unique<TableCore>(config_, *this, events_.now());
    if (!journal.empty()) {
      const auto summary = core_->load(journal);
      WAGGLE_ASSERT(summary.has_value());
      journal.resize(summary->valid_bytes);
    }
    input([](TableCore& core, TimePoint now) { core.handle_timeout(now); });
  }

  /// Loses power: some first part of the write under way reaches the disk.
  void crash() {
    if (!journal.empty())
      append(journal, ByteView(unsynced_).first(prng_.below(unsynced_.size() + 1)));
    core_.reset();
    ++run_;
    unsynced_.clear();
    holds.clear();
    last_seen.clear();
    copies_.clear();
    wake_ = never;
  }

  /// The worst cache pressure: whatever is not held goes.
  void evict() {
    std::erase_if(blobs, [this](const Digest& digest) { return !holds.contains(digest); });
  }

  void input(const std::function<void(TableCore&, TimePoint)>& apply) {
    apply(*core_, events_.now());
    const TimePoint deadline = std::max(core_->deadline(), events_.now());
    if (deadline >= wake_) return;
    wake_ = deadline;
    after(deadline - events_.now(), [this, deadline](TableCore& core, TimePoint now) {
      if (wake_ != deadline) return;
      wake_ = never;
      core.handle_timeout(now);
    });
  }
  /// An input that is dropped if the node crashes first.
  void after(Duration delay, std::function<void(TableCore&, TimePoint)> apply) {
    events_.after(delay, [this, run = run_, apply = std::move(apply)] {
      if (run == run_) input(apply);
    });
  }

  // Host
  [[nodiscard]] std::uint64_t wall_ms() const override {
    const Duration time =
        std::chrono::days(20'000) + events_.now().time_since_epoch() + clock_offset;
    return static_cast<std::uint64_t>(time / std::chrono::milliseconds(1));
  }
  void send(const NodeId& to, Route route, const Bytes& message) override {
    WAGGLE_ASSERT(message.size() <
                  (route == Route::datagram ? 256 : limits::control_frame_bytes_max));
    network_.carry(*this, to, route, message);
  }
  [[nodiscard]] bool has(const Piece& piece) const override { return blobs.contains(piece.digest); }
  void hold(const Digest& digest) override { ++holds[digest]; }
  void release(const Digest& digest) override {
    if (--holds.at(digest) == 0) holds.erase(digest);
  }
  void start_copy(CopyId copy, const Piece& piece, std::vector<NodeId> sources) override {
    copies_.insert(copy);
    after(copy_time_min + some_time(), [=, this](TableCore& core, TimePoint now) {
      if (copies_.erase(copy) == 0) return;
      if (is_cache_full) return core.copy_finished(now, copy, CopyResult::no_room);
      const bool is_served = std::ranges::any_of(
          sources, [&](const NodeId& node) { return network_.serves(*this, node, piece.digest); });
      if (is_served) blobs.insert(piece.digest);
      core.copy_finished(now, copy, is_served ? CopyResult::stored : CopyResult::failed);
    });
  }
  void cancel_copy(CopyId copy) override { copies_.erase(copy); }
  void write_journal(JournalWrite step) override {
    if (!is_journal_full) unsynced_ = step.entries;
    after(some_time(), [this, step = std::move(step)](TableCore& core, TimePoint now) {
      unsynced_.clear();
      if (is_journal_full) return core.journal_written(now, {false, false});
      if (journal.empty()) journal = step.header;
      append(journal, step.entries);
      if (step.begins_rewrite) new_journal_ = step.header;
      append(new_journal_, step.rewritten);
      if (step.ends_rewrite) journal = std::exchange(new_journal_, {});
      core.journal_written(now, {});
    });
  }

 private:
  [[nodiscard]] Duration some_time() { return std::chrono::milliseconds(1 + prng_.below(30)); }

  sim::EventQueue& events_;
  Prng& prng_;
  Network& network_;
  TableConfig config_;
  std::unique_ptr<TableCore> core_;
  std::uint64_t run_ = 0;
  TimePoint wake_ = never;
  Bytes unsynced_;
  Bytes new_journal_;
  std::set<CopyId> copies_;
};

}  // namespace waggle::objects::test
