// What `waggle publish` does with a symbolic link. A core. The rules:
// docs/reference/command-details.md.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

namespace waggle::cli {

enum class LinkReach : std::uint8_t {
  inside,   ///< it means the same in every copy of the tree
  outside,  ///< it climbs above the root, even if it then comes back
  absolute,
};

/// Follows the links on the way, but not the target itself, which is judged on its own.
/// @param path  of the link, below the tree's root
/// @param target_of  gets such a path; empty if that is no link
[[nodiscard]] LinkReach reach_of_link(
    const std::string& path, const std::function<std::string(const std::string&)>& target_of);

struct LinkRules {
  enum class Mode : std::uint8_t { follow_files, keep, follow };
  /// A public file is one that every user may read, and a private file one that the caller may.
  enum class Target : std::uint8_t { public_file, private_file, other };
  enum class Action : std::uint8_t { keep, follow, warn_private, warn_other };

  Mode mode = Mode::follow_files;
  bool is_public = false;  ///< the publication

  /// @param target  is asked only if the answer depends on it
  [[nodiscard]] Action action_for(LinkReach reach, const std::function<Target()>& target) const;
};

}  // namespace waggle::cli
