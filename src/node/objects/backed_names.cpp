// Each node writes only its own records, so members never compete for one.
#include "node/objects/backed_names.hpp"

namespace waggle::node {
namespace {

/// @param bucket  empty for the member's own record
std::string backed_record_name(const NodeId& member, std::string_view bucket = {}) {
  return "backed:" + member.to_string() + "/" + std::string(bucket);
}

}  // namespace

void BackedNames::publish(const std::vector<std::string>& buckets) {
  std::string list;
  for (const std::string& bucket : buckets) list.append(bucket) += '\n';
  const content::NamedBlob record{sha256_of(as_bytes(list)), buckets.size(), {}};
  const auto update = [&](const std::string& name) {
    if (names_.resolve(name) != record) names_.publish(name, record);
  };
  for (const std::string& bucket : buckets) update(backed_record_name(self_, bucket));
  update(backed_record_name(self_));
}

bool BackedNames::backs(const NodeId& member, std::string_view bucket) const {
  const auto record = names_.resolve(backed_record_name(member, bucket));
  return record && record == names_.resolve(backed_record_name(member));
}

}  // namespace waggle::node
