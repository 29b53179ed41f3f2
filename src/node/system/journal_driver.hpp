// The file of a journal whose owner has all records in memory: runs a JournalQueue on the
// StateWriter.
#pragma once

#include "node/system/journal_queue.hpp"
#include "node/system/state_writer_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace waggle::node {

/// Records are not synced unless that is asked for. The first of a run of failures is logged. All
/// calls on the writer's executor; only load() waits for the disk.
class Journal {
 public:
  struct Format {
    std::string header;
    std::size_t file_bytes_max = 0;
    std::string loss;  ///< what a restart costs while the file is incomplete, for the log
    unsigned mode = 0600;
    /// A file that lacks records would be wrong, so it is emptied when an append fails.
    bool is_all_or_nothing = false;
  };

  /// @param writer  must outlive the object
  Journal(StateWriter& writer, std::string path, Format format,
          std::function<JournalSnapshot()> take_snapshot);
  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;

  /// Reads the file, if there is one, before any change. Error: bad_message if it is damaged.
  /// @param replay  gets all of the file, and returns false if that is not whole
  Result<void> load(const std::function<bool(ByteView)>& replay);
  void append(ByteView records, bool must_sync = false);
  void rewrite();
  /// See JournalQueue::check().
  void check();
  /// Returns when the records so far are written or have failed, or a write has taken `time_max`.
  boost::asio::awaitable<void> await_written(Duration time_max);

  /// True from a failed write until the file is whole again.
  [[nodiscard]] bool is_failing() const { return is_failing_; }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  void schedule();
  void start_step();
  void report(const Result<void>& written);

  StateWriter& writer_;
  std::string path_;
  Format format_;
  JournalQueue queue_;
  boost::asio::steady_timer retry_timer_;
  std::optional<TimePoint> step_began_;
  using Waiters = std::vector<std::function<void(Result<void>)>>;
  Waiters this_step_waiters_;
  Waiters next_step_waiters_;
  bool is_scheduled_ = false;
  bool is_failing_ = false;
  std::shared_ptr<Journal*> self_ = std::make_shared<Journal*>(this);  ///< callbacks hold it weakly
};

}  // namespace waggle::node
