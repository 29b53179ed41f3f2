// While the table is rewritten, new entries go to both files. The reader keeps the winning record
// of each name, so neither their order nor duplicates matter.
#include "table/journal_writer.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::objects {
namespace {

constexpr Duration lazy_flush_delay = std::chrono::milliseconds(200);
constexpr Duration rewrite_retry_delay = std::chrono::seconds(5);
constexpr std::size_t rewrite_step_bytes = 256 * limits::KiB;
constexpr Duration journal_check_interval = std::chrono::seconds(1);
/// A state with more writers is written only so often.
constexpr std::size_t small_state_writers_max = 32;
constexpr Duration large_state_interval = std::chrono::seconds(10);
/// Beyond this, lazy entries are left to a rewrite.
constexpr std::size_t pending_bytes_max = 64 * limits::MiB;

}  // namespace

void JournalWriter::resume(const JournalSummary& summary) {
  salt_ = summary.salt;
  file_bytes_ = summary.valid_bytes;
  is_complete_ = summary.damaged_bytes == 0;
}

void JournalWriter::append_lazily(const Record& record, bool is_held) {
  if (deletions_.bytes.size() + entries_.bytes.size() > pending_bytes_max) {
    is_complete_ = false;
    if (rewrite_) rewrite_->is_complete = false;
    return;
  }
  append_journal_entry((record.object ? entries_ : deletions_).bytes, salt_, record, is_held);
  flush_at_ = std::min(flush_at_, context_.now() + lazy_flush_delay);
}

void JournalWriter::append_and_sync(const std::vector<Record>& records, Synced done) {
  const bool only_deletes =
      std::ranges::all_of(records, [](const Record& record) { return !record.object; });
  Batch& batch = only_deletes ? deletions_ : entries_;
  for (const Record& record : records)
    append_journal_entry(batch.bytes, salt_, record, record.has_holder(context_.self()));
  batch.waiters.push_back(std::move(done));
  flush_at_ = context_.now();
}

void JournalWriter::advance() {
  if (wants_state())
    flush_at_ = std::min(flush_at_, std::max(state_after_, context_.now() + lazy_flush_delay));
  if (deadline() > context_.now()) return;
  check_at_ = context_.now() + journal_check_interval;
  JournalWrite write;
  write.header = journal_header(salt_);
  if (!rewrite_ && wants_rewrite() && context_.now() >= rewrite_after_) {
    rewrite_ = Rewrite();
    write.begins_rewrite = true;
  }
  // The step that replaces the file takes no entries, so its failure leaves none in doubt.
  writing_ = Writing();
  if (rewrite_ && rewrite_->is_at_end) {
    write.ends_rewrite = writing_->ends_rewrite = true;
  } else {
    if (wants_state() && context_.now() >= state_after_) {
      append_journal_state(entries_.bytes, salt_, state_);
      written_state_ = {state_.history.change_count(), state_.is_partial};
      if (state_.history.writer_count() > small_state_writers_max)
        state_after_ = context_.now() + large_state_interval;
    }
    write.deletions = std::exchange(deletions_.bytes, {});
    write.entries = std::exchange(entries_.bytes, {});
    writing_ = {std::exchange(deletions_.waiters, {}), std::exchange(entries_.waiters, {}),
                write.deletions.size(), write.entries.size()};
    flush_at_ = never;
    if (rewrite_) continue_rewrite(write);
  }
  context_.host().write_journal(std::move(write));
}

void JournalWriter::continue_rewrite(JournalWrite& write) {
  write.rewritten = write.deletions;
  append(write.rewritten, write.entries);
  // At least as much as was added, so that the rewrite ends under any load.
  const std::size_t bytes_max = 2 * write.rewritten.size() + rewrite_step_bytes;
  auto next = table_.entries().lower_bound(rewrite_->next_name);
  for (; next != table_.entries().end() && write.rewritten.size() < bytes_max; ++next)
    append_journal_entry(write.rewritten, salt_, next->second->record, next->second->is_held);
  rewrite_->is_at_end = next == table_.entries().end();
  if (!rewrite_->is_at_end) {
    rewrite_->next_name = next->first;
  } else {
    // A file that lacks records must not claim to have received them.
    append_journal_state(write.rewritten, salt_,
                         rewrite_->is_complete ? state_ : TableState{state_.is_partial, 0, {}});
  }
  rewrite_->file_bytes += write.rewritten.size();
}

void JournalWriter::written(JournalResult result) {
  const Writing finished = std::move(writing_.value());
  writing_.reset();
  if (result.has_deletions) file_bytes_ += finished.deletion_bytes;
  if (result.has_entries) file_bytes_ += finished.entry_bytes;
  const bool is_appended = result.has_deletions && result.has_entries;
  if (!is_appended) is_complete_ = false;
  // After a failed append the new file may have entries that were refused.
  if (!is_appended || !result.is_rewritten) {
    rewrite_.reset();
    rewrite_after_ = context_.now() + rewrite_retry_delay;
  } else if (finished.ends_rewrite && rewrite_) {
    file_bytes_ = rewrite_->file_bytes;
    is_complete_ = rewrite_->is_complete;
    rewrite_.reset();
  }
  for (const Synced& waiter : finished.deletion_waiters) waiter(result.has_deletions);
  for (const Synced& waiter : finished.entry_waiters) waiter(result.has_entries);
}

bool JournalWriter::wants_state() const {
  const bool has_file = file_bytes_ > 0 || !entries_.bytes.empty() || !deletions_.bytes.empty();
  return has_file && is_complete_ &&
         written_state_ != std::pair(state_.history.change_count(), state_.is_partial);
}

bool JournalWriter::wants_rewrite() const {
  const std::uint64_t needed =
      table_.totals().encoded_bytes + journal_entry_overhead_bytes * table_.entries().size();
  return !is_complete_ || file_bytes_ > 2 * needed + context_.config().limits.journal_slack_bytes;
}

TimePoint JournalWriter::deadline() const {
  if (writing_) return never;
  if (rewrite_) return context_.now();
  return std::min(
      {flush_at_, file_bytes_ > 0 ? check_at_ : never, wants_rewrite() ? rewrite_after_ : never});
}

}  // namespace waggle::objects
