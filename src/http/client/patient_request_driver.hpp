// A request that waits for a slow server without depending on one connection. Private to
// UpstreamDriver; see UpstreamTarget::is_patient.
#pragma once

#include "http/client/slow_servers.hpp"
#include "http/client/upstream_driver.hpp"

#include <functional>
#include <memory>
#include <string>

namespace waggle::mirror {

struct PatientRequestPlan {
  boost::asio::any_io_executor executor;
  std::function<std::unique_ptr<UpstreamRequest>()> make;  ///< one attempt
  std::shared_ptr<SlowServers> servers;
  std::string server;
  Duration race_after{};  ///< unless the server is known to be slower
  Demand demand{};
  TimePoint waits_until{};  ///< even without demand
};

[[nodiscard]] std::unique_ptr<UpstreamRequest> make_patient_request(PatientRequestPlan plan);

}  // namespace waggle::mirror
