// Keeps MemberAddresses in step with the cluster's members.
#pragma once

#include "base/io/async_driver.hpp"
#include "node/access/member_addresses.hpp"
#include "node/core/core_loop_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <optional>

namespace waggle::node {

/// All calls on the executor's thread.
class MemberClients {
 public:
  /// @param core  must outlive the object
  MemberClients(const boost::asio::any_io_executor& executor, CoreLoop& core)
      : core_(core), timer_(executor) {
    watch();
  }
  MemberClients(const MemberClients&) = delete;
  MemberClients& operator=(const MemberClients&) = delete;

  /// O(log members), unless the members have changed since the last call.
  [[nodiscard]] bool contains(const Endpoint& client) {
    refresh();
    return addresses_.contains(core_.now(), client);
  }

 private:
  void refresh() {
    const auto& gossip = core_.distributor().gossip();
    if (std::exchange(version_, gossip.members_version()) != gossip.members_version())
      addresses_.update(core_.now(), gossip.members());
  }

  /// A departure must be noticed also while no client connects.
  void watch() {
    timer_.expires_after(std::chrono::seconds(10));
    on_timer(timer_, [this](boost::system::error_code canceled) {
      if (canceled) return;
      refresh();
      watch();
    });
  }

  CoreLoop& core_;
  boost::asio::steady_timer timer_;
  MemberAddresses addresses_;
  std::optional<std::uint64_t> version_;
};

}  // namespace waggle::node
