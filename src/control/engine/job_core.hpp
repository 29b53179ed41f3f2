// The rules of one job, whatever its source is: room, holds, the order of files, retries, progress
// and the end. A core. Design: docs/internals/snapshots.md.
#pragma once

#include "base/digest.hpp"
#include "base/retries.hpp"
#include "control/engine/file_window.hpp"
#include "control/engine/job_table.hpp"
#include "control/engine/trouble.hpp"
#include "node/core/inventory.hpp"

#include <map>
#include <set>
#include <vector>

namespace waggle::node {

/// A job fetches in rounds: one for each name, and all once more after damage. A round is add() for
/// each file, admit(), start(), and attempts until is_idle(). Holds last through all rounds. After
/// each input, drain poll_file() and read poll_timeout().
class JobCore {
 public:
  static constexpr int attempts_max = 3;
  static constexpr BackoffPolicy brief_retries{.delay_min = std::chrono::seconds(1),
                                               .retries_max = attempts_max - 1};
  /// Then the user is told that the origin fails.
  static constexpr Duration silent_retries_max = std::chrono::seconds(5);

  /// What a round needs besides the files that have a digest.
  struct Need {
    std::string version;            ///< see JobTable::Need
    std::uint64_t other_bytes = 0;  ///< in the cache
    std::uint64_t tree_bytes = 0;   ///< on the disk, for a mount's copies and directories
    bool is_temporary = false;      ///< see JobTable::Need
  };

  /// @param inventory, table  must outlive the object
  /// @param keeps_blobs  false: they only pass through the cache, and need no room
  /// @param clock_offset  from the inventory's clock, which inputs use, to that of the table
  JobCore(Inventory& inventory, JobTable& table, JobId id, bool keeps_blobs,
          Duration clock_offset = {});

  /// Holds the file's blob, if that is known. Also allowed after start(). @return the file's index
  std::size_t add(std::uint64_t size, const std::optional<Digest>& blob = std::nullopt);
  /// Keeps a blob from eviction and `rm` until the end, if the job keeps its blobs. Call it before
  /// the download, so that later blobs do not evict earlier ones.
  void hold(const Digest& blob);
  /// The same, and otherwise for as long as the running file needs it.
  void hold_for(std::size_t file, const Digest& blob);
  /// Ends the round's holds on blobs that only pass through the cache, because another job needs
  /// their room.
  /// @return the room of the files that are being read, which are held until they end
  std::uint64_t give_way();
  /// The room that the round has yet to take in the cache.
  [[nodiscard]] std::uint64_t missing_bytes(const Need& need) const;
  /// Evicts nothing. After `wait`, ask again once JobTable::may_retry() is true.
  [[nodiscard]] JobTable::Admission admit(const Need& need);
  /// Lets files begin. @param others  for a FileWindow, if the round needs one
  void start(TimePoint now, std::size_t files_at_once, FileWindow::Positions others);

  /// The next file to attempt.
  [[nodiscard]] std::optional<std::size_t> poll_file(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;
  /// The origin's size differs from the listed one.
  void resize(std::size_t file, std::uint64_t size);
  /// Bytes of the running attempt. Those beyond the file's size are ignored.
  void count(TimePoint now, std::size_t file, std::uint64_t bytes, bool is_fetched);
  void end_attempt(TimePoint now, std::size_t file, const JobOutcome& outcome);
  /// The delay before a step that has failed is repeated; nullopt: it has failed for good.
  [[nodiscard]] std::optional<Duration> delay_after(TimePoint now, Retries& retries,
                                                    const Trouble& trouble);
  /// See Inventory::on_blob_changed().
  void blob_changed(const Digest& blob);
  /// @pre is_idle()
  void end_round();

  /// No file begins afterwards. The first problem is kept.
  void fail(const Trouble& trouble) { progress_->fail({}, trouble.problem, trouble.cause); }
  /// The rounds have ended with this trouble. Fails the job, unless all of them may run once more.
  [[nodiscard]] bool runs_again(const Trouble& trouble);
  /// From now on the job changes pins and mounts, and cannot be stopped.
  void begin_finishing() { is_finishing_ = true; }
  /// Fails and ends the job at once. False if it is finishing; it then does not run again.
  bool stop(TimePoint now, const std::string& problem);
  /// Releases all holds. Later calls, and later holds, do nothing.
  void end(TimePoint now);

  /// True if no attempt is running or due.
  [[nodiscard]] bool is_idle() const;
  [[nodiscard]] bool has_failed() const { return progress_->has_failed(); }
  [[nodiscard]] bool keeps_blobs() const { return keeps_blobs_; }
  [[nodiscard]] bool is_second_run() const { return is_second_run_; }
  /// True if a held blob was in the cache and has left it, as a damaged one does.
  [[nodiscard]] bool is_lost(const Digest& blob) const { return lost_.contains(blob); }
  /// 1 for the first. @pre the file is running
  [[nodiscard]] int attempt_of(std::size_t file) const { return open_.at(file).failure_count + 1; }
  [[nodiscard]] std::size_t running_count() const { return open_.size() - retries_.size(); }
  /// Null unless the files only pass through a cache that is too small for them.
  [[nodiscard]] FileWindow* window() { return window_ ? &*window_ : nullptr; }
  [[nodiscard]] JobProgress& progress() const { return *progress_; }

 private:
  struct HeldBlob {
    Inventory::Hold hold;
    bool is_here = false;
  };
  struct OpenFile {
    std::uint64_t counted_bytes = 0;
    int failure_count = 0;
    std::uint64_t furthest_bytes = 0;  ///< of any attempt
    Retries retries{brief_retries};
  };

  /// Ends the holds of hold_for() for the files in [first, end).
  void release_files(std::size_t first, std::size_t end);

  Inventory& inventory_;
  JobTable& table_;
  JobId id_;
  std::shared_ptr<JobProgress> progress_;
  bool keeps_blobs_;
  Duration clock_offset_;
  std::map<Digest, HeldBlob> held_;
  std::set<Digest> lost_;
  std::multimap<std::size_t, Inventory::Hold> passing_;  ///< by file
  bool is_second_run_ = false;
  bool is_finishing_ = false;
  bool is_unwanted_ = false;
  bool has_told_of_retries_ = false;

  // Of the round.
  std::vector<std::uint64_t> sizes_;
  std::map<Digest, std::uint64_t> named_;
  std::size_t files_at_once_ = 0;  ///< 0 before start()
  std::size_t next_file_ = 0;
  std::map<std::size_t, OpenFile> open_;
  std::set<std::pair<TimePoint, std::size_t>> retries_;
  std::uint64_t room_bytes_ = 0;  ///< at start()
  std::optional<FileWindow> window_;
};

}  // namespace waggle::node
