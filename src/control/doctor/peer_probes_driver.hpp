// The doctor's probes of other nodes: DNS, a TCP handshake, a UDP echo and a TCP dial-back. Also
// answers the echo and dial-back requests of other members.
#pragma once

#include "base/crypto/identity.hpp"
#include "base/crypto/keys.hpp"
#include "base/crypto/random_source.hpp"
#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "control/doctor/examination_driver.hpp"
#include "control/doctor/probe_message.hpp"
#include "control/doctor/probe_plan.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

class CoreLoop;

/// All calls on the executor's thread.
class PeerProbes {
 public:
  /// @param keys, core  must outlive the object
  PeerProbes(boost::asio::any_io_executor executor, std::string cluster_name, const KeyRing& keys,
             CoreLoop& core);

  /// Starts the probes that fill DoctorFacts::peers and DoctorFacts::hints.
  void start(const std::shared_ptr<Examination>& examination, const ProbePlan& plan);

 private:
  using Shared = std::shared_ptr<Examination>;
  struct TcpAnswer;
  /// A connection attempt that another member has asked for.
  struct DialBack {
    DialResult result = DialResult::unknown;
    TimePoint ended;
  };

  boost::asio::awaitable<void> probe_hint(Shared examination, std::size_t index,
                                          ProbePlan::Hint hint, std::vector<Endpoint> own);
  /// Adds the address to DoctorFacts::peers and probes it, unless it is there. Returns its index.
  std::size_t probe_address(const Shared& examination, const Endpoint& address);
  boost::asio::awaitable<void> probe_tcp(Shared examination, std::size_t index,
                                         std::vector<Endpoint> endpoints);
  boost::asio::awaitable<TcpAnswer> try_handshake(std::vector<Endpoint> endpoints);
  boost::asio::awaitable<void> probe_udp(Shared examination, std::size_t index, NodeId node,
                                         ProbeMessage::Type request);
  boost::asio::awaitable<void> probe_full_packets(Shared examination, std::size_t index,
                                                  NodeId node);

  void receive(const NodeId& from, ByteView payload);
  /// Starts an attempt unless one is running. A result is handed out once.
  DialResult poll_dial_back(const NodeId& member);
  boost::asio::awaitable<void> dial_back(NodeId member, std::vector<Endpoint> endpoints);

  boost::asio::any_io_executor executor_;
  std::string cluster_name_;
  const KeyRing& keys_;  ///< follows reloads
  CoreLoop& core_;
  SystemRandomSource random_;
  Identity probe_identity_;  ///< not the node's, so that a probe of its own address is answered
  std::uint64_t last_request_ = 0;
  std::map<std::uint64_t, std::optional<DialResult>> replies_;  ///< of the running UDP probes
  std::map<NodeId, DialBack> dial_backs_;
};

}  // namespace waggle::node
