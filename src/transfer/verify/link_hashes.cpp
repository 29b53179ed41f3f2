// What was hashed from a state that a peer told counts only when the chunk before ended in it.
#include "transfer/verify/link_hashes.hpp"

#include "base/crypto/hinted_lanes.hpp"

#include <algorithm>
#include <optional>

namespace waggle::transfer {
namespace {

constexpr std::size_t slice_bytes = 16 * limits::KiB;
constexpr std::size_t serial_slice_bytes = 256 * limits::KiB;
constexpr std::size_t slice_gap = 64;  // else all slices would fall on the same lines of the cache

/// Where each of the first chunks ends if those before it end as told; empty when they could not be
/// read. The blob's last chunk is not among them: it may be shorter, and ends in the digest.
std::optional<HintedLanes> ends_as_told(const HashLink& job, const BlobLayout& layout,
                                        const BlobReader& read) {
  const std::uint32_t whole = layout.chunk_count() - 1 - to_value(job.chunk);
  const std::size_t count = std::min<std::size_t>({job.told.size() + 1, whole, sha256_lanes_max});
  if (job.told.empty() || count == 0) return {};
  HintedLanes lanes(job.begin, std::span(job.told).first(count - 1));
  Bytes slices(count * (slice_bytes + slice_gap));
  for (std::uint64_t at = 0; at < layout.chunk_bytes(); at += slice_bytes) {
    for (std::size_t i = 0; i < count; ++i) {
      const ChunkIndex chunk{to_value(job.chunk) + static_cast<std::uint32_t>(i)};
      const auto slice =
          MutableByteView(slices).subspan(i * (slice_bytes + slice_gap), slice_bytes);
      if (!read(layout.chunk_offset(chunk) + at, slice)) return {};
    }
    lanes.update(slices, slice_bytes, slice_bytes + slice_gap);
  }
  return lanes;
}

/// Empty when the chunk could not be read. In slices, which stay in the processor's cache.
LinkHash hash_stored(const Midstate& begin, const BlobLayout& layout, ChunkIndex chunk,
                     const BlobReader& read) {
  Sha256 hash(begin, layout.chunk_offset(chunk));
  Bytes slice(std::min<std::uint64_t>(serial_slice_bytes, layout.chunk_size(chunk)));
  for (std::uint64_t at = 0; at < layout.chunk_size(chunk); at += slice.size()) {
    slice.resize(std::min<std::uint64_t>(slice.size(), layout.chunk_size(chunk) - at));
    if (!read(layout.chunk_offset(chunk) + at, slice)) return {};
    hash.update(slice);
  }
  return end_link(hash, layout, chunk);
}

}  // namespace

std::vector<LinkHash> hash_links(const HashLink& job, const BlobLayout& layout,
                                 const BlobReader& read) {
  const auto lanes = ends_as_told(job, layout, read);
  std::vector<LinkHash> links;
  Midstate begin = job.begin;
  for (std::uint32_t i = 0; i < job.count; ++i) {
    const ChunkIndex chunk{to_value(job.chunk) + i};
    LinkHash link;
    if (lanes) link.end = lanes->end_of(i, begin);
    if (!link.end) link = hash_stored(begin, layout, chunk, read);
    links.push_back(link);
    if (!link.end) break;  // the last, or not to be read
    begin = *link.end;
  }
  return links;
}

std::optional<std::vector<Midstate>> compute_midstates(const Digest& digest,
                                                       const BlobLayout& layout,
                                                       const BlobReader& read) {
  const HashLink job{.begin = sha256_initial_midstate(), .count = layout.chunk_count()};
  const std::vector<LinkHash> links = hash_links(job, layout, read);
  if (links.back().digest != digest) return std::nullopt;
  std::vector<Midstate> midstates;
  for (const LinkHash& link : std::span(links).first(links.size() - 1))
    midstates.push_back(*link.end);
  return midstates;
}

}  // namespace waggle::transfer
