// The buffers themselves are the assembler's, so that they count against the node's memory.
#include "transfer/swarm/arriving_chunks.hpp"

#include "base/assert.hpp"
#include "transfer/map_helpers.hpp"

namespace waggle::transfer {

std::vector<ChunkIndex> ArrivingChunks::chunks() const {
  std::vector<ChunkIndex> all;
  for (const auto& [chunk, touched] : touched_) all.push_back(chunk);
  return all;
}

const Crec* ArrivingChunks::pending_crec(ChunkIndex chunk) const {
  const Download* pending = download(chunk);
  return pending != nullptr && pending->crec ? &*pending->crec : nullptr;
}

bool ArrivingChunks::is_flowing(TimePoint now, ChunkIndex chunk, Duration gap) const {
  const TimePoint* touched = find_in(touched_, chunk);
  return touched != nullptr && now - *touched < gap;
}

bool ArrivingChunks::is_pull_only(ChunkIndex chunk) const {
  const Retry* retry = find_in(failures_, chunk);
  return retry != nullptr && *retry == Retry::whole;
}

bool ArrivingChunks::begin(TimePoint now, ChunkIndex chunk) {
  const std::uint64_t bytes = assembler_.node_buffered_bytes() + blob_.layout().chunk_size(chunk);
  if (is_pull_only(chunk) || bytes > tuning_.buffer_bytes_max) return false;
  const bool is_new = touched_.emplace(chunk, now).second;
  WAGGLE_ASSERT(is_new);
  Download& started = assembler_.start(now, piece_source, NodeId{}, chunk, TimePoint::max());
  started.set_unit(cell_bytes);
  started.next_block = static_cast<std::uint32_t>(started.received.size());
  return true;
}

void ArrivingChunks::add(TimePoint now, ChunkIndex chunk, std::uint32_t first, std::uint32_t end) {
  last_piece_ = touched_.at(chunk) = now;
  const Download& growing = *download(chunk);
  for (std::uint32_t cell = first; cell < end; ++cell)
    assembler_.add_block(piece_source, chunk, cell * cell_bytes, growing.block_length(cell));
}

void ArrivingChunks::discard(ChunkIndex chunk) {
  end(chunk);
  assembler_.drop(piece_source, chunk);
  assembler_.refresh(chunk);
}

void ArrivingChunks::reset() {
  touched_.clear();
  failures_.clear();
}

void ArrivingChunks::check_invariants() const {
  for (const auto& [chunk, touched] : touched_) WAGGLE_ASSERT(download(chunk) != nullptr);
}

}  // namespace waggle::transfer
