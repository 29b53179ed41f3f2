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

inline constexpr std::string_view paused_refusal =
    "this node is paused; run `waggle resume` on it first";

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

  /// @param core, content, cache  must outlive the object
  /// @param warm_directories  cluster.warm_directories
  ContentJobs(const boost::asio::any_io_executor& executor, CoreLoop& core, ContentPath& content,
              CacheJobs& cache, std::vector<std::string> warm_directories);
  ~ContentJobs();
  ContentJobs(const ContentJobs&) = delete;
  ContentJobs& operator=(const ContentJobs&) = delete;

  /// Ignores `command.nodes`. @param authorization  for the Hub; empty: the node's own token
  /// @param origin  nullopt: this node's own operator
  [[nodiscard]] JobStart start(const ops::NodeCommand& command, std::string_view authorization,
                               const std::optional<CommandOrigin>& origin = std::nullopt);
  /// The warm and unpin jobs of images, models and objects, newest last.
  [[nodiscard]] std::vector<ops::WarmInfo> warm_infos() const;

 private:
  struct Entry {
    std::shared_ptr<JobProgress> progress;
    std::shared_ptr<CacheJob> job;  ///< null if the work took no coroutine
    bool is_listed = false;
  };

  [[nodiscard]] JobStart switch_pause(const ops::NodeCommand& command, const std::string& origin);
  [[nodiscard]] JobStart start_bench(const ops::NodeCommand& command, const NodeId& sender);
  [[nodiscard]] bool make_room();
  /// @return why this node refuses, or empty
  [[nodiscard]] std::string make_model_job(const ops::NodeCommand& command,
                                           std::string_view authorization, Entry& entry);
  [[nodiscard]] std::string make_object_job(const ops::NodeCommand& command, Entry& entry);

  CoreLoop& core_;
  ContentPath& content_;
  CacheJobs& cache_;
  std::vector<std::string> warm_directories_;
  JobDeps deps_;
  std::unique_ptr<PauseControl> pause_;
  std::deque<Entry> jobs_;
};

}  // namespace waggle::node
