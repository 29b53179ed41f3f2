// Signed messages are msgpack arrays that open with their domain, so that no statement can stand
// for another.
#include "transfer/verify/proof.hpp"

#include "base/assert.hpp"
#include "base/crypto/keys.hpp"
#include "base/msg.hpp"
#include "transfer/session/session_message.hpp"

#include <blake3.h>

#include <algorithm>

namespace waggle::transfer {
namespace {

constexpr std::size_t record_bytes = 129;  ///< and the link
constexpr std::byte record_format{4};      ///< of waggle-crec-4

bool is_last(const BlobLayout& layout, ChunkIndex chunk) {
  return to_value(chunk) + 1 == layout.chunk_count();
}

Bytes crec_message(const CrecSubject& subject, const ChunkHash& hash,
                   const std::optional<LinkProof>& link) {
  MsgWriter out;
  out.array(8).str(subject.is_head ? "waggle-head-4" : "waggle-crec-4");
  out.str(subject.cluster).str(subject.origin);
  out.bin(subject.digest.to_wire()).uint(subject.size).uint(to_value(subject.chunk)).bin(hash);
  return out.bin(link_to_wire(link)).take();
}

Bytes list_message(std::string_view cluster, const Digest& digest, std::uint64_t size,
                   std::span<const Midstate> list) {
  MsgWriter out;
  out.array(5).str("waggle-mids-1").str(cluster).bin(digest.to_wire()).uint(size);
  out.bin(list_hash(list));
  return out.take();
}

}  // namespace

ChunkHash block_hash(ByteView bytes) {
  blake3_hasher hasher;
  blake3_hasher_init(&hasher);
  blake3_hasher_update(&hasher, bytes.data(), bytes.size());
  ChunkHash hash{};
  blake3_hasher_finalize(&hasher, reinterpret_cast<std::uint8_t*>(hash.data()), hash.size());
  return hash;
}

std::vector<ChunkHash> block_hashes(ByteView chunk) {
  std::vector<ChunkHash> hashes;
  for (std::size_t at = 0; at < chunk.size(); at += block_bytes) {
    hashes.push_back(
        block_hash(chunk.subspan(at, std::min<std::size_t>(block_bytes, chunk.size() - at))));
  }
  return hashes;
}

ChunkHash chunk_hash(std::span<const ChunkHash> blocks) {
  return block_hash(std::as_bytes(blocks));
}

Midstate link_begin(std::span<const Midstate> list, ChunkIndex chunk) {
  if (to_value(chunk) == 0) return sha256_initial_midstate();
  WAGGLE_ASSERT(to_value(chunk) <= list.size());
  return list[to_value(chunk) - 1];
}

LinkProof link_proof(std::span<const Midstate> list, const BlobLayout& layout, ChunkIndex chunk) {
  WAGGLE_ASSERT(list.size() + 1 == layout.chunk_count());
  LinkProof proof{.begin = link_begin(list, chunk), .is_last = is_last(layout, chunk)};
  if (!proof.is_last) proof.end = list[to_value(chunk)];
  return proof;
}

LinkHash hash_link(const Midstate& begin, const BlobLayout& layout, ChunkIndex chunk,
                   ByteView bytes) {
  WAGGLE_ASSERT(bytes.size() == layout.chunk_size(chunk));
  Sha256 hash(begin, layout.chunk_offset(chunk));
  hash.update(bytes);
  return end_link(hash, layout, chunk);
}

LinkHash end_link(const Sha256& hash, const BlobLayout& layout, ChunkIndex chunk) {
  if (is_last(layout, chunk)) return {.end = std::nullopt, .digest = hash.finish()};
  return {.end = hash.midstate(), .digest = std::nullopt};
}

bool verify_chunk(const LinkProof& proof, const Digest& digest, const BlobLayout& layout,
                  ChunkIndex chunk, ByteViews parts) {
  if (total_size(parts) != layout.chunk_size(chunk)) return false;
  if (proof.is_last != is_last(layout, chunk)) return false;
  Sha256 state(proof.begin, layout.chunk_offset(chunk));
  for (const ByteView part : parts) state.update(part);
  const LinkHash hash = end_link(state, layout, chunk);
  return proof.is_last ? hash.digest == digest : hash.end == proof.end;
}

std::optional<LinkProof> link_of(const Midstate& begin, const LinkHash& hash,
                                 const Digest& digest) {
  if (hash.end) return LinkProof{.begin = begin, .end = *hash.end};
  if (hash.digest != digest) return std::nullopt;
  return LinkProof{.begin = begin, .end = {}, .is_last = true};
}

std::optional<LinkProof> make_link(const Midstate& begin, const Digest& digest,
                                   const BlobLayout& layout, ChunkIndex chunk, ByteView bytes) {
  const bool is_chunk =
      to_value(chunk) < layout.chunk_count() && bytes.size() == layout.chunk_size(chunk);
  if (!is_chunk) return std::nullopt;
  return link_of(begin, hash_link(begin, layout, chunk, bytes), digest);
}

CheckedChunk check_chunk(const ChunkProof& proof, bool want_hashes, const ChunkHasher& bytes) {
  const auto* crec = std::get_if<CrecProof>(&proof);
  const auto link = crec == nullptr ? std::optional(std::get<LinkProof>(proof)) : crec->link;
  const bool by_link = crec == nullptr || crec->follows;
  const bool is_linked = by_link && bytes.links(*link);
  if (is_linked && !want_hashes) return {ChunkVerdict::ok, {}};
  CheckedChunk result{ChunkVerdict::ok, bytes.blocks()};
  const bool is_hashed = crec == nullptr ? is_linked : chunk_hash(result.blocks) == crec->hash;
  if (by_link ? is_linked != is_hashed : !is_hashed && link && bytes.links(*link)) {
    result.verdict = ChunkVerdict::contradiction;
  } else if (!is_hashed) {
    result.verdict = ChunkVerdict::mismatch;
  }
  return result;
}

Bytes link_to_wire(const std::optional<LinkProof>& link) {
  Bytes bytes;
  if (!link) return bytes;
  append(bytes, link->begin.bytes);
  if (!link->is_last) append(bytes, link->end.bytes);
  return bytes;
}

Result<std::optional<LinkProof>> link_from_wire(ByteView bytes) {
  constexpr std::size_t state_bytes = sizeof(Midstate);
  if (bytes.empty()) return std::optional<LinkProof>{};
  if (bytes.size() != state_bytes && bytes.size() != 2 * state_bytes) return BaseError::malformed;
  LinkProof link{.begin = {}, .end = {}, .is_last = bytes.size() == state_bytes};
  std::copy_n(bytes.begin(), state_bytes, link.begin.bytes.begin());
  if (!link.is_last) std::copy_n(bytes.begin() + state_bytes, state_bytes, link.end.bytes.begin());
  return std::optional(link);
}

Crec Crec::make(const Identity& identity, const CrecSubject& subject, const ChunkHash& hash,
                const std::optional<LinkProof>& link) {
  return {hash, identity.public_key(), identity.sign(crec_message(subject, hash, link)), link};
}

Crec crec_of(const CrecMessage& message) {
  return {message.hash, message.signer, message.signature, message.link};
}

Crec CrecSigner::sign(ChunkIndex chunk, std::span<const ChunkHash> blocks,
                      const std::optional<LinkProof>& link) const {
  return Crec::make(identity, {cluster, origin, digest, size, chunk}, chunk_hash(blocks), link);
}

bool Crec::is_valid(const CrecSubject& subject) const {
  return verify_signature(signer, crec_message(subject, hash, link), signature);
}

Bytes Crec::to_record() const {
  Bytes record;
  record.reserve(record_bytes);
  record.push_back(record_format);
  append(record, hash);
  append(record, signer.bytes);
  append(record, signature.bytes);
  append(record, link_to_wire(link));
  return record;
}

Result<Crec> Crec::from_record(ByteView record) {
  if (record.size() < record_bytes || record.front() != record_format) return BaseError::malformed;
  const auto link = link_from_wire(record.subspan(record_bytes));
  if (!link) return link.error();
  Crec crec;
  crec.link = *link;
  std::copy_n(record.begin() + 1, 32, crec.hash.begin());
  std::copy_n(record.begin() + 33, 32, crec.signer.bytes.begin());
  std::copy_n(record.begin() + 65, 64, crec.signature.bytes.begin());
  return crec;
}

ListSignature ListSignature::make(const Identity& identity, std::string_view cluster,
                                  const Digest& digest, std::uint64_t size,
                                  std::span<const Midstate> list) {
  return {identity.public_key(), identity.sign(list_message(cluster, digest, size, list))};
}

bool ListSignature::is_valid(std::string_view cluster, const Digest& digest, std::uint64_t size,
                             std::span<const Midstate> list) const {
  return verify_signature(prover, list_message(cluster, digest, size, list), signature);
}

std::array<std::byte, 32> list_hash(std::span<const Midstate> list) {
  Bytes joined;
  joined.reserve(list.size() * 32);
  for (const Midstate& midstate : list) append(joined, midstate.bytes);
  std::array<std::byte, 32> hash{};
  blake2b(hash, joined);
  return hash;
}

}  // namespace waggle::transfer
