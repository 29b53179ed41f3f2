// The rules of the start (address_driver.hpp), applied to the addresses of the moment.
#include "node/join/address_watch_driver.hpp"

#include "base/limits.hpp"
#include "node/system/address_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

AddressWatch::AddressWatch(Settings settings)
    : settings_(std::move(settings)), current_(addresses_for(bindable_endpoints(settings_.bind))) {}

ClusterAddresses AddressWatch::addresses_for(std::vector<Endpoint> bound) const {
  std::vector<Endpoint> advertised = settings_.advertise;
  if (advertised.empty()) advertised = default_advertise(bound, nearest_seeds(settings_.seeds));
  advertised.resize(std::min(advertised.size(), limits::member_addresses_max));
  return {std::move(bound), std::move(advertised)};
}

std::optional<AddressWatch::Change> AddressWatch::poll() const {
  std::vector<Endpoint> bound = bindable_endpoints(settings_.bind);
  if (bound.empty()) return std::nullopt;
  Change change{addresses_for(std::move(bound))};
  const auto is_local_only = [](const ClusterAddresses& addresses) {
    return std::ranges::all_of(addresses.advertised, &Endpoint::is_loopback);
  };
  if (change.addresses == current_) return std::nullopt;
  if (is_local_only(change.addresses) && !is_local_only(current_)) return std::nullopt;
  const std::vector<Endpoint> own = own_endpoints(change.addresses.bound);
  const auto is_gone = [&own](const Endpoint& old) { return std::ranges::count(own, old) == 0; };
  change.reopen = change.addresses.bound != current_.bound || is_local_only(current_) ||
                  std::ranges::any_of(current_.advertised, is_gone);
  return change;
}

}  // namespace waggle::node
