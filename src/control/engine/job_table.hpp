// JobTable tracks each job's callers, admits downloads, and retains results for their callers.
// A core. Design: docs/internals/snapshots.md.
#pragma once

#include "control/engine/job_progress.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace waggle::node {

using JobId = std::uint64_t;

class JobTable {
 public:
  /// So many jobs of operators and pods may run, and as many of all users together. So many are
  /// remembered, with those that run.
  static constexpr std::size_t jobs_max = 64;
  static constexpr std::size_t user_jobs_max = 16;
  /// Further results are remembered until their callers come back, also for each of the two groups.
  static constexpr std::size_t results_max = 1024;
  /// A mount's caller asks at least this often. kubelet pauses for up to 122 s.
  static constexpr Duration caller_gap_max = std::chrono::minutes(5);

  /// What a job is about to download.
  struct Need {
    std::string version;        ///< equal for jobs that would store the same blobs
    std::uint64_t bytes = 0;    ///< that it will keep until its end
    bool is_temporary = false;  ///< no pin or mount keeps them afterwards
  };
  enum class Admission : std::uint8_t { fetch, wait, no_room };

  struct Job {
    ops::NodeCommand command;
    std::string caller;  ///< a hash of the credentials
    std::shared_ptr<JobProgress> progress;
    TimePoint asked_at{};
    std::size_t caller_count = 1;
    std::size_t join_count = 1;   ///< with the callers that have left
    std::set<int> caller_pids{};  ///< see watch_caller()
    bool is_collected = false;    ///< nobody waits for its result
    std::optional<Need> need{};
    std::uint64_t fetched_before = 0;        ///< when it was admitted
    std::string directory{};                 ///< see has_turn()
    std::map<JobId, std::string> awaited{};  ///< the jobs that it waits for, with their versions

    /// Only its caller can attach such a job's volume, so it is useless without one.
    [[nodiscard]] bool needs_caller() const { return command.verb == Verb::mount; }
    [[nodiscard]] bool is_open() const {
      return !progress->has_ended() || (needs_caller() && !is_collected);
    }
  };

  /// The same mount of the same caller, if it is running, or has ended unseen by a pod.
  [[nodiscard]] std::optional<JobId> join(TimePoint now, const ops::NodeCommand& command,
                                          const std::string& caller);
  /// nullopt at a limit.
  [[nodiscard]] std::optional<JobId> add(TimePoint now, ops::NodeCommand command,
                                         std::string caller);
  /// A caller has been told the progress.
  void polled(TimePoint now, JobId id);
  /// One caller has given up. Returns true if the job is then unwanted.
  [[nodiscard]] bool leave(JobId id);
  /// Nobody will come for the job's result.
  void discard(JobId id) { jobs_.at(id).is_collected = true; }
  /// One caller is this process, and wants the job only for as long as it exists.
  void watch_caller(JobId id, int pid);
  /// The open mounts whose callers have stopped asking, or are all watched and have ended.
  [[nodiscard]] std::vector<JobId> abandoned(TimePoint now,
                                             const std::function<bool(int pid)>& exists) const;

  /// After `wait`, the job shows the progress of another job of its version, if there is one. It
  /// asks again once may_retry() is true, with what is missing then.
  /// @param room_bytes  what the cache could keep beside all that is held
  [[nodiscard]] Admission admit(JobId id, Need need, std::uint64_t room_bytes);
  [[nodiscard]] bool may_retry(JobId id) const;

  /// The job is going to write this directory. False while an earlier one that does so is running.
  [[nodiscard]] bool has_turn(JobId id, const std::string& directory);
  /// The job is about to make `version` the one that `subject`, a pin or a directory, has. False if
  /// a later job has given it another, which a slower one must not undo.
  [[nodiscard]] bool may_set(JobId id, const std::string& subject, const std::string& version);

  /// Oldest first.
  [[nodiscard]] const std::map<JobId, Job>& all() const { return jobs_; }
  [[nodiscard]] std::size_t running_count() const;

 private:
  /// What the job was admitted for; null once it has ended.
  [[nodiscard]] const Need* need_of(JobId id) const;

  std::map<JobId, Job> jobs_;
  /// By subject, while an earlier job runs: who set it last, and to what.
  std::map<std::string, std::pair<JobId, std::string>> settings_;
  JobId last_id_ = 0;
};

}  // namespace waggle::node
