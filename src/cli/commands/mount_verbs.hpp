// `waggle mount` and `waggle umount`.
#pragma once

#include "cli/commands/node_command.hpp"

namespace waggle::cli {

/// The API's target that confirms or releases a volume.
[[nodiscard]] std::string volume_target(const std::string& id);

/// Ends the caller's mounts whose links were deleted where waggled cannot see them. Prints nothing;
/// after a failure the mounts stay.
void release_deleted_links(const Options& options);

/// Has waggled fetch `command.what`, and attaches its files at `command.mount`. Without a name,
/// lists the mounts.
[[nodiscard]] int run_mount(const Options& options, NodeCommandOptions command);
/// Ends the mounts that a user has made on this node, and cancels those under way.
[[nodiscard]] int run_umount_user(const Options& options, const std::string& user);
/// Ends the mount at `command.mount`, on this node or on the selected ones.
[[nodiscard]] int run_umount(const Options& options, const NodeCommandOptions& command);

}  // namespace waggle::cli
