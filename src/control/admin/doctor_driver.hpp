// The daemon's side of `waggle doctor`: gathers the facts that control/doctor/diagnosis.hpp turns
// into findings.
#pragma once

#include "base/endpoint.hpp"
#include "control/doctor/diagnosis.hpp"
#include "ops/http_api.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <memory>
#include <vector>

namespace waggle::node {

class ContentPath;
class CoreLoop;
class DataStore;
class PeerNetwork;
class PeerProbes;
class Mounts;
struct ConfigResult;

/// All calls on the executor's thread.
class Doctor {
 public:
  /// All must outlive the object.
  struct Deps {
    const ConfigResult& config;  ///< of the start
    const ConfigResult& latest;  ///< of the last reload
    CoreLoop& core;
    DataStore& store;
    ContentPath& content;
    PeerNetwork& network;
    const Mounts& mounts;
  };

  /// Starts to answer the probes of other members.
  Doctor(const boost::asio::any_io_executor& executor, const Deps& deps);
  ~Doctor();

  /// Runs all probes at once, for 6 s at most. Examinations may overlap.
  /// @param ops_endpoints  where the operator's API listens
  boost::asio::awaitable<ops::DoctorReport> examine(std::vector<Endpoint> ops_endpoints,
                                                    ops::DoctorFacts::Drain drain);

 private:
  boost::asio::any_io_executor executor_;
  Deps deps_;
  std::unique_ptr<PeerProbes> peers_;
};

}  // namespace waggle::node
