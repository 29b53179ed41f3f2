// Decides what `waggle containerd apply` and `revert` write. The rule: for every registry,
// containerd's list of hosts after `apply` is waggle followed by the list it had before.
#pragma once

#include "cli/runtimes/host_directory.hpp"

#include <string>
#include <vector>

namespace waggle::cli {

/// What happens to one directory of the own root.
struct HostsChange {
  enum class Action { none, write, remove };

  std::string name;
  std::string state;  ///< for scripts: "created", "added", "unchanged", "skipped", "refused", ...
  std::string message;
  Action action = Action::none;
  std::string text;                        ///< write: the new hosts.toml
  bool is_private = false;                 ///< write: copied from a file that others cannot read
  HostsOrigin origin = HostsOrigin::file;  ///< remove: what `apply` had created
  bool needs_earlier = false;              ///< write only if all earlier writes succeeded
};

/// Whether waggle may resolve tags.
enum class TagPolicy {
  unless_mirrored,  ///< not where a mirror resolves them: it may name another image
  always,
  never,
};

struct HostsRequest {
  std::vector<std::string> registries;  ///< empty: `_default` and every directory there is
  std::string mirror_url = MirrorHost{}.url;
  TagPolicy tags = TagPolicy::unless_mirrored;
  std::string mirror_ca{};  ///< see MirrorHost
};

/// The changes in the order in which they must be made: pulls work after each of them.
[[nodiscard]] std::vector<HostsChange> plan_apply(const HostsTree& tree,
                                                  const HostsRequest& request);

/// @param registries  empty: all
[[nodiscard]] std::vector<HostsChange> plan_revert(const HostsTree& tree,
                                                   const std::vector<std::string>& registries);

/// Names of the directories whose route has changed since `apply`: a copied file was edited, a
/// certificate was added or removed, or waggle's `_default` hides a new directory.
[[nodiscard]] std::vector<std::string> stale_directories(const HostsTree& tree);

/// True if `apply --refresh` should make the changes: a route is stale, or a file has lost waggle's
/// block or is new.
/// @param was_applied  true: every change counts; false: a lost block counts only while another
/// file still has the block
[[nodiscard]] bool needs_refresh(const HostsTree& tree, const std::vector<HostsChange>& changes,
                                 bool was_applied);

}  // namespace waggle::cli
