// This node's presence on the cluster network: the gossip sockets, the transfer links, and the
// addresses and cluster keys that both use.
#pragma once

#include "base/crypto/keys.hpp"
#include "base/endpoint.hpp"
#include "node/network/cluster_setup_driver.hpp"
#include "node/network/join_attempts.hpp"
#include "node/transfer_links_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace waggle::gossip {
class UdpDriver;
}

namespace waggle::node {

/// All calls on the executor's thread.
class PeerNetwork {
 public:
  /// Binds the gossip and transfer sockets. Throws StartError.
  PeerNetwork(const boost::asio::any_io_executor& executor, ClusterSetup setup,
              const TransferLinks::Deps& deps);
  ~PeerNetwork();

  /// Follows changes of this machine's addresses until the node drains.
  void start();
  /// Periodic work: expires buffered frames and logs changes of the cluster's protocol version.
  void upkeep();
  /// Closes all sessions and the transfer listeners.
  void close_sessions() { links_.tcp().stop(); }

  void send(const gossip::Transmit& transmit);
  void execute(const ReportClone& report) const;
  /// Replaces the cluster keys in the core and on every socket.
  void set_keys(const KeyRing& keys);

  /// Advertises an address on the seeds' network from now on.
  void set_seeds(Seeds seeds);

  /// Where this node's session with a member leads.
  struct MemberPath {
    std::string address;       ///< with the port, if the member advertises it
    bool is_fallback = false;  ///< the member prefers another address
  };
  /// Nullopt without a session.
  [[nodiscard]] std::optional<MemberPath> path_to(const gossip::Member& member);

  [[nodiscard]] TransferLinks& links() { return links_; }
  [[nodiscard]] const std::vector<Endpoint>& bound() const { return bound_; }
  [[nodiscard]] const JoinAttempts& join_attempts() const { return join_attempts_; }
  [[nodiscard]] const KeyRing& keys() const { return keys_; }
  [[nodiscard]] KeyNames key_names() const { return names_of(keys_); }
  /// When the keys last changed; zero if they have not changed since the start.
  [[nodiscard]] TimePoint keys_changed_at() const { return keys_changed_at_; }

 private:
  /// Replaces the open gossip sockets. @return the system's error if an address cannot be bound
  [[nodiscard]] Result<void> open_gossip_sockets();
  boost::asio::awaitable<void> follow_addresses();
  void check_addresses();
  [[nodiscard]] Result<void> change_addresses(const AddressWatch::Change& change);
  void log_versions();

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  NodeId self_;
  KeyRing keys_;
  TimePoint keys_changed_at_{};
  std::vector<Endpoint> bound_;
  std::vector<Endpoint> gossip_groups_;
  AddressWatch addresses_;
  boost::system::error_code logged_bind_error_;
  unsigned logged_version_ = 0;
  std::size_t logged_incompatible_ = 0;
  JoinAttempts join_attempts_;
  std::unique_ptr<gossip::UdpDriver> udp_;
  TransferLinks links_;
};

}  // namespace waggle::node
