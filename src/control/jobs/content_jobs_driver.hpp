// Runs operators' commands on this node: starts the job for the verb and for the kind of content
// that the command names.
#pragma once

#include "base/ids.hpp"
#include "control/engine/fetch_job_driver.hpp"
#include "control/engine/job_driver.hpp"
#include "control/jobs/name_follower_driver.hpp"
#include "mirror/huggingface/hub_client_driver.hpp"
#include "ops/commands.hpp"
#include "ops/http_api.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

class CacheJobs;
class ContentPath;
class CoreLoop;
class PauseControl;
struct Config;
struct Upload;

/// The other node that sent a command.
struct CommandOrigin {
  NodeId id;
  std::string shown;  ///< for the log
};

struct JobStart {
  std::shared_ptr<const JobProgress> progress;  ///< null if this node refuses
  std::string refusal{};
  bool is_busy = false;  ///< see ops::CommandStart
  JobId id = 0;          ///< 0 if the work is too brief to be a job
};

/// All calls on the executor's thread.
class ContentJobs {
 public:
  /// @param core, content, cache, config  must outlive the object
  ContentJobs(const boost::asio::any_io_executor& executor, CoreLoop& core, ContentPath& content,
              CacheJobs& cache, const Config& config);
  ~ContentJobs();
  ContentJobs(const ContentJobs&) = delete;
  ContentJobs& operator=(const ContentJobs&) = delete;

  /// Selects no nodes. @param authorization  the caller's; empty: the node's own credentials
  /// @param origin  nullopt: this node's own operator
  [[nodiscard]] JobStart start(const ops::NodeCommand& command, std::string_view authorization,
                               const std::optional<CommandOrigin>& origin = std::nullopt);
  /// Unless these two are refused, their job ends with a call of `done`, as in FetchRequest.
  [[nodiscard]] JobStart publish(const ops::NodeCommand& command, Upload upload,
                                 std::function<void(SnapshotPtr)> done);
  [[nodiscard]] JobStart get(const ops::NodeCommand& command, std::shared_ptr<JobTarget> target,
                             std::function<void(SnapshotPtr)> done);
  /// The job of a declared pin. Unless it is refused, it ends with a call of `done`.
  [[nodiscard]] JobStart order(const ops::NodeCommand& command, std::string authorization,
                               PinOrder order, std::function<void(SnapshotPtr)> done);
  /// True if this is a version of a publication which the caller may read.
  [[nodiscard]] bool may_read(const ops::LocalCaller& caller, const std::string& name,
                              const std::string& version) const;
  [[nodiscard]] PublicationNames publications() const { return PublicationNames(deps_); }
  [[nodiscard]] NameDoubts& doubts() const { return deps_.doubts; }
  [[nodiscard]] NameFollower& name_follower() { return follower_; }
  /// What the user's mounts and pins take on this node.
  [[nodiscard]] std::uint64_t bytes_of_user(std::uint32_t uid) const;
  /// Continues a pause from before the restart.
  void restore_pause();
  /// The warm and unpin jobs of images, models and objects, newest last.
  [[nodiscard]] std::vector<ops::WarmInfo> warm_infos() const;
  [[nodiscard]] const JobTable& table() const { return table_; }
  void polled(JobId id);
  void watch_caller(JobId id, int pid) { table_.watch_caller(id, pid); }
  /// Stops the job, and removes the volume that it has made for a caller who has not come for it.
  /// @return why not, or empty
  [[nodiscard]] boost::asio::awaitable<std::string> cancel(JobId id, std::string cause);
  /// The same in the background, for a job whose caller is gone.
  void cancel_unwanted(JobId id);
  /// See JobTable::leave.
  [[nodiscard]] bool leave(JobId id) { return table_.all().contains(id) && table_.leave(id); }
  /// Cancels the jobs that would give a caller a volume for this directory.
  void cancel_mounts_at(const std::string& directory);
  /// Cancels the jobs whose callers are gone, and follows the name records.
  void upkeep();

 private:
  /// Who has given a command.
  struct Caller {
    std::string authorization;
    bool is_remote = false;
  };

  /// Why this node takes no further pin of a publication, or empty.
  [[nodiscard]] std::string drain_refusal(const ops::NodeCommand& command) const;
  void cancel_abandoned();
  void recheck_jobs();
  /// Why a user may not remove or unpin the publication, or empty.
  [[nodiscard]] std::string owner_problem(const ops::NodeCommand& command) const;
  [[nodiscard]] JobStart switch_pause(const ops::NodeCommand& command, const std::string& origin);
  [[nodiscard]] JobStart start_bench(const ops::NodeCommand& command, const NodeId& sender);
  [[nodiscard]] JobStart start_on_blob(const ops::NodeCommand& command, const Digest& digest);
  [[nodiscard]] JobStart start_unmount(const ops::NodeCommand& command);
  /// Enters the command into the table, and starts the job that `make` returns, unless that is
  /// null.
  [[nodiscard]] JobStart add_job(
      const ops::NodeCommand& command, std::string caller,
      const std::function<std::shared_ptr<CacheJob>(JobId, std::shared_ptr<JobProgress>)>& make);
  [[nodiscard]] JobStart start_fetch(const ops::NodeCommand& command, const Caller& caller,
                                     FetchRequest request);
  /// See Refetch.
  void start_repair(const Snapshot& snapshot, std::vector<std::string> paths);
  [[nodiscard]] JobStart start_removal(const ops::NodeCommand& command, const Caller& caller);
  [[nodiscard]] JobStart start_unpinning(const ops::NodeCommand& command, bool is_only_here);
  [[nodiscard]] JobSources make_sources(const JobContext& job, const ops::NodeCommand& command,
                                        const Caller& caller);
  [[nodiscard]] mirror::HubCaller hub_caller(const ops::NodeCommand& command,
                                             const Caller& caller) const;
  /// Why the caller's access key does not cover the objects, or empty.
  [[nodiscard]] std::string grant_problem(const ops::NodeCommand& command,
                                          const Caller& caller) const;
  /// @param refusal  set if the result is nullopt
  [[nodiscard]] std::optional<WarmOptions> warm_options(const ops::NodeCommand& command,
                                                        const Caller& caller,
                                                        std::string& refusal) const;

  CoreLoop& core_;
  ContentPath& content_;
  CacheJobs& cache_;
  const Config& config_;
  JobTable table_;
  JobDeps deps_;
  NameFollower follower_;
  std::unique_ptr<PauseControl> pause_;
  std::map<JobId, std::weak_ptr<CacheJob>> workers_;  ///< a stopped one may outlive its entry
};

}  // namespace waggle::node
