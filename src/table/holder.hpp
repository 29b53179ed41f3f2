// A holder's side of a write: copies and holds the pieces (phase 1), then journals the records
// (phase 2). Requests may be repeated.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "table/context.hpp"
#include "table/record_store.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace waggle::objects {

class Holder {
 public:
  Holder(Context& context, RecordStore& store) : context_(context), store_(store) {}

  /// Takes prepare, poll, commit and abort.
  void handle(const NodeId& from, Message message);
  void copy_finished(CopyId id, CopyResult result);
  /// Drops prepared writes whose coordinator is silent.
  void advance();
  [[nodiscard]] bool is_committing() const { return !committing_.empty(); }
  [[nodiscard]] TimePoint deadline() const { return stages_.empty() ? never : next_expiry_; }

 private:
  using WriteKey = std::pair<NodeId, std::uint64_t>;  ///< the coordinator, and its id of the write
  /// A write in phase 1. It holds all its pieces.
  struct Stage {
    std::vector<Piece> pieces;
    std::vector<NodeId> sources;       ///< nodes that have them, besides their holders
    std::vector<std::uint64_t> names;  ///< hashes of the names that are written
    bool trusts_replicas = false;      ///< a piece that is a replica here is not verified again
    bool is_repair = false;
    std::size_t next_piece = 0;
    std::set<CopyId> copies;
    TimePoint heard;
    bool is_queued = false;
    [[nodiscard]] bool is_ready() const { return next_piece == pieces.size() && copies.empty(); }
  };

  void prepare(const WriteKey& key, Message message);
  void poll(const WriteKey& key);
  void commit(const WriteKey& key, std::uint32_t round, std::vector<Record> records);
  void start_copies(const WriteKey& key, Stage& stage);
  void resume_queued();
  void drop(const WriteKey& key);
  /// Tells the stage's state, and the clocks of the versions that the write must replace.
  void report(const WriteKey& key, const Stage& stage);
  void reply(const WriteKey& key, std::uint32_t round, Answer answer);

  Context& context_;
  RecordStore& store_;
  std::map<WriteKey, Stage> stages_;
  std::map<CopyId, WriteKey> copies_;
  std::deque<WriteKey> queued_;  ///< stages that wait for a free copy slot
  std::set<std::pair<WriteKey, std::uint32_t>> committing_;
  TimePoint next_expiry_{};
};

}  // namespace waggle::objects
