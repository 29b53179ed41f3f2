// What the callers of ops.user_socket may do. A core. Design: docs/internals/security.md.
#pragma once

#include "control/engine/job_table.hpp"
#include "control/snapshots/volume_table.hpp"
#include "naming/content_name.hpp"

#include <optional>
#include <set>
#include <string>

namespace waggle::node {

struct Config;

inline constexpr std::size_t user_volumes_max = 256;

/// Why the command's caller may not give it, whoever owns its subject; else empty.
[[nodiscard]] std::string user_problem(const ops::NodeCommand& command, const Config& config);
/// A user gets the node's credentials only where an anonymous client of the node's ports does.
[[nodiscard]] bool needs_own_credentials(const ops::NodeCommand& command, const Config& config);

/// Adds up what one user holds on this node. A blob counts once, and so do the copied files of a
/// version.
class UserUsage {
 public:
  explicit UserUsage(std::uint32_t uid) : uid_(uid) {}

  void add(const Snapshot& snapshot);
  /// Only if it is the user's publication.
  void add_pinned(const Snapshot& snapshot);
  /// What a mount of it takes besides its blobs.
  void add_tree(const Snapshot& snapshot);
  /// @param replaced  a directory whose present mount is about to end, or empty
  void add_volumes(const VolumeTable& volumes, const std::string& replaced);
  /// What the user's other jobs have reserved.
  void add_jobs(const JobTable& jobs, JobId own);
  /// Empty if `more_bytes` fit.
  [[nodiscard]] std::string problem(std::uint64_t more_bytes, std::uint64_t bytes_max) const;
  /// The same for the pins of all users together, which leave a quarter of the cache to others.
  [[nodiscard]] std::string common_problem(std::uint64_t more_bytes, std::uint64_t user_bytes_max,
                                           std::uint64_t cache_bytes) const;
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  std::uint32_t uid_;
  std::set<Digest> counted_;
  std::set<Digest> copied_;  ///< manifests
  std::uint64_t bytes_ = 0;
  std::size_t volume_count_ = 0;
};

}  // namespace waggle::node
