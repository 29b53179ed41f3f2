// Follows this machine's addresses, so that a node stays reachable when they change while it runs.
#pragma once

#include "base/endpoint.hpp"
#include "base/time.hpp"

#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

/// The addresses of the cluster's sockets.
struct ClusterAddresses {
  std::vector<Endpoint> bound;
  std::vector<Endpoint> advertised;  ///< 1 to limits::member_addresses_max
  bool operator==(const ClusterAddresses&) const = default;
};

/// Evaluates `cluster.bind` and the default of `cluster.advertise` again on request.
class AddressWatch {
 public:
  static constexpr Duration interval = std::chrono::seconds(1);

  struct Settings {
    std::vector<std::string> bind;    ///< entries of cluster.bind
    std::vector<Endpoint> advertise;  ///< cluster.advertise; empty: derived from the addresses
    std::vector<Endpoint> hints;      ///< the join hints that are addresses
  };
  struct Change {
    ClusterAddresses addresses;
    /// The sockets must be opened again: the bound addresses differ, or an advertised address is
    /// gone from this machine and its connections are dead.
    bool reopen = false;
  };

  /// @param bound  what `settings.bind` resolves to now
  AddressWatch(Settings settings, std::vector<Endpoint> bound);

  [[nodiscard]] const ClusterAddresses& current() const { return current_; }
  /// What differs from current(). Nothing while the machine has no usable address: loopback never
  /// replaces an address that other nodes could reach. Cost: a few system calls.
  [[nodiscard]] std::optional<Change> poll() const;
  /// The change is in effect. Until then poll() reports it again.
  void accept(ClusterAddresses addresses) { current_ = std::move(addresses); }

 private:
  [[nodiscard]] ClusterAddresses addresses_for(std::vector<Endpoint> bound) const;

  Settings settings_;
  ClusterAddresses current_;
};

}  // namespace waggle::node
