// Runs operators' commands on this node: starts the job for the verb and for the kind of content
// that the command names.
#pragma once

#include "base/ids.hpp"
#include "control/jobs/job_driver.hpp"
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
struct PublicationDeps;
struct Upload;
struct WarmOptions;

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
  /// Unless it is refused, the job ends with a call of Upload::done.
  [[nodiscard]] JobStart publish(const ops::NodeCommand& command, Upload upload);
  /// True if this is a version of a publication which the caller may read.
  [[nodiscard]] bool may_read(const ops::LocalCaller& caller, const std::string& name,
                              const std::string& version) const;
  /// Continues a pause from before the restart.
  void restore_pause();
  /// The warm and unpin jobs of images, models and objects, newest last.
  [[nodiscard]] std::vector<ops::WarmInfo> warm_infos() const;
  [[nodiscard]] const JobTable& table() const { return table_; }
  void polled(JobId id);
  /// Stops the job, and removes the volume that it has made for a caller who has not come for it.
  /// @return why not, or empty
  [[nodiscard]] boost::asio::awaitable<std::string> cancel(JobId id, std::string cause);
  /// See JobTable::leave.
  [[nodiscard]] bool leave(JobId id) { return table_.all().contains(id) && table_.leave(id); }
  /// Cancels the jobs that would give a caller a volume for this directory.
  void cancel_mounts_at(const std::string& directory);
  /// Cancels the jobs whose callers are gone.
  void upkeep();

 private:
  /// Who has given a command.
  struct Caller {
    std::string authorization;
    bool is_remote = false;
  };

  [[nodiscard]] PublicationDeps publication_deps() const;
  /// Why a user may not remove or unpin the publication, or empty.
  [[nodiscard]] std::string owner_problem(const ops::NodeCommand& command) const;
  void cancel_unwanted(JobId id);
  [[nodiscard]] JobStart switch_pause(const ops::NodeCommand& command, const std::string& origin);
  [[nodiscard]] JobStart start_bench(const ops::NodeCommand& command, const NodeId& sender);
  [[nodiscard]] JobStart start_on_blob(const ops::NodeCommand& command, const Digest& digest);
  [[nodiscard]] JobStart start_unmount(const ops::NodeCommand& command);
  /// @return why this node refuses, or empty
  [[nodiscard]] std::string run(JobId id, const Caller& caller, bool is_first_run);
  /// Null if the work is done at once, or if `refusal` is set.
  [[nodiscard]] std::shared_ptr<CacheJob> make_job(const JobTable::Job& entry, WarmOptions options,
                                                   const std::string& authorization,
                                                   std::string& refusal);
  /// @param refusal  set if the result is nullopt
  [[nodiscard]] std::optional<WarmOptions> warm_options(const ops::NodeCommand& command,
                                                        const Caller& caller,
                                                        std::string& refusal) const;
  void start_again(JobId id, const Caller& caller);

  CoreLoop& core_;
  ContentPath& content_;
  CacheJobs& cache_;
  const Config& config_;
  JobTable table_;
  JobDeps deps_;
  std::unique_ptr<PauseControl> pause_;
  std::map<JobId, std::weak_ptr<CacheJob>> workers_;  ///< a stopped one may outlive its entry
};

}  // namespace waggle::node
