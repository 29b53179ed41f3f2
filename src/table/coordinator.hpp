// The coordinator's side of a write or repair: has enough nodes copy the pieces (phase 1) and then
// journal the records (phase 2), and replaces nodes that refuse or go silent.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "content/object_table.hpp"
#include "table/context.hpp"
#include "table/record_table.hpp"
#include "table/roster.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace waggle::objects {

class Coordinator {
 public:
  struct Outcome {
    std::optional<content::ObjectWriteFailure> failure;
    std::vector<Record> records;  ///< with their version and holders
    bool is_superseded = false;   ///< a holder has a later record
  };
  struct Plan {
    /// One record with pieces, or a batch without any. Those without a version get one when phase 2
    /// begins.
    std::vector<Record> records;
    std::vector<NodeId> holders;     ///< nodes that are asked in any case
    std::vector<NodeId> candidates;  ///< further nodes, best first
    std::size_t wanted = 0;          ///< copies
    std::size_t needed = 0;          ///< with fewer copies the plan fails; at least 1
    std::vector<NodeId> sources;     ///< other nodes that have the pieces but do not hold them
    bool trusts_replicas = false;    ///< holders need not verify the pieces that they hold already
    bool only_copies = false;        ///< the plan ends after phase 1
    bool is_repair = false;          ///< no client waits for the copies
    std::function<void(Outcome)> done;
  };

  Coordinator(Context& context, Roster& roster, const RecordTable& table)
      : context_(context), roster_(roster), table_(table) {}

  /// `done` may run inside the call.
  void start(Plan plan);
  void handle_answer(const NodeId& from, const Message& message);
  /// Repeats requests, and replaces silent nodes.
  void advance();
  [[nodiscard]] TimePoint deadline() const { return writes_.empty() ? never : next_check_; }

 private:
  enum class Step : std::uint8_t { asked, copying, prepared, committing, committed };
  struct Slot {
    NodeId node;
    Step step = Step::asked;
    TimePoint asked_at{};
    std::uint32_t unanswered = 0;  ///< requests in a row
  };
  struct Write {
    std::uint64_t id = 0;
    Plan plan;
    std::vector<Slot> slots;
    /// For each record of a new write, the latest clock that a holder has for its name.
    std::vector<std::uint64_t> replaced_clocks;
    std::optional<Version> stamp;
    std::uint32_t rounds = 0;  ///< how often phase 2 has begun
    bool is_committing = false;
    TimePoint commit_began{};
    bool is_superseded = false;
    std::size_t full_count = 0;    ///< nodes that had no room
    std::size_t failed_count = 0;  ///< nodes that could not copy
    std::size_t silent_count = 0;
  };

  /// Fills empty slots, and begins the next phase or ends the write. `write` may be gone after it.
  void proceed(Write& write);
  void fill_slots(Write& write);
  void begin_commit(Write& write);
  void assign_versions(Write& write);
  void return_to_prepare(Write& write);
  void check_slots(Write& write);
  void remove_slot(Write& write, NodeId node);
  void ask(const Write& write, Slot& slot);
  void finish(Write& write, std::optional<content::ObjectWriteFailure> failure);
  [[nodiscard]] content::ObjectWriteFailure failure_of(const Write& write) const;

  Context& context_;
  Roster& roster_;
  const RecordTable& table_;
  std::map<std::uint64_t, Write> writes_;
  TimePoint next_check_{};
};

}  // namespace waggle::objects
