// Connects a PinReporter to the API, the name records and the members' reports.
#pragma once

#include "control/declared/pin_jobs_driver.hpp"
#include "control/declared/pin_reporter.hpp"
#include "k8s/collection_driver.hpp"

namespace waggle::node {

/// One term as the reporter, which ends with the object. All calls on the executor's thread.
class PinReporterDriver : public std::enable_shared_from_this<PinReporterDriver> {
 public:
  /// @param jobs  must outlive the object
  PinReporterDriver(const PinDeps& deps, const k8s::ApiConfig& api, PinJobs& jobs);

  /// Call it every second or so. @param records  null while this node's writes are not in the table
  void upkeep(const WantedPins* records);
  /// False while the API does not answer. A refusal would be the same for any other member.
  [[nodiscard]] bool reaches_api() const;

 private:
  static boost::asio::awaitable<void> ask_members(std::weak_ptr<PinReporterDriver> weak,
                                                  ClusterReports* reports);
  void resolve(const PinKey& key, PinContent content);
  void write_status(PinReporter::StatusWrite write);
  /// Logs it once.
  void note_failure(const std::string& what, const boost::system::error_code& error);

  PinDeps deps_;
  PinJobs& jobs_;
  PinReporter core_;
  std::uint64_t members_version_ = 0;
  std::set<std::string> noted_;
  k8s::Collection<DeclaredPin> pins_;
  k8s::Collection<k8s::Labels> nodes_;
  k8s::ApiDriver api_;  ///< last: its callbacks touch the rest
};

}  // namespace waggle::node
