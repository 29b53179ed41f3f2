// How much a mount of objects reads at once. Segments that are being read cannot be evicted, and
// must leave room for the files that they become.
#pragma once

#include "content/segments/object_version.hpp"

#include <algorithm>
#include <cstdint>

namespace waggle::node {

struct ReadPlan {
  std::size_t object_count = 16;
  std::uint64_t range_bytes = limits::blob_bytes_max;  ///< of each object

  /// @param file_bytes  that the mount has yet to write  @param room_bytes  what the cache can take
  [[nodiscard]] static ReadPlan within(std::uint64_t file_bytes, std::uint64_t room_bytes) {
    ReadPlan plan;
    const std::uint64_t spare = room_bytes - std::min(room_bytes, file_bytes);
    if (spare > file_bytes + limits::MiB) return plan;
    const std::uint64_t segments = std::max<std::uint64_t>(spare / mirror::segment_bytes / 2, 1);
    plan.object_count = std::min<std::uint64_t>(segments, plan.object_count);
    plan.range_bytes = segments / plan.object_count * mirror::segment_bytes;
    return plan;
  }
  /// True if a segment waits in memory, so that its file can take its room.
  [[nodiscard]] bool buffers() const { return object_count == 1; }
};

}  // namespace waggle::node
