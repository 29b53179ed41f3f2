// One machine of the object table's simulation: the production core, with a disk that outlives it.
#pragma once

#include "base/assert.hpp"
#include "base/prng.hpp"
#include "sim/event_queue.hpp"
#include "table/table_core.hpp"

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
  /// The running nodes that `from` can reach, without itself.
  [[nodiscard]] virtual std::vector<SimulatedNode*> reachable(const SimulatedNode& from) = 0;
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
  std::set<Digest> set_aside;
  std::map<Digest, unsigned> bad_chunks;  ///< a bit for each, of files of both kinds
  std::map<Digest, int> holds;
  std::map<NodeId, TimePoint> last_seen;  ///< its failure detector

  [[nodiscard]] const NodeId& id() const { return config_.self; }
  /// Takes effect at the next start.
  [[nodiscard]] TableConfig& config() { return config_; }
  [[nodiscard]] bool has_good_copy(const Digest& digest) const {
    return blobs.contains(digest) && !bad_chunks.contains(digest);
  }
  [[nodiscard]] bool is_up() const { return core_ != nullptr; }
  [[nodiscard]] const TableCore& core() const { return *core_; }

  void start() {
    is_draining = false;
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
    report_missing_files();
    if (!core_->is_synced()) return;
    const auto is_free = [this](const Digest& digest) { return !holds.contains(digest); };
    std::erase_if(blobs, is_free);
    std::erase_if(set_aside, is_free);
    std::erase_if(bad_chunks, [&](const auto& entry) { return is_free(entry.first); });
  }
  /// A read of the blob fails, for good reasons or not.
  void fail_read(const Digest& digest) {
    if (blobs.erase(digest) == 0) return;
    set_aside.insert(digest);
    after({}, [digest](TableCore& core, TimePoint now) { core.piece_lost(now, digest); });
  }
  /// As `waggle verify`.
  void verify() {
    for (const auto& [digest, chunks] : bad_chunks) fail_read(digest);
  }
  /// @pre it is down
  void wipe() {
    journal.clear();
    blobs.clear();
    set_aside.clear();
    bad_chunks.clear();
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
  [[nodiscard]] std::uint8_t message_version(const NodeId& /*node*/) const override {
    return Message::format_version;
  }
  void handle_transfer(const NodeId& /*from*/, Message /*message*/) override {}
  void check_files() override {
    report_missing_files();
    after(some_time(), [](TableCore& core, TimePoint now) { core.files_checked(now); });
  }
  [[nodiscard]] bool has(const Piece& piece) const override { return blobs.contains(piece.digest); }
  void hold(const Digest& digest) override { ++holds[digest]; }
  void release(const Digest& digest, std::uint64_t /*object_bytes*/) override {
    if (--holds.at(digest) == 0) holds.erase(digest);
  }
  void start_copy(CopyId copy, const Piece& piece, std::vector<NodeId> sources,
                  bool /*is_repair*/) override {
    copies_.insert(copy);
    after(copy_time_min + some_time(), [=, this](TableCore& core, TimePoint now) {
      if (copies_.erase(copy) == 0) return;
      core.copy_finished(now, copy, make_copy(piece.digest, sources));
    });
  }
  void cancel_copy(CopyId copy) override { copies_.erase(copy); }
  void write_journal(JournalWrite step) override {
    unsynced_ = step.deletions;
    if (!is_journal_full) append(unsynced_, step.entries);
    after(some_time(), [this, step = std::move(step)](TableCore& core, TimePoint now) {
      unsynced_.clear();
      if (is_journal_full && journal.empty())
        return core.journal_written(now, {false, false, false});
      if (journal.empty()) journal = step.header;
      append(journal, step.deletions);  // the reserve has room for them
      if (is_journal_full) return core.journal_written(now, {true, step.entries.empty(), false});
      append(journal, step.entries);
      if (step.begins_rewrite) new_journal_ = step.header;
      append(new_journal_, step.rewritten);
      if (step.ends_rewrite) journal = std::exchange(new_journal_, {});
      core.journal_written(now, {});
    });
  }

 private:
  /// As the daemon's sweep.
  void report_missing_files() {
    for (const auto& [digest, count] : holds) {
      if (blobs.contains(digest)) continue;
      after({}, [lost = digest](TableCore& core, TimePoint now) { core.piece_lost(now, lost); });
    }
  }
  /// What ReplicaCopies does: verify, repair, or else download.
  CopyResult make_copy(const Digest& digest, const std::vector<NodeId>& sources) {
    if (has_good_copy(digest)) return CopyResult::stored;
    fail_read(digest);
    const std::vector<SimulatedNode*> others = network_.reachable(*this);
    bool is_stored = set_aside.contains(digest) && repair_chunks(digest, others);
    if (!is_stored && is_cache_full) return CopyResult::no_room;
    for (SimulatedNode* other : others) {
      if (is_stored || std::ranges::count(sources, other->id()) == 0) continue;
      is_stored = other->has_good_copy(digest);
      if (!is_stored) other->fail_read(digest);
    }
    if (!is_stored) return CopyResult::failed;
    blobs.insert(digest);
    set_aside.erase(digest);
    bad_chunks.erase(digest);
    return CopyResult::stored;
  }
  bool repair_chunks(const Digest& digest, const std::vector<SimulatedNode*>& others) {
    const auto own = bad_chunks.find(digest);
    if (own == bad_chunks.end()) return true;
    for (const SimulatedNode* other : others) {
      if (!other->blobs.contains(digest) && !other->set_aside.contains(digest)) continue;
      const auto theirs = other->bad_chunks.find(digest);
      own->second &= theirs == other->bad_chunks.end() ? 0 : theirs->second;
    }
    return own->second == 0;
  }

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
