// Answers the operator's API: collects status from the daemon's parts and passes commands on to
// them. AdminServer provides the HTTP side.
#pragma once

#include "base/digest.hpp"
#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "control/admin/doctor_driver.hpp"
#include "control/admin/reload_driver.hpp"
#include "node/objects/buckets/drain_control_driver.hpp"
#include "ops/http_api.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::ops {
class Metrics;
}

namespace waggle::node {

class CacheJobs;
class ClusterCommands;
class ContentJobs;
class ContentPath;
class CoreLoop;
class DataStore;

/// All calls on the daemon's thread.
class AdminService final : public ops::ApiSource {
 public:
  /// All must outlive the object.
  struct Deps {
    const ConfigResult& config;
    CoreLoop& core;
    DataStore& store;
    ContentPath& content;
    PeerNetwork& network;
    CacheJobs& jobs;
    ContentJobs& content_jobs;
    ClusterCommands& commands;
    ops::Metrics& metrics;
  };

  /// @param drain  starts the node's shutdown
  AdminService(const boost::asio::any_io_executor& executor, const Deps& deps, const NodeId& self,
               ConfigLoader loader, std::function<void()> drain);

  /// Runs the doctor's checks, which take a few seconds at most. doctor() returns the result.
  /// @param ops_endpoints  where the operator's API listens
  boost::asio::awaitable<void> run_doctor(boost::asio::any_io_executor executor,
                                          std::vector<Endpoint> ops_endpoints);
  /// Asks the holders about their replicas, for about 2 s at most. objects() returns the result.
  boost::asio::awaitable<void> refresh_objects(boost::asio::any_io_executor executor);
  /// See CacheJobs::wait_until_removable().
  boost::asio::awaitable<void> wait_until_removable();
  /// Waits for the end of the command that the path names, but only until the next progress report
  /// is due. @param pid  of the client, if it is known
  boost::asio::awaitable<bool> wait_for_command(const ops::ApiRequest& request,
                                                std::optional<int> pid);

  /// See DrainControl::cancel().
  boost::asio::awaitable<std::string> cancel_drain();
  void begin_drain_with(DrainControl::Prelude prelude) { drain_.begin_with(std::move(prelude)); }

  /// For callers who may not see protected content.
  [[nodiscard]] ops::Redaction redaction();

  // ops::ApiSource
  [[nodiscard]] bool live() const override;
  [[nodiscard]] bool ready() const override;
  [[nodiscard]] ops::StatusInfo status() override;
  [[nodiscard]] std::vector<ops::MemberInfo> members() override;
  [[nodiscard]] std::vector<ops::BlobInfo> blobs() override;
  [[nodiscard]] std::optional<ops::BlobInfo> blob(std::string_view digest) override;
  [[nodiscard]] std::vector<ops::SwarmInfo> swarms() override;
  [[nodiscard]] std::vector<ops::DownloadInfo> reads() override;
  [[nodiscard]] ops::ContentInfo content(const ops::Redaction& redact) override;
  [[nodiscard]] ops::HistoryInfo history() override;
  [[nodiscard]] std::vector<ops::Event> recent() override;
  [[nodiscard]] ops::ObjectsInfo objects() override;
  [[nodiscard]] std::string metrics() override;
  [[nodiscard]] ops::DoctorReport doctor() override { return doctor_report_; }
  ops::DrainInfo drain(bool stays) override { return drain_.start(stays); }
  [[nodiscard]] ops::DrainInfo drain_progress() override { return drain_.progress(); }
  [[nodiscard]] ops::ReloadResult reload(bool force) override { return reloader_.reload(force); }
  [[nodiscard]] ops::CacheChange remove_blob(std::string_view digest) override;
  [[nodiscard]] ops::CacheChange collect_garbage() override;
  [[nodiscard]] std::string start_verify(std::string_view digest) override;
  [[nodiscard]] ops::VerifyInfo verify() override;
  [[nodiscard]] std::string start_warm(std::string_view image, bool pin) override;
  [[nodiscard]] std::string unpin(std::string_view image) override;
  [[nodiscard]] std::vector<ops::WarmInfo> warm() override;
  [[nodiscard]] ops::CommandStart start_command(const ops::NodeCommand& command,
                                                std::string_view authorization) override;
  [[nodiscard]] std::optional<ops::CommandInfo> command(std::uint64_t id) override;

 private:
  [[nodiscard]] ops::BlobInfo describe_blob(const Digest& digest);
  /// Gives each blob its name, if one is known. @param infos  of `digests`, in their order
  void add_names(const std::set<Digest>& digests, std::vector<ops::BlobInfo>& infos);

  const ConfigResult& config_;
  CoreLoop& core_;
  DataStore& store_;
  ContentPath& content_;
  PeerNetwork& network_;
  CacheJobs& jobs_;
  ContentJobs& content_jobs_;
  ClusterCommands& commands_;
  ops::Metrics& metrics_;
  NodeId self_;
  Reloader reloader_;
  Doctor doctor_;
  DrainControl drain_;
  ops::DoctorReport doctor_report_;
};

}  // namespace waggle::node
