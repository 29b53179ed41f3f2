// Decides what is written to the journal and when: group commit, and compaction in small steps.
#pragma once

#include "base/bytes.hpp"
#include "base/time.hpp"
#include "table/context.hpp"
#include "table/format/journal.hpp"
#include "table/record_table.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace waggle::objects {

class JournalWriter {
 public:
  using Synced = std::function<void(bool is_durable)>;

  JournalWriter(Context& context, const RecordTable& table, const TableState& state)
      : context_(context), table_(table), state_(state), salt_(context.prng().next()) {}

  /// Continues a journal that was read.
  void resume(const JournalSummary& summary);
  /// Journals a record that is in the table. It reaches the disk within a fraction of a second.
  void append_lazily(const Record& record, bool is_held);
  /// Journals records at once. `done` must put them into the table if they are durable, because
  /// compaction keeps only what is there.
  void append_and_sync(const std::vector<Record>& records, Synced done);

  void written(JournalResult result);
  /// Starts the next write if one is due.
  void advance();
  [[nodiscard]] TimePoint deadline() const;

 private:
  [[nodiscard]] bool wants_rewrite() const;
  void continue_rewrite(JournalWrite& write);
  /// True if the journal should get the present TableState.
  [[nodiscard]] bool wants_state() const;

  /// Entries that are written together, and the commits that wait for them.
  struct Batch {
    Bytes bytes;
    std::vector<Synced> waiters;
  };
  struct Writing {
    std::vector<Synced> deletion_waiters;
    std::vector<Synced> entry_waiters;
    std::uint64_t deletion_bytes = 0;
    std::uint64_t entry_bytes = 0;
    bool ends_rewrite = false;
  };
  struct Rewrite {
    std::string next_name;
    bool is_at_end = false;
    std::uint64_t file_bytes = 0;
    bool is_complete = true;  ///< no record has been left out since it began
  };

  Context& context_;
  const RecordTable& table_;
  const TableState& state_;
  std::uint64_t salt_;
  std::uint64_t file_bytes_ = 0;
  Batch deletions_;
  Batch entries_;
  TimePoint flush_at_ = never;
  TimePoint check_at_{};
  /// History::change_count and TableState::is_partial as they were last written.
  std::optional<std::pair<std::uint64_t, bool>> written_state_;
  TimePoint state_after_{};
  std::optional<Writing> writing_;
  std::optional<Rewrite> rewrite_;
  TimePoint rewrite_after_{};
  bool is_complete_ = true;  ///< false: the file is damaged or lacks records of the table
};

}  // namespace waggle::objects
