// What the client of one read needs. A handler names the kind of read, and the node's plan_read()
// chooses its sources.
#pragma once

#include "content/place.hpp"

#include <cstdint>

namespace waggle::content {

enum class ReadKind : std::uint8_t {
  size,   ///< the reader is only opened, so nothing is fetched
  whole,  ///< the client may take what it gets for the complete blob
  /// A short range of a client that may put the blob together from such ranges, as for a Hub file.
  slice,
  /// A long range that completes nothing unproven, as in a resumed pull or a xet term.
  part,
  scattered,       ///< a short range of that sort, as of a lazy snapshotter
  container,       ///< the same for a running container, which will be back for more
  container_scan,  ///< a container's long range
  window,          ///< a range that passes through memory, because the disk does not take the blob
};

/// Withholds the blob's last limits::held_tail_bytes until its digest is proven, so that the client
/// never completes a wrong blob. Otherwise each chunk is served once it is verified.
[[nodiscard]] constexpr bool holds_tail(ReadKind kind) {
  return kind == ReadKind::whole || kind == ReadKind::slice;
}
/// The rest of the blob is fetched while the client pauses.
[[nodiscard]] constexpr bool is_for_container(ReadKind kind) {
  return kind == ReadKind::container || kind == ReadKind::container_scan;
}
/// The range is fetched first, and a short one is complete before the reader is open. Subject to
/// `mirror.lazy_reads`.
[[nodiscard]] constexpr bool is_lazy(ReadKind kind) {
  return kind == ReadKind::slice || kind == ReadKind::scattered || is_for_container(kind);
}
/// Only the ranges that clients ask for are fetched, until they read on in sequence or have asked
/// for much of the blob.
[[nodiscard]] constexpr bool is_sparse(ReadKind kind) {
  return kind == ReadKind::window || (is_lazy(kind) && kind != ReadKind::container_scan);
}

enum class ReadClient : std::uint8_t {
  dependent,   ///< it has no other way to the content
  job,         ///< the same, but it repeats a read that fails
  falls_back,  ///< it, or its handler, asks the origin after a miss
  containerd,  ///< falls back, and writes the blob to its own store
  one_token,   ///< falls back, and cannot renew a credential that expires during the download
};

[[nodiscard]] constexpr bool can_fall_back(ReadClient client) {
  return client >= ReadClient::falls_back;
}

enum class Urgency : std::uint8_t {
  awaited,
  ahead,     ///< the client is still reading an earlier part of the same object
  prefetch,  ///< nobody waits for the bytes, so other reads go first
  prefetch_ahead,
};

[[nodiscard]] constexpr Urgency urgency_of(bool is_prefetch, bool is_ahead) {
  if (is_prefetch) return is_ahead ? Urgency::prefetch_ahead : Urgency::prefetch;
  return is_ahead ? Urgency::ahead : Urgency::awaited;
}
[[nodiscard]] constexpr bool is_prefetch(Urgency urgency) { return urgency >= Urgency::prefetch; }
[[nodiscard]] constexpr bool is_ahead(Urgency urgency) {
  return urgency == Urgency::ahead || urgency == Urgency::prefetch_ahead;
}

enum class Delivery : std::uint8_t {
  any,
  memory,  ///< the caller looks at the bytes, so a worker reads them from the file
};

struct ReadPolicy {
  Protocol protocol = Protocol::oci;  ///< the metric label under which the bytes are counted
  ReadKind kind = ReadKind::whole;
  ReadClient client = ReadClient::dependent;
  Urgency urgency = Urgency::awaited;
  Delivery delivery = Delivery::any;
};

}  // namespace waggle::content
