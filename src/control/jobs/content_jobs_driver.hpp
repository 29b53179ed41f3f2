// Runs operators' commands on this node: starts the job for the verb and for the kind of content
// that the command names.
#pragma once

#include "base/ids.hpp"
#include "control/jobs/job_driver.hpp"
#include "ops/commands.hpp"
#include "ops/http_api.hpp"

#include <deque>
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
struct WarmOptions;

/// The other node that sent a command.
struct CommandOrigin {
  NodeId id;
  std::string shown;  ///< for the log
};

struct JobStart {
  std::shared_ptr<const JobProgress> progress;  ///< null if this node refuses
  std::string refusal{};
};

/// All jobs run at once. At most jobs_max are remembered; the oldest finished one is dropped first.
/// All calls on the executor's thread.
class ContentJobs {
 public:
  static constexpr std::size_t jobs_max = 64;

  /// @param core, content, cache, config  must outlive the object
  ContentJobs(const boost::asio::any_io_executor& executor, CoreLoop& core, ContentPath& content,
              CacheJobs& cache, const Config& config);
  ~ContentJobs();
  ContentJobs(const ContentJobs&) = delete;
  ContentJobs& operator=(const ContentJobs&) = delete;

  /// Ignores `command.nodes`. @param authorization  the caller's; empty: the node's own credentials
  /// @param origin  nullopt: this node's own operator
  [[nodiscard]] JobStart start(const ops::NodeCommand& command, std::string_view authorization,
                               const std::optional<CommandOrigin>& origin = std::nullopt);
  /// Continues a pause from before the restart.
  void restore_pause();
  /// The warm and unpin jobs of images, models and objects, newest last.
  [[nodiscard]] std::vector<ops::WarmInfo> warm_infos() const;

 private:
  struct Entry {
    std::shared_ptr<JobProgress> progress;
    std::shared_ptr<CacheJob> job;  ///< null if the work took no coroutine
    bool is_listed = false;
    ops::NodeCommand command{};
    std::string caller{};  ///< a hash of the authorization
  };

  [[nodiscard]] JobStart switch_pause(const ops::NodeCommand& command, const std::string& origin);
  [[nodiscard]] JobStart start_bench(const ops::NodeCommand& command, const NodeId& sender);
  [[nodiscard]] bool make_room();
  [[nodiscard]] JobStart start_on_blob(const ops::NodeCommand& command, const Digest& digest);
  [[nodiscard]] JobStart start_unmount(const ops::NodeCommand& command);
  /// Sets entry.job, unless the work is done at once. @return why this node refuses, or empty
  [[nodiscard]] std::string make_job(Entry& entry, const std::string& authorization,
                                     bool is_first_run);
  /// @param refusal  set if the result is nullopt
  [[nodiscard]] std::optional<WarmOptions> warm_options(const ops::NodeCommand& command,
                                                        const std::string& authorization,
                                                        std::string& refusal) const;
  void start_again(const std::shared_ptr<JobProgress>& progress, const std::string& authorization);

  CoreLoop& core_;
  ContentPath& content_;
  CacheJobs& cache_;
  const Config& config_;
  JobDeps deps_;
  std::unique_ptr<PauseControl> pause_;
  std::deque<Entry> jobs_;
};

}  // namespace waggle::node
