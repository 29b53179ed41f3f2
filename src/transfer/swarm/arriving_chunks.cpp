// The buffers themselves are the assembler's, so that they count against the node's memory.
#include "transfer/swarm/arriving_chunks.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "transfer/map_helpers.hpp"

namespace waggle::transfer {

std::vector<ChunkIndex> ArrivingChunks::chunks() const {
  std::vector<ChunkIndex> all;
  for (const auto& [chunk, entry] : chunks_) all.push_back(chunk);
  return all;
}

const Crec* ArrivingChunks::pending_crec(ChunkIndex chunk) const {
  if (const EarlyCrec* early = find_in(early_crecs_, chunk)) return &early->crec;
  const Download* pending = download(chunk);
  return pending != nullptr && pending->crec ? &*pending->crec : nullptr;
}

bool ArrivingChunks::is_flowing(TimePoint now, ChunkIndex chunk, Duration gap) const {
  const Chunk* entry = find_in(chunks_, chunk);
  return entry != nullptr && now - entry->touched < gap;
}

bool ArrivingChunks::is_pull_only(ChunkIndex chunk) const {
  const unsigned* failures = find_in(failures_, chunk);
  return failures != nullptr && *failures >= tuning_.failures_max;
}

// Some buffers are reserved for what this node requests whole.
bool ArrivingChunks::has_room(ChunkIndex chunk) const {
  return assembler_.node_buffered_bytes() + blob_.layout().chunk_size(chunk) <=
         tuning_.buffer_bytes_max;
}

bool ArrivingChunks::begin(TimePoint now, ChunkIndex chunk, std::uint32_t unit) {
  if (is_pull_only(chunk) || !has_room(chunk)) return false;
  const auto [entry, is_new] = chunks_.try_emplace(chunk);
  WAGGLE_ASSERT(is_new);
  Download& started = restart(now, chunk, unit);
  if (auto early = early_crecs_.extract(chunk)) {
    entry->second.block_hashes = std::move(early.mapped().block_hashes);
    started.crec = early.mapped().crec;
  }
  return true;
}

Download& ArrivingChunks::restart(TimePoint now, ChunkIndex chunk, std::uint32_t unit) {
  chunks_.at(chunk).touched = now;
  Download& started = assembler_.start(now, relay_source, NodeId{}, chunk, TimePoint::max());
  started.set_unit(unit);
  started.next_block = static_cast<std::uint32_t>(started.received.size());
  return started;
}

void ArrivingChunks::touch(TimePoint now, ChunkIndex chunk) {
  if (Chunk* entry = find_in(chunks_, chunk)) entry->touched = now;
}

bool ArrivingChunks::add(ChunkIndex chunk, std::uint32_t offset, std::uint32_t length) {
  return assembler_.add_block(relay_source, chunk, offset, length) == Downloads::Block::complete;
}

bool ArrivingChunks::attest(ChunkIndex chunk, const Crec& crec,
                            const std::vector<ChunkHash>& block_hashes) {
  Download* pending = download(chunk);
  if (pending == nullptr && early_crecs_.size() < limits::relay_early_crecs_max)
    early_crecs_.try_emplace(chunk, EarlyCrec{crec, block_hashes});
  if (pending == nullptr || pending->submitted || pending->crec) return false;
  pending->crec = crec;
  chunks_.at(chunk).block_hashes = block_hashes;
  return true;
}

void ArrivingChunks::set_block_hashes(ChunkIndex chunk, std::span<const ChunkHash> hashes) {
  Chunk* entry = find_in(chunks_, chunk);
  if (entry != nullptr && !hashes.empty()) entry->block_hashes.assign(hashes.begin(), hashes.end());
}

void ArrivingChunks::end(ChunkIndex chunk) {
  chunks_.erase(chunk);
  early_crecs_.erase(chunk);
}

void ArrivingChunks::discard(ChunkIndex chunk) {
  end(chunk);
  drop_download(chunk);
  assembler_.refresh(chunk);
}

void ArrivingChunks::count_failure(ChunkIndex chunk, bool are_blocks_known) {
  unsigned& failures = failures_[chunk];
  failures = are_blocks_known ? failures + 1 : tuning_.failures_max;
}

void ArrivingChunks::reset() {
  chunks_.clear();
  early_crecs_.clear();
  failures_.clear();
}

void ArrivingChunks::check_invariants() const {
  for (const auto& [chunk, entry] : chunks_) WAGGLE_ASSERT(download(chunk) != nullptr);
  WAGGLE_ASSERT(early_crecs_.size() <= limits::relay_early_crecs_max);
}

}  // namespace waggle::transfer
