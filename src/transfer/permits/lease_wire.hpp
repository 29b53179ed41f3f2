// Lease messages: which node fetches which chunks for lazy readers. They travel in the same
// datagrams as claim messages; format: docs/internals/wire-claims.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"

#include <cstdint>

namespace waggle::transfer {

/// The chunks [first, end) of a blob.
struct ChunkRun {
  std::uint32_t first = 0;
  std::uint32_t end = 0;
  bool operator==(const ChunkRun&) const = default;
};

/// A run never crosses an extent.
inline constexpr std::uint32_t lease_chunks_max = limits::extent_bytes / limits::chunk_bytes_min;

struct LeaseMessage {
  /// The numbers continue those of the claim messages. A node without leases drops them.
  enum class Kind : std::uint8_t {
    ask = 13,
    grant = 14,    ///< answers ask: these leading chunks are leased to the asker
    deny = 15,     ///< answers ask: these leading chunks are leased to other nodes
    renew = 16,    ///< the sender is fetching these chunks
    release = 17,  ///< the sender will not fetch these chunks
  };
  Kind kind = Kind::ask;
  SwarmTag tag;
  ChunkRun run;  ///< 1..lease_chunks_max chunks
  bool operator==(const LeaseMessage&) const = default;
};

[[nodiscard]] Bytes encode_lease(const LeaseMessage& message);
/// Fails for anything else, claim messages included.
[[nodiscard]] Result<LeaseMessage> decode_lease(ByteView payload);

}  // namespace waggle::transfer
