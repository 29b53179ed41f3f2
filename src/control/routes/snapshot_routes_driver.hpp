// The ops API's routes for content by name, for mounts and jobs, and for the figures of the whole
// cluster.
#pragma once

#include "control/admin/publication_handover_driver.hpp"
#include "control/reports/cluster_reports_driver.hpp"
#include "ops/http_api.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

namespace waggle::node {

class AdminServer;
class AdminService;
class CacheJobs;
class ContentJobs;
struct Config;

/// All calls on the executor's thread.
class SnapshotRoutes {
 public:
  /// All must outlive the object.
  struct Deps {
    const Config& config;
    CoreLoop& core;
    RandomSource& random;
    CacheJobs& cache;
    ContentJobs& jobs;
    ClusterCommands& commands;
    AdminService& service;
  };

  /// Adds the routes to `server`, which must not serve requests after the destructor.
  SnapshotRoutes(const boost::asio::any_io_executor& executor, const Deps& deps,
                 AdminServer& server);

  [[nodiscard]] ClusterReports& reports() { return reports_; }

 private:
  using Answer = boost::asio::awaitable<ops::ApiResponse>;

  [[nodiscard]] NodeReport own_report(ClusterReports::Detail detail) const;
  Answer show_reports(const ops::ApiRequest* request);
  Answer list_mounts(const ops::ApiRequest* request);
  Answer change_mount(const ops::ApiRequest* request);
  Answer list_jobs(const ops::ApiRequest* request);
  Answer cancel_job(const ops::ApiRequest* request);

  Deps deps_;
  ClusterReports reports_;
  PublicationHandover handover_{{deps_.core, deps_.cache, deps_.jobs, deps_.commands, reports_}};
};

}  // namespace waggle::node
