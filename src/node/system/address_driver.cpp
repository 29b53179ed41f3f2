// getifaddrs, and the connected-UDP-socket question for routes.
#include "node/system/address_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "base/io/socket_address_driver.hpp"
#include "http/cidr.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <iterator>
#include <memory>

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace waggle::node {
namespace {

struct LocalAddress {
  std::string interface;
  Endpoint endpoint;
  bool carries_multicast = false;  ///< up, and not loopback
  std::optional<Endpoint> netmask;

  [[nodiscard]] bool shares_subnet(const Endpoint& other) const {
    if (!netmask || other.is_v4() != endpoint.is_v4()) return false;
    for (std::size_t i = 0; i < other.address.size(); ++i) {
      if (((other.address[i] ^ endpoint.address[i]) & netmask->address[i]) != std::byte{0})
        return false;
    }
    return true;
  }
};

/// Of one entry of cluster.join; each may cost a route lookup per second.
constexpr std::size_t seeds_per_entry_max = 4;

std::vector<LocalAddress> local_addresses() {
  ifaddrs* list = nullptr;
  std::vector<LocalAddress> found;
  if (getifaddrs(&list) != 0) return found;
  const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> owner(list, freeifaddrs);
  for (const ifaddrs* entry = list; entry != nullptr; entry = entry->ifa_next) {
    if (entry->ifa_addr == nullptr) continue;
    auto endpoint = endpoint_of(*entry->ifa_addr);
    if (!endpoint || is_link_local(*endpoint)) continue;
    endpoint->port = 0;
    constexpr unsigned wanted = IFF_UP | IFF_MULTICAST;
    found.push_back(
        {entry->ifa_name, *endpoint, (entry->ifa_flags & wanted) == wanted,
         entry->ifa_netmask == nullptr ? std::nullopt : endpoint_of(*entry->ifa_netmask)});
  }
  return found;
}

std::optional<std::uint16_t> parse_port(std::string_view digits) {
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (error != std::errc{} || end != digits.data() + digits.size()) return std::nullopt;
  return port;
}

template <typename Test>
std::vector<Endpoint> matching(std::uint16_t port, Test test) {
  std::vector<Endpoint> endpoints;
  for (const auto& local : local_addresses()) {
    if (!test(local)) continue;
    endpoints.push_back(local.endpoint);
    endpoints.back().port = port;
  }
  return endpoints;
}

bool is_unavailable(Endpoint endpoint) {
  if (endpoint.is_unspecified()) return false;
  const Descriptor socket(
      ::socket(endpoint.is_v4() ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0));
  endpoint.port = 0;
  SocketAddress address = to_socket_address(endpoint);
  return socket.is_open() && ::bind(socket.get(), address.get(), address.size) != 0 &&
         errno == EADDRNOTAVAIL;
}

}  // namespace

Result<std::vector<Endpoint>> resolve_bind(const std::string& entry) {
  const auto colon = entry.rfind(':');
  if (colon == std::string::npos) return BaseError::malformed;
  const auto port = parse_port(std::string_view(entry).substr(colon + 1));
  if (!port) return BaseError::malformed;
  const std::string host = entry.substr(0, colon);
  if (host.starts_with("if:")) {
    return matching(*port,
                    [&](const LocalAddress& local) { return local.interface == host.substr(3); });
  }
  if (const auto slash = host.find('/'); slash != std::string::npos) {
    std::string network_text = host.substr(0, slash);
    if (network_text.starts_with("[")) network_text = network_text.substr(1);
    std::string bits_text = host.substr(slash + 1);
    if (bits_text.ends_with("]")) bits_text.pop_back();
    const auto network = Endpoint::parse_address(network_text, 0);
    if (!network) return BaseError::malformed;
    // The length of an IPv4-mapped network counts IPv4 bits.
    const auto block = mirror::Cidr::parse(network->address_string() + "/" + bits_text);
    if (!block) return BaseError::malformed;
    return matching(*port,
                    [&](const LocalAddress& local) { return block->contains(local.endpoint); });
  }
  const auto endpoint = Endpoint::parse(entry);
  if (!endpoint) return endpoint.error();
  return std::vector<Endpoint>{*endpoint};
}

std::vector<Endpoint> bindable_endpoints(const std::vector<std::string>& entries) {
  std::vector<Endpoint> endpoints;
  for (const std::string& entry : entries) {
    if (const auto resolved = resolve_bind(entry))
      endpoints.insert(endpoints.end(), resolved->begin(), resolved->end());
  }
  std::erase_if(endpoints, is_unavailable);
  return without_covered(endpoints);
}

std::uint16_t port_of_bind(const std::string& entry) {
  return parse_port(std::string_view(entry).substr(entry.rfind(':') + 1)).value_or(0);
}

bool covers(const Endpoint& wide, const Endpoint& narrow) {
  if (wide.port == 0 || wide.port != narrow.port) return false;
  return wide == narrow || (wide.is_unspecified() && (!wide.is_v4() || narrow.is_v4()));
}

std::vector<Endpoint> without_covered(const std::vector<Endpoint>& endpoints) {
  const auto includes = [](const Endpoint& wide, const Endpoint& narrow) {
    return wide.is_v4() == narrow.is_v4() && covers(wide, narrow);
  };
  std::vector<Endpoint> kept;
  for (const Endpoint& added : endpoints) {
    if (std::ranges::any_of(kept, [&](const Endpoint& old) { return includes(old, added); }))
      continue;
    std::erase_if(kept, [&](const Endpoint& old) { return includes(added, old); });
    kept.push_back(added);
  }
  return kept;
}

std::optional<Endpoint> local_address_towards(const Endpoint& target, std::uint16_t port) {
  const Descriptor socket(
      ::socket(target.is_v4() ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!socket.is_open()) return std::nullopt;
  Endpoint discard = target;
  discard.port = 9;
  SocketAddress address = to_socket_address(discard);
  // Connecting a UDP socket sends nothing; it asks the routing table.
  SocketAddress own;
  if (::connect(socket.get(), address.get(), address.size) != 0 ||
      ::getsockname(socket.get(), own.get(), &own.size) != 0) {
    return std::nullopt;
  }
  auto local = endpoint_of(*own.get());
  if (local) local->port = port;
  return local;
}

namespace {

/// The addresses that a bound endpoint stands for.
bool stands_for(const Endpoint& bound, const std::vector<Endpoint>& all, const Endpoint& address) {
  if (!bound.is_unspecified()) return bound.address == address.address;
  if (bound.is_v4() == address.is_v4()) return true;
  // "[::]" serves IPv4 too, unless an IPv4 socket has the port.
  return address.is_v4() && std::none_of(all.begin(), all.end(), [&](const Endpoint& other) {
           return other.is_v4() && other.port == bound.port;
         });
}

/// This machine's address on the network of `hint`. The subnet decides before the route, which
/// changes while a link is down.
std::optional<Endpoint> address_on_network_of(const Endpoint& hint, std::uint16_t port) {
  const auto routed = local_address_towards(hint, port);
  const auto on_link =
      matching(port, [&](const LocalAddress& local) { return local.shares_subnet(hint); });
  if (on_link.empty() || (routed && std::ranges::count(on_link, *routed) > 0)) return routed;
  return on_link.front();
}

/// The address to advertise in one family: towards the first hint, or the default route.
std::optional<Endpoint> address_of_family(bool v4, const std::vector<Endpoint>& hints,
                                          std::uint16_t port) {
  for (const Endpoint& hint : hints) {
    const auto local = hint.is_v4() == v4 ? address_on_network_of(hint, port) : std::nullopt;
    if (local && !is_link_local(*local)) return local;
  }
  // Documentation addresses (RFC 5737, RFC 3849): routed like any other, reached by nothing.
  const char* const anywhere = v4 ? "192.0.2.1:9" : "[2001:db8::1]:9";
  const auto routed = local_address_towards(*Endpoint::parse(anywhere), port);
  if (routed && !is_link_local(*routed)) return routed;
  // A network without a way out.
  const auto own = matching(port, [&](const LocalAddress& local) {
    return local.endpoint.is_v4() == v4 && !local.endpoint.is_loopback();
  });
  return own.empty() ? std::nullopt : std::optional(own.front());
}

/// Moves the addresses on the hints' networks to the front, in the order of the hints.
void put_seed_networks_first(std::vector<Endpoint>& addresses, const std::vector<Endpoint>& hints) {
  auto rest = addresses.begin();
  for (const Endpoint& hint : hints) {
    const auto own = address_on_network_of(hint, 0);
    rest = std::stable_partition(rest, addresses.end(), [&](const Endpoint& address) {
      return own && own->address == address.address;
    });
  }
}

}  // namespace

std::vector<Endpoint> nearest_seeds(const std::vector<std::vector<Endpoint>>& seeds) {
  const std::vector<LocalAddress> locals = local_addresses();
  std::vector<Endpoint> nearest;
  for (std::vector<Endpoint> addresses : seeds) {
    std::ranges::stable_partition(addresses, [&](const Endpoint& seed) {
      return std::ranges::any_of(locals,
                                 [&](const auto& local) { return local.shares_subnet(seed); });
    });
    addresses.resize(std::min(addresses.size(), seeds_per_entry_max));
    nearest.insert(nearest.end(), addresses.begin(), addresses.end());
  }
  return nearest;
}

std::vector<Endpoint> default_advertise(const std::vector<Endpoint>& bound,
                                        const std::vector<Endpoint>& hints) {
  std::vector<Endpoint> advertise;
  std::uint16_t port = 7947;
  for (const auto& endpoint : bound) {
    port = endpoint.port;
    if (!endpoint.is_unspecified()) advertise.push_back(endpoint);
  }
  if (advertise.size() > 1) put_seed_networks_first(advertise, hints);
  if (!advertise.empty()) return advertise;
  const auto serves = [&](bool v4) {
    return std::any_of(bound.begin(), bound.end(), [&](const Endpoint& endpoint) {
      return stands_for(endpoint, bound, v4 ? Endpoint::v4(127, 0, 0, 1, 0) : Endpoint{});
    });
  };
  const bool v4_first = hints.empty() || hints.front().is_v4();
  const auto add_both_families = [&](const std::vector<Endpoint>& towards) {
    for (const bool v4 : {v4_first, !v4_first}) {
      const auto address = serves(v4) ? address_of_family(v4, towards, port) : std::nullopt;
      if (!address || std::ranges::count(advertise, *address) > 0) continue;
      // Beside an address that others reach, loopback is none; and the other way round.
      if (advertise.empty() || advertise.front().is_loopback() == address->is_loopback())
        advertise.push_back(*address);
    }
  };
  add_both_families(hints);
  add_both_families({});  // the fallback, if the hints are on another network
  if (advertise.empty()) advertise.push_back(Endpoint::v4(127, 0, 0, 1, port));
  return advertise;
}

std::vector<Endpoint> own_endpoints(const std::vector<Endpoint>& bound) {
  std::vector<Endpoint> own;
  for (const auto& local : local_addresses()) {
    for (const auto& endpoint : bound) {
      if (!stands_for(endpoint, bound, local.endpoint)) continue;
      own.push_back(local.endpoint);
      own.back().port = endpoint.port;
    }
  }
  return own;
}

std::vector<MulticastInterface> multicast_interfaces(const std::vector<Endpoint>& bound) {
  std::vector<MulticastInterface> interfaces;
  for (const auto& local : local_addresses()) {
    const bool wanted = std::any_of(bound.begin(), bound.end(), [&](const Endpoint& endpoint) {
      if (!stands_for(endpoint, bound, local.endpoint)) return false;
      return !endpoint.is_unspecified() || local.carries_multicast;
    });
    const unsigned index = ::if_nametoindex(local.interface.c_str());
    const bool known = std::any_of(interfaces.begin(), interfaces.end(), [&](const auto& other) {
      return other.index == index && other.address.is_v4() == local.endpoint.is_v4();
    });
    if (wanted && !known && index != 0) interfaces.push_back({index, local.endpoint});
  }
  return interfaces;
}

std::optional<MulticastInterface> multicast_interface_for(const Endpoint& group,
                                                          const std::vector<Endpoint>& bound) {
  std::vector<MulticastInterface> able = multicast_interfaces(bound);
  std::erase_if(able, [&](const auto& each) { return each.address.is_v4() != group.is_v4(); });
  const auto route = local_address_towards(group, 0);
  const auto fit = [&](const MulticastInterface& each) {
    if (route && route->address == each.address.address) return 2;
    return each.address.is_loopback() ? 0 : 1;
  };
  const auto best = std::max_element(able.begin(), able.end(),
                                     [&](const auto& a, const auto& b) { return fit(a) < fit(b); });
  return best == able.end() ? std::nullopt : std::optional(*best);
}

std::vector<Endpoint> multicast_groups(const std::vector<JoinHint>& hints, bool wanted,
                                       const std::vector<Endpoint>& bound) {
  std::vector<Endpoint> groups;
  for (const JoinHint& hint : hints) {
    if (hint.kind == JoinHint::Kind::multicast) groups.push_back(hint.endpoint);
  }
  std::sort(groups.begin(), groups.end(),
            [](const Endpoint& a, const Endpoint& b) { return a.is_v4() > b.is_v4(); });
  if (groups.empty() && wanted) {
    const bool v4 = std::any_of(bound.begin(), bound.end(), [&](const Endpoint& endpoint) {
      return endpoint.is_v4() || stands_for(endpoint, bound, Endpoint::v4(127, 0, 0, 1, 0));
    });
    groups.push_back(
        *Endpoint::parse_address(v4 ? "239.255.79.47" : "ff05::4f2f", bound.front().port));
  }
  return groups;
}

}  // namespace waggle::node
