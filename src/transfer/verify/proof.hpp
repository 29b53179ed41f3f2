// How chunks prove themselves: midstate links from the initial value to the digest, and CRECs
// signed by the node that
// took a chunk from upstream. Pure functions and values. Format: docs/internals/wire-session.md.
#pragma once

#include "base/blob_layout.hpp"
#include "base/byte_views.hpp"
#include "base/crypto/identity.hpp"
#include "base/crypto/sha256.hpp"
#include "base/digest.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "transfer/exchange.hpp"

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::transfer {

// A midstate list has chunk_count - 1 entries: entry i is the state after chunk i, so chunk i + 1
// begins with it.
// Chunk 0 begins with the initial value; the last chunk, padded, ends in the digest. One chunk: an
// empty list.

/// The state that chunk `chunk` begins with. @pre list has chunk_count - 1 entries
[[nodiscard]] Midstate link_begin(std::span<const Midstate> list, ChunkIndex chunk);
/// The proof of one chunk from a list. @pre list.size() + 1 == layout.chunk_count()
[[nodiscard]] LinkProof link_proof(std::span<const Midstate> list, const BlobLayout& layout,
                                   ChunkIndex chunk);

/// Checks the bytes of a chunk as a link. False when the length is not the chunk's. Cost: one pass
/// of sha256.
[[nodiscard]] bool verify_chunk(const LinkProof& proof, const Digest& digest,
                                const BlobLayout& layout, ChunkIndex chunk, ByteViews parts);
[[nodiscard]] inline bool verify_chunk(const LinkProof& proof, const Digest& digest,
                                       const BlobLayout& layout, ChunkIndex chunk, ByteView bytes) {
  return verify_chunk(proof, digest, layout, chunk, ByteViews(&bytes, 1));
}

/// What HashLink asks for: the state after the chunk, or the digest of the blob when it is the
/// last.
struct LinkHash {
  std::optional<Midstate> end;
  std::optional<Digest> digest;
};
/// @pre bytes.size() is the chunk's size
[[nodiscard]] LinkHash hash_link(const Midstate& begin, const BlobLayout& layout, ChunkIndex chunk,
                                 ByteView bytes);
/// The same, of a hash that began with the state before the chunk and has had all its bytes.
[[nodiscard]] LinkHash end_link(const Sha256& hash, const BlobLayout& layout, ChunkIndex chunk);

/// BLAKE3 of a block, or of a blob's head: a tenth of the cost of sha256 where the processor has no
/// instructions for that.
[[nodiscard]] ChunkHash block_hash(ByteView bytes);
/// One for each limits::block_bytes of the chunk.
[[nodiscard]] std::vector<ChunkHash> block_hashes(ByteView chunk);
/// What a CREC carries: BLAKE3 of the hashes of the chunk's blocks. Who has these, too, can tell
/// which block is wrong.
[[nodiscard]] ChunkHash chunk_hash(std::span<const ChunkHash> blocks);

/// What a CREC is about: a chunk, or the blob's first limits::block_bytes (`is_head`, chunk 0).
struct CrecSubject {
  std::string_view cluster;
  std::string_view origin;
  Digest digest;
  std::uint64_t size = 0;
  ChunkIndex chunk{};
  bool is_head = false;
};
/// A signed statement "upstream gave me this chunk". @source docs/internals/verification.md
struct Crec {
  ChunkHash hash{};
  NodePublicKey signer;
  Signature signature;
  /// When the signer knew the state that the chunk begins with. Who knows it, too, checks the chunk
  /// and continues the blob's own proof in one go.
  std::optional<LinkProof> link{};
  bool operator==(const Crec&) const = default;

  /// Cost about 36 us.
  [[nodiscard]] static Crec make(const Identity& identity, const CrecSubject& subject,
                                 const ChunkHash& hash,
                                 const std::optional<LinkProof>& link = std::nullopt);
  /// Cost about 100 us: check once, keep the verdict.
  [[nodiscard]] bool is_valid(const CrecSubject& subject) const;
  /// 129 bytes: format (4), hash, signer, signature; then the link. Kept in journals.
  [[nodiscard]] Bytes to_record() const;
  /// malformed when the length differs.
  [[nodiscard]] static Result<Crec> from_record(ByteView record);
};

struct CrecMessage;
[[nodiscard]] Crec crec_of(const CrecMessage& message);

/// Signs the chunks of one blob. It owns what it needs, so any thread may use it.
struct CrecSigner {
  Identity identity;
  std::string cluster;
  std::string origin;
  Digest digest;
  std::uint64_t size = 0;

  /// The CREC of a chunk whose blocks have these hashes.
  [[nodiscard]] Crec sign(ChunkIndex chunk, std::span<const ChunkHash> blocks,
                          const std::optional<LinkProof>& link = std::nullopt) const;
};

/// A link in messages and records: 64 bytes, begin and end; 32, begin alone, of a blob's last
/// chunk; 0 without a link.
[[nodiscard]] Bytes link_to_wire(const std::optional<LinkProof>& link);
/// malformed when it has another length.
[[nodiscard]] Result<std::optional<LinkProof>> link_from_wire(ByteView bytes);

/// The link of bytes that hash so from `begin` on; nullopt when it is the last, and ends in another
/// digest.
[[nodiscard]] std::optional<LinkProof> link_of(const Midstate& begin, const LinkHash& hash,
                                               const Digest& digest);
/// The link of a chunk's true bytes; nullopt when the last does not end in the digest, or the bytes
/// are not as many as the chunk has.
[[nodiscard]] std::optional<LinkProof> make_link(const Midstate& begin, const Digest& digest,
                                                 const BlobLayout& layout, ChunkIndex chunk,
                                                 ByteView bytes);

/// What VerifyChunk asks for, but for the storing.
struct CheckedChunk {
  ChunkVerdict verdict{};
  std::vector<ChunkHash> blocks;  ///< as Exchange::chunk_verified wants them
};
/// A chunk's bytes as far as a proof sees them.
struct ChunkHasher {
  std::function<bool(const LinkProof&)> links;  ///< whether this is their link
  std::function<std::vector<ChunkHash>()> blocks;
};
/// One pass of sha256 for a link, or a CREC whose link follows; else one of BLAKE3. Both when the
/// hashes are wanted or the bytes are wrong.
[[nodiscard]] CheckedChunk check_chunk(const ChunkProof& proof, bool want_hashes,
                                       const ChunkHasher& bytes);

/// A prover's statement "this list links the blob". The list itself is checked link by link.
struct ListSignature {
  NodePublicKey prover;
  Signature signature;
  bool operator==(const ListSignature&) const = default;

  [[nodiscard]] static ListSignature make(const Identity& identity, std::string_view cluster,
                                          const Digest& digest, std::uint64_t size,
                                          std::span<const Midstate> list);
  [[nodiscard]] bool is_valid(std::string_view cluster, const Digest& digest, std::uint64_t size,
                              std::span<const Midstate> list) const;
};

/// BLAKE2b-256 of a list: names it in signatures and when provers are compared.
[[nodiscard]] std::array<std::byte, 32> list_hash(std::span<const Midstate> list);

}  // namespace waggle::transfer
