// The access rule.
#include "node/access/provenance.hpp"

#include "base/limits.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

/// An entry without a name may stem from a mere request, so it opens nothing that a place protects.
bool opens_to_protocol(const Supplier& supplier, const std::vector<Supplier>& all,
                       const content::AccessPolicy& policy) {
  const auto protects = [&](const Supplier& other) {
    return other.audience_under(policy) == Audience::place;
  };
  return supplier.audience_under(policy) == Audience::protocol &&
         (!supplier.place.name.empty() || std::ranges::none_of(all, protects));
}

}  // namespace

Supplier Supplier::of(content::Supply supply, const content::AccessPolicy& policy) {
  // The Hub port checks each caller's token even under `open`, and the Hub publishes file hashes.
  const bool is_personal = supply.place.protocol == content::Protocol::huggingface &&
                           supply.credential == content::Credential::caller;
  Supplier supplier{std::move(supply.place), supply.credential,
                    is_personal ? Audience::protocol : Audience::everybody};
  // No port can approve a caller for a publication.
  if (supplier.is_private_publication()) supplier.audience = Audience::place;
  supplier.audience = supplier.audience_under(policy);
  return supplier;
}

bool Provenance::add(const Supplier& supplier) {
  const auto known = std::ranges::find(suppliers_, supplier.place, &Supplier::place);
  if (known != suppliers_.end()) {
    if (known->audience <= supplier.audience && known->credential <= supplier.credential)
      return false;
    known->audience = std::min(known->audience, supplier.audience);
    known->credential = std::min(known->credential, supplier.credential);
    return true;
  }
  const auto covers = [](const Supplier& named, const Supplier& unnamed) {
    return unnamed.place.name.empty() && named.place.protocol == unnamed.place.protocol &&
           named.audience <= unnamed.audience;
  };
  if (std::ranges::any_of(suppliers_, [&](const auto& other) { return covers(other, supplier); }))
    return false;
  std::erase_if(suppliers_, [&](const Supplier& other) { return covers(supplier, other); });
  if (suppliers_.size() >= limits::suppliers_per_blob_max) suppliers_.erase(suppliers_.begin());
  suppliers_.push_back(supplier);
  return true;
}

bool Provenance::replace(const Supplier& supplier) {
  const auto known = std::ranges::find(suppliers_, supplier.place, &Supplier::place);
  return known != suppliers_.end() && std::exchange(*known, supplier) != supplier;
}

bool Provenance::has(const content::Place& place) const {
  return !place.name.empty() && std::ranges::count(suppliers_, place, &Supplier::place) > 0;
}

bool Provenance::has_key(std::string_view key) const {
  return std::ranges::any_of(suppliers_, [key](const Supplier& supplier) {
    return !supplier.place.name.empty() && supplier.place.key() == key;
  });
}

bool Provenance::is_open(const content::AccessPolicy& policy) const {
  if (suppliers_.empty()) return !policy.challenges_any();
  return std::ranges::any_of(suppliers_, [&](const Supplier& supplier) {
    return supplier.audience_under(policy) == Audience::everybody;
  });
}

bool Provenance::is_open_at(std::string_view server, const content::AccessPolicy& policy) const {
  return is_open(policy) || std::ranges::any_of(suppliers_, [&](const Supplier& supplier) {
           return opens_to_protocol(supplier, suppliers_, policy) &&
                  supplier.place.server == server;
         });
}

bool Provenance::admits(const content::Place& place, const content::AccessPolicy& policy) const {
  if (is_open(policy) || has(place)) return true;
  return std::ranges::any_of(suppliers_, [&](const Supplier& supplier) {
    // The Hub port serves such a file to every caller who names its repository and commit.
    const bool is_public = place.protocol == content::Protocol::huggingface &&
                           supplier.credential == content::Credential::none;
    return supplier.place.protocol == place.protocol &&
           (is_public || opens_to_protocol(supplier, suppliers_, policy));
  });
}

}  // namespace waggle::node
