// ChunkAssembler: the chunk buffers that one swarm is filling, and the set of missing chunks that
// have no source yet.
#include "transfer/pull/chunk_assembler.hpp"

#include "base/assert.hpp"

namespace waggle::transfer {

ChunkAssembler::ChunkAssembler(const BlobState& blob, const FetchTable& fetches, PendingWork& work,
                               OutputQueue& out, Tally& buffered_bytes)
    : blob_(blob), fetches_(fetches), work_(work), out_(out), downloads_(buffered_bytes) {}

Download& ChunkAssembler::start(TimePoint now, SessionId source, const NodeId& node,
                                ChunkIndex chunk, TimePoint deadline) {
  const auto size = static_cast<std::uint32_t>(blob_.layout().chunk_size(chunk));
  downloads_.start(source, node, chunk, size, now, deadline);
  if (!unassigned_.reset(to_value(chunk)) && source != piece_source) ++out_.stats().hedges_peer;
  return *downloads_.find(source, chunk);
}

std::optional<Download> ChunkAssembler::take_submitted(SessionId source, ChunkIndex chunk) {
  const Download* found = downloads_.find(source, chunk);
  // The driver keeps a buffer of pieces until it is told to drop it.
  if (found == nullptr && source == piece_source) out_.emit(DropBuffer{blob_.id(), chunk, source});
  if (found == nullptr || !found->submitted) return std::nullopt;
  return downloads_.remove(source, chunk);
}

void ChunkAssembler::make_late(SessionId source, ChunkIndex chunk) {
  ++out_.stats().request_timeouts;
  downloads_.make_late(source, chunk);
  refresh(chunk);
}

void ChunkAssembler::drop(SessionId source, ChunkIndex chunk) {
  if (downloads_.find(source, chunk) == nullptr) return;
  downloads_.remove(source, chunk);
  out_.emit(DropBuffer{blob_.id(), chunk, source});
  refresh(chunk);
}

void ChunkAssembler::cancel(SessionId source, ChunkIndex chunk) {
  const bool is_complete = downloads_.find(source, chunk)->state == Download::State::verifying;
  if (!is_complete && out_.sessions().find(source) != nullptr)
    out_.send(source, CancelMessage{blob_.tag(), chunk});
  drop(source, chunk);
}

void ChunkAssembler::cancel_all_sources(ChunkIndex chunk) {
  for (const SessionId source : downloads_.sources_of(chunk)) cancel(source, chunk);
}

void ChunkAssembler::cancel_pulls(ChunkIndex chunk) {
  for (const SessionId source : downloads_.sources_of(chunk)) {
    if (source != piece_source && find(source, chunk)->state != Download::State::verifying)
      cancel(source, chunk);
  }
}

void ChunkAssembler::drop_all() {
  while (!downloads_.empty()) {
    const auto [source, chunk] = downloads_.all().begin()->first;
    drop(source, chunk);
  }
}

bool ChunkAssembler::send_requests(TimePoint now, SessionId session, bool crec_wanted) {
  const Session& entry = *out_.sessions().find(session);
  while (entry.asked_blocks.count() < limits::requests_per_peer_max) {
    const auto block = downloads_.next_request(session);
    if (!block) return true;
    const RequestMessage request{blob_.tag(), block->chunk, block->offset, block->length,
                                 crec_wanted};
    find(session, block->chunk)->slots.add(out_.send_request(now, session, request));
  }
  return false;
}

Downloads::Block ChunkAssembler::receive_block(SessionId session, const BlockFrame& frame) {
  const auto result = downloads_.block(session, frame.chunk, frame.offset, frame.length);
  if (result == Downloads::Block::unwanted) ++out_.stats().duplicate_blocks;
  return result;
}

bool ChunkAssembler::awaits_batch(SessionId session) const {
  const Session* entry = out_.sessions().find(session);
  WAGGLE_ASSERT(entry != nullptr);
  return entry->asked_blocks.count() > limits::requests_per_peer_max / 4 * 3 &&
         downloads_.active_of(session) > 0;
}

void ChunkAssembler::refresh(ChunkIndex chunk) {
  if (has_source(chunk)) {
    mark_assigned(chunk);
  } else if (unassigned_.set(to_value(chunk))) {
    work_.wake_all_peers();
  }
}

void ChunkAssembler::refresh(std::uint32_t first, std::uint32_t end) {
  for (std::uint32_t i = first; i < end; ++i) refresh(ChunkIndex{i});
}

bool ChunkAssembler::is_lagging(TimePoint now, ChunkIndex chunk, Duration patience) const {
  const auto sources = downloads_.sources_of(chunk);
  if (sources.size() != 1 || sources.front() == piece_source) return false;
  const Download& download = *find(sources.front(), chunk);
  return now - download.started >= patience &&
         2 * download.received.count() < download.received.size();
}

void ChunkAssembler::check_invariants() const {
  downloads_.check_invariants();
  for (std::uint32_t i = 0; i < blob_.have().size(); ++i) {
    const ChunkIndex chunk{i};
    WAGGLE_ASSERT(unassigned_.test(i) != has_source(chunk));
    WAGGLE_ASSERT(downloads_.active_sources_of(chunk) <= 3);  // two peers, and the pieces
    if (blob_.has(chunk)) WAGGLE_ASSERT(downloads_.sources_of(chunk).empty());
  }
}

bool ChunkAssembler::has_source(ChunkIndex chunk) const {
  const std::uint32_t i = to_value(chunk);
  return blob_.have().test(i) || downloads_.live_sources_of(chunk) > 0 || fetches_.covers(i, false);
}

}  // namespace waggle::transfer
