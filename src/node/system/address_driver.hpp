// Which addresses this machine has, and which of them to bind and to advertise.
#pragma once

#include "base/endpoint.hpp"
#include "base/io/udp_socket_driver.hpp"
#include "config/join_hint.hpp"

#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

/// The endpoints of one `bind` entry: "10.0.0.1:7947", "[::]:7947", "if:ens5:7947" (all its
/// addresses) or a CIDR "10.0.0.0/8:7947" (own addresses inside). An empty result means that
/// nothing on this machine matches.
[[nodiscard]] Result<std::vector<Endpoint>> resolve_bind(const std::string& entry);

/// The endpoints of all `entries` that can be bound now, without covered ones. An IPv6 address
/// cannot until duplicate address detection has passed.
[[nodiscard]] std::vector<Endpoint> bindable_endpoints(const std::vector<std::string>& entries);

/// The port of a well-formed `bind` entry.
[[nodiscard]] std::uint16_t port_of_bind(const std::string& entry);

/// True if a listener on `wide` also takes the port of `narrow`: it has the same address, or a
/// wildcard that includes it. Port 0 is a new port each time.
[[nodiscard]] bool covers(const Endpoint& wide, const Endpoint& narrow);

/// Without the endpoints that another one of the same IP family covers; binding both would fail.
[[nodiscard]] std::vector<Endpoint> without_covered(const std::vector<Endpoint>& endpoints);

/// The local address that the kernel would use to reach `target`, with `port`; nullopt without a
/// route.
[[nodiscard]] std::optional<Endpoint> local_address_towards(const Endpoint& target,
                                                            std::uint16_t port);

/// The few seed addresses that select the network, entry by entry. Of an entry's addresses, those
/// in a subnet of this machine come first: a default route leads to any address.
[[nodiscard]] std::vector<Endpoint> nearest_seeds(const std::vector<std::vector<Endpoint>>& seeds);

/// What to advertise when the configuration does not say, the preferred address first. For specific
/// binds: these, beginning with those on the hints' networks. For a wildcard: in each family that
/// is served, the address on the first hint's network, and then, as a fallback, that of the default
/// route or the first that there is. Else loopback. Never empty, no link-local addresses.
[[nodiscard]] std::vector<Endpoint> default_advertise(const std::vector<Endpoint>& bound,
                                                      const std::vector<Endpoint>& hints);

/// Every endpoint by which this machine can be reached through `bound`: an address bound to, or all
/// addresses that "any" stands for.
[[nodiscard]] std::vector<Endpoint> own_endpoints(const std::vector<Endpoint>& bound);

/// The interfaces of `bound`: of an address the one that has it, of "any" all that are up and carry
/// multicast. One per interface and family.
[[nodiscard]] std::vector<MulticastInterface> multicast_interfaces(
    const std::vector<Endpoint>& bound);

/// The one of these that a group's datagrams leave by: that of the route towards it, else the first
/// of its family that is no loopback, else any.
[[nodiscard]] std::optional<MulticastInterface> multicast_interface_for(
    const Endpoint& group, const std::vector<Endpoint>& bound);

/// The groups to be in, at most one per family, IPv4 first: those of the hints; without one, and
/// if `wanted`, 239.255.79.47 with the port of `bound` (ff05::4f2f if no IPv4 is served).
[[nodiscard]] std::vector<Endpoint> multicast_groups(const std::vector<JoinHint>& hints,
                                                     bool wanted,
                                                     const std::vector<Endpoint>& bound);

}  // namespace waggle::node
