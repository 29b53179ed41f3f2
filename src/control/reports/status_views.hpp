// Builds the answers of the operator's API and the metric levels from the core's state. No I/O.
#pragma once

#include "base/time.hpp"
#include "config/config.hpp"
#include "node/core/distributor.hpp"
#include "node/network/member_name.hpp"
#include "ops/http_api.hpp"
#include "ops/metrics.hpp"
#include "table/table_status.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace waggle::node {

[[nodiscard]] ops::MemberInfo member_view(const gossip::Member& member);
[[nodiscard]] std::vector<ops::CloneInfo> clone_views(TimePoint now, const gossip::Gossip& gossip,
                                                      const NodeId& self);
[[nodiscard]] std::vector<ops::SwarmInfo> swarm_views(
    const transfer::Exchange& exchange, const std::map<SwarmId, ops::DownloadInfo>& downloads = {});
[[nodiscard]] ops::CoreLevels core_levels(TimePoint now, const Distributor& distributor);

/// The status as far as the core knows it. The caller adds the version, the configured names,
/// readiness, free disk space and keys.
[[nodiscard]] ops::StatusInfo status_view(TimePoint now, const Distributor& distributor,
                                          const NodeId& self);

/// The caller adds the listeners.
[[nodiscard]] ops::ObjectsInfo objects_view(const std::map<std::string, BucketConfig>& backed,
                                            const std::vector<std::string>& local,
                                            const objects::TableStatus& table);

/// The blobs of which this node has a complete or partial copy, in either store.
[[nodiscard]] std::set<Digest> local_digests(const Distributor& distributor);

/// Sums the blobs up by name. Lists the content_groups_max largest groups.
[[nodiscard]] ops::ContentInfo content_view(const std::vector<ops::BlobInfo>& blobs);
inline constexpr std::size_t content_groups_max = 200;

/// What the cluster's content index says about a blob.
struct IndexEntry {
  std::optional<std::uint64_t> size;  ///< in bytes
  std::vector<NodeId> holders;        ///< other than this node
};

/// Combines the index entry with this node's copies. The caller adds source, names and pinned_by.
/// @param own_name  listed among the holders if this node has the complete blob
[[nodiscard]] ops::BlobInfo blob_view(TimePoint now, const Distributor& distributor,
                                      const Digest& digest, const IndexEntry& indexed,
                                      const std::string& own_name);

}  // namespace waggle::node
