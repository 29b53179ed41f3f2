// Symbolic content: a blob is a name and a size, a chunk's bytes are a variant number (0 = the true
// ones), and hashes are functions of both. Verdicts follow from them as they would from real bytes.
#pragma once

#include "base/blob_layout.hpp"
#include "base/bytes.hpp"
#include "base/crypto/sha256.hpp"
#include "base/digest.hpp"
#include "base/ids.hpp"
#include "transfer/exchange.hpp"
#include "transfer/verify/proof.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace waggle::sim {

using Variant = std::uint32_t;
inline constexpr Variant true_bytes = 0;

struct Blob {
  Digest digest;
  std::uint64_t size = 0;
  [[nodiscard]] BlobLayout layout() const { return BlobLayout(size); }
};

/// The blob of this name.
[[nodiscard]] Blob make_blob(const std::string& name, std::uint64_t size);

/// Whether `chunk` covers the same bytes when the blob is taken for `other_size` bytes long.
[[nodiscard]] bool same_chunk(const Blob& blob, std::uint64_t other_size, ChunkIndex chunk);

/// Hash of a block's bytes, symbolically: it says what they are.
[[nodiscard]] transfer::ChunkHash block_hash(const Digest& blob, ChunkIndex chunk,
                                             std::uint32_t block, Variant variant);
/// What lies in each block of a buffer.
class BlockVariants {
 public:
  BlockVariants(Variant all = true_bytes) : all_(all) {}  // NOLINT(google-explicit-constructor)
  /// A part of a block: the worst counts. @param is_first  it replaces what is there
  void put(std::uint32_t block, Variant variant, bool is_first);
  [[nodiscard]] Variant at(std::uint32_t block) const;
  /// nullopt: different ones.
  [[nodiscard]] std::optional<Variant> of_chunk(std::size_t blocks) const;

 private:
  Variant all_;
  std::map<std::uint32_t, Variant> blocks_;
};

/// Those of a chunk.
[[nodiscard]] std::vector<transfer::ChunkHash> block_hashes(const Digest& blob,
                                                            const BlobLayout& layout,
                                                            ChunkIndex chunk,
                                                            const BlockVariants& variants);
/// The midstate before chunk `chunk` of the true blob; chunk 0's is the real initial value.
[[nodiscard]] Midstate true_midstate(const Digest& blob, std::uint32_t chunk);
/// The list a prover of the true blob has.
[[nodiscard]] std::vector<Midstate> true_midstates(const Blob& blob);

/// What hashing (blob, chunk, variant) from `begin` gives: the next true midstate (or the digest at
/// the end) when everything is true, something else otherwise.
[[nodiscard]] transfer::LinkHash hash_link(const Digest& blob, const BlobLayout& layout,
                                           ChunkIndex chunk, Variant variant,
                                           const Midstate& begin);
/// What a node that took this from upstream signs, when it knows the state before the chunk.
[[nodiscard]] std::optional<transfer::LinkProof> link_of(const Digest& blob,
                                                         const BlobLayout& layout, ChunkIndex chunk,
                                                         Variant variant,
                                                         const std::optional<Midstate>& before);
/// What VerifyChunk finds.
[[nodiscard]] transfer::CheckedChunk check_chunk(const transfer::VerifyChunk& verify,
                                                 const Digest& blob, const BlobLayout& layout,
                                                 const BlockVariants& variants);

}  // namespace waggle::sim
