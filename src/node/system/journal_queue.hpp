// Decides what is written to the file of a journal, and when the file is rewritten. Sans-IO. The
// design is in docs/internals/cache.md.
#pragma once

#include "base/bytes.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace waggle::node {

/// Appends the next part of a journal's current records; false after the last. The owner may change
/// between two calls. Those changes follow the last part in the file, so replaying a record must be
/// idempotent.
using JournalSnapshot = std::function<bool(Bytes&)>;

/// A snapshot of a map or set that outlives it. `encode(entry, out)` may erase its entry.
template <typename Ordered, typename Encode>
[[nodiscard]] JournalSnapshot snapshot_of(const Ordered& entries, Encode encode) {
  constexpr std::size_t entries_per_part = 4096;
  return
      [&entries, encode, next = std::optional<typename Ordered::key_type>()](Bytes& out) mutable {
        auto entry = next ? entries.lower_bound(*next) : entries.begin();
        for (std::size_t i = 0; i < entries_per_part && entry != entries.end(); ++i)
          encode(*entry++, out);
        if (entry == entries.end()) return false;
        if constexpr (requires { typename Ordered::mapped_type; }) {
          next = entry->first;
        } else {
          next = *entry;
        }
        return true;
      };
}

struct JournalStep {
  struct Part {
    std::uint64_t offset = 0;  ///< the size that the file must have; 0: it may be created
    Bytes bytes;
  };
  std::optional<Part> appended;
  bool must_sync = false;
  std::optional<Part> rewritten;  ///< of the new file
  bool ends_rewrite = false;      ///< the new file then replaces the journal
};

/// The owner has all records in memory, so after any failure the file is written again. One step
/// runs at a time.
class JournalQueue {
 public:
  /// More is not kept for a disk that hangs; the file is rewritten instead.
  static constexpr std::size_t waiting_bytes_max = 16 * limits::MiB;
  /// A file is rewritten when it has doubled, but not below this size.
  static constexpr std::uint64_t rewrite_bytes_min = 256 * limits::KiB;
  static constexpr Duration retry_first = std::chrono::seconds(1);
  static constexpr Duration retry_max = std::chrono::seconds(8);

  JournalQueue(std::string header, std::function<JournalSnapshot()> take_snapshot);

  /// A file exists. If it is not whole, it is rewritten at the first change.
  void loaded(std::uint64_t size, bool is_whole);
  void append(ByteView records, bool must_sync);
  void rewrite() { wants_rewrite_ = true; }
  /// The next step looks whether another program has deleted or cut the file.
  void check() { wants_check_ = size_ > 0; }

  /// Calls the snapshot, so the owner must not be in the middle of a change.
  [[nodiscard]] std::optional<JournalStep> poll_step(TimePoint now);
  /// Each flag is true if the step had no such part.
  void step_ended(TimePoint now, bool is_appended, bool is_rewritten);
  /// When a failed rewrite is tried again.
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;

  /// True if records wait for their step. After a failure they wait for a rewrite instead.
  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }
  /// False while the file lacks records.
  [[nodiscard]] bool is_intact() const { return is_intact_; }

 private:
  struct Rewrite {
    JournalSnapshot snapshot;
    std::uint64_t size = 0;
    Bytes changes{};  ///< since it began, or since its last part
  };
  void lose_records();
  void add_part(Rewrite& rewrite, JournalStep& step) const;

  std::string header_;
  std::function<JournalSnapshot()> take_snapshot_;
  std::uint64_t size_ = 0;
  std::uint64_t rewrite_at_ = rewrite_bytes_min;
  Bytes waiting_;
  std::optional<Rewrite> rewrite_;
  TimePoint retry_at_ = TimePoint::min();
  Duration retry_delay_ = retry_first;
  bool is_intact_ = true;
  bool must_sync_ = false;
  bool wants_rewrite_ = false;
  bool wants_check_ = false;
  bool is_stepping_ = false;
  bool is_replacing_ = false;  ///< the running step ends a rewrite
};

}  // namespace waggle::node
