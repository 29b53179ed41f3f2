// Symbolic hashes: sha256 over a description of what would be hashed.
#include "sim/content.hpp"

#include "transfer/verify/proof.hpp"

#include <algorithm>
#include <array>
#include <cstring>

namespace waggle::sim {
namespace {

std::array<std::byte, 32> describe(const std::string& text) {
  const Digest digest = sha256_of(as_bytes(text));
  std::array<std::byte, 32> out{};
  std::copy(digest.bytes().begin(), digest.bytes().end(), out.begin());
  return out;
}

}  // namespace

Blob make_blob(const std::string& name, std::uint64_t size) {
  return {sha256_of(as_bytes(name + "/" + std::to_string(size))), size};
}

bool same_chunk(const Blob& blob, std::uint64_t other_size, ChunkIndex chunk) {
  if (blob.size == other_size) return true;
  const BlobLayout one = blob.layout();
  const BlobLayout other(other_size);
  const std::uint32_t index = to_value(chunk);
  return index < one.chunk_count() && index < other.chunk_count() &&
         one.chunk_offset(chunk) == other.chunk_offset(chunk) &&
         one.chunk_size(chunk) == other.chunk_size(chunk);
}

transfer::ChunkHash block_hash(const Digest& blob, ChunkIndex chunk, std::uint32_t block,
                               Variant variant) {
  transfer::ChunkHash hash{};
  const std::array<std::uint32_t, 3> numbers{to_value(chunk), block, variant};
  static_assert(sizeof(numbers) < sizeof(hash));
  std::memcpy(hash.data(), numbers.data(), sizeof(numbers));
  std::copy_n(blob.bytes().begin(), sizeof(hash) - sizeof(numbers), hash.begin() + sizeof(numbers));
  return hash;
}

void BlockVariants::put(std::uint32_t block, Variant variant, bool is_first) {
  Variant& here = blocks_.try_emplace(block, variant).first->second;
  here = is_first ? variant : std::max(here, variant);
}

Variant BlockVariants::at(std::uint32_t block) const {
  const auto found = blocks_.find(block);
  return found == blocks_.end() ? all_ : found->second;
}

std::optional<Variant> BlockVariants::of_chunk(std::size_t blocks) const {
  for (std::uint32_t i = 1; i < blocks; ++i) {
    if (at(i) != at(0)) return std::nullopt;
  }
  return at(0);
}

std::vector<transfer::ChunkHash> block_hashes(const Digest& blob, const BlobLayout& layout,
                                              ChunkIndex chunk, const BlockVariants& variants) {
  std::vector<transfer::ChunkHash> hashes;
  for (std::uint32_t i = 0; i * std::uint64_t{transfer::block_bytes} < layout.chunk_size(chunk);
       ++i)
    hashes.push_back(block_hash(blob, chunk, i, variants.at(i)));
  return hashes;
}

Midstate true_midstate(const Digest& blob, std::uint32_t chunk) {
  if (chunk == 0) return sha256_initial_midstate();
  return {describe("midstate " + blob.hex() + " " + std::to_string(chunk))};
}

std::vector<Midstate> true_midstates(const Blob& blob) {
  std::vector<Midstate> list;
  for (std::uint32_t i = 1; i < blob.layout().chunk_count(); ++i)
    list.push_back(true_midstate(blob.digest, i));
  return list;
}

transfer::LinkHash hash_link(const Digest& blob, const BlobLayout& layout, ChunkIndex chunk,
                             Variant variant, const Midstate& begin) {
  const std::uint32_t index = to_value(chunk);
  const bool is_last = index + 1 == layout.chunk_count();
  if (variant == true_bytes && begin == true_midstate(blob, index)) {
    if (is_last) return {std::nullopt, blob};
    return {true_midstate(blob, index + 1), std::nullopt};
  }
  const auto wrong = describe("wrong " + blob.hex() + " " + std::to_string(index) + " " +
                              std::to_string(variant) + " " + to_hex(begin.bytes));
  if (is_last) return {std::nullopt, Digest(DigestAlgorithm::sha256, wrong)};
  return {Midstate{wrong}, std::nullopt};
}

std::optional<transfer::LinkProof> link_of(const Digest& blob, const BlobLayout& layout,
                                           ChunkIndex chunk, Variant variant,
                                           const std::optional<Midstate>& before) {
  if (!before) return std::nullopt;
  return transfer::link_of(*before, hash_link(blob, layout, chunk, variant, *before), blob);
}

transfer::CheckedChunk check_chunk(const transfer::VerifyChunk& verify, const Digest& blob,
                                   const BlobLayout& layout, const BlockVariants& variants) {
  auto blocks = block_hashes(blob, layout, verify.chunk, variants);
  const auto variant = variants.of_chunk(blocks.size());
  const auto links = [&](const transfer::LinkProof& link) {
    return variant && link_of(blob, layout, verify.chunk, *variant, link.begin) == link;
  };
  return transfer::check_chunk(verify.proof, verify.want_hashes, {links, [&] { return blocks; }});
}

}  // namespace waggle::sim
