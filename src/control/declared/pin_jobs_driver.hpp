// Runs the job of a declared pin, with the credentials that it may use.
#pragma once

#include "control/declared/pin_record.hpp"
#include "control/engine/warm_options.hpp"
#include "control/reports/pin_report.hpp"
#include "control/snapshots/snapshot.hpp"
#include "k8s/api_driver.hpp"
#include "k8s/pod_identity.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

namespace waggle::node {

class CacheJobs;
class ClusterReports;
class ContentJobs;
class ContentPath;
class CoreLoop;
struct Config;

/// What is referred to must live as long as the event loop runs.
struct PinDeps {
  boost::asio::any_io_executor executor;
  const Config& config;
  CoreLoop& core;
  ContentPath& content;
  CacheJobs& cache;
  ContentJobs& jobs;
  ClusterReports& reports;
};

/// All calls on the executor's thread. The object must outlive its jobs.
class PinJobs {
 public:
  /// A slow origin must not keep the reporter from the other Pins.
  static constexpr Duration resolution_time_max = std::chrono::minutes(1);

  struct Outcome {
    std::optional<PinProblem> problem{};
    SnapshotPtr snapshot{};    ///< unless there is a problem
    bool is_confirmed = true;  ///< by the origin
  };

  /// @param api  null outside of a pod; must outlive the object
  PinJobs(PinDeps deps, k8s::ApiDriver* api, k8s::PodIdentity pod)
      : deps_(std::move(deps)), api_(api), pod_(std::move(pod)) {}

  /// `done` runs once, later.
  void start(PinKey key, PinContent content, PinOrder order, std::function<void(Outcome)> done);
  /// @param owner  of an order that has not ended
  void cancel(const std::string& owner);

 private:
  struct Running {
    JobId id = 0;  ///< 0 while it waits for the API
    bool is_canceled = false;
  };
  struct Access {
    std::string source;
    std::string authorization{};
    std::vector<std::string> secrets{};  ///< texts that no message may have
  };
  using Failure = boost::asio::awaitable<std::optional<PinProblem>>;

  boost::asio::awaitable<void> run(PinKey key, PinContent content, PinOrder order,
                                   std::function<void(Outcome)> done);
  boost::asio::awaitable<Result<k8s::ApiAnswer>> get(std::string path);
  Failure read_source(PinKey key, std::string hash, Access* access);
  Failure read_secret(PinKey key, std::string name, Access* access);
  Failure run_job(ops::NodeCommand command, std::string authorization, PinOrder order,
                  Outcome* outcome);

  PinDeps deps_;
  k8s::ApiDriver* api_;
  k8s::PodIdentity pod_;
  std::map<std::string, Running> running_;  ///< by owner
};

}  // namespace waggle::node
