// Where and how a job is to mount its files.
#pragma once

#include "control/snapshots/warm_directory.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace waggle::node {

struct MountRequest {
  std::string directory;
  std::string layout;
  /// Set: waggled attaches the tree itself. Otherwise the caller does, and calls confirm().
  std::optional<WarmDirectory> place{};
  bool replaces = false;  ///< a mount that the directory shows
  bool is_for_pod = false;
  std::optional<std::uint32_t> user{};  ///< see MountRecord
  std::string site{};                   ///< see Volume
};

}  // namespace waggle::node
