// The answers to HashLink: what links the chunks of a blob, hashed one after the other, or side by
// side where a peer told what the states between them are.
#pragma once

#include "base/blob_layout.hpp"
#include "base/bytes.hpp"
#include "transfer/exchange.hpp"
#include "transfer/verify/proof.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// Fills `out` from `offset` of the blob on; false when it can't.
using BlobReader = std::function<bool(std::uint64_t offset, MutableByteView out)>;

/// One item for each chunk, in order; the last is empty when a chunk could not be read. A false
/// state in `job.told` costs time, and changes nothing else. Memory: 256 KiB, or 16 KiB of each
/// chunk that is hashed at once.
/// @pre job.told.size() < job.count, and the chunks are the blob's
[[nodiscard]] std::vector<LinkHash> hash_links(const HashLink& job, const BlobLayout& layout,
                                               const BlobReader& read);

/// The states between the chunks of a complete blob, by one pass over it. Nothing if it cannot be
/// read or does not have the digest.
[[nodiscard]] std::optional<std::vector<Midstate>> compute_midstates(const Digest& digest,
                                                                     const BlobLayout& layout,
                                                                     const BlobReader& read);

}  // namespace waggle::transfer
