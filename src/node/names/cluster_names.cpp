// A record's key is the SipHash of the name under the cluster's id key.
#include "node/names/cluster_names.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

ClusterNames::ClusterNames(std::string_view cluster_name, Callbacks callbacks)
    : id_key_(IdKey::for_cluster(cluster_name)), callbacks_(std::move(callbacks)) {}

std::optional<content::NamedBlob> ClusterNames::resolve(std::string_view name) const {
  auto record = callbacks_.find(siphash(id_key_, as_bytes(name)));
  if (!record) return std::nullopt;
  return content::NamedBlob{record->digest, record->size, std::move(record->media_type)};
}

void ClusterNames::publish(std::string_view name, const content::NamedBlob& blob) {
  // Older nodes announce time 0 for "long ago", so an observation is at least 1 even if the clock
  // is unset.
  const std::uint64_t observed_ms = std::max<std::uint64_t>(1, callbacks_.wall_ms());
  callbacks_.announce({siphash(id_key_, as_bytes(name)), blob.digest, blob.size, blob.media_type},
                      observed_ms);
}

}  // namespace waggle::node
