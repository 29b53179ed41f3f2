// The chunk buffers that one swarm is filling, and the set of missing chunks that have no source
// yet.
#pragma once

#include "base/bitfield.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/pull/downloads.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/pending_work.hpp"

#include <cstdint>
#include <optional>

namespace waggle::transfer {

/// Keeps the set of unassigned chunks in step with its downloads.
class ChunkAssembler {
 public:
  ChunkAssembler(const BlobState& blob, const FetchTable& fetches, PendingWork& work,
                 OutputQueue& out, Tally& buffered_bytes);

  /// Starts a download of the chunk from a session or from piece_source, and marks it as assigned.
  Download& start(TimePoint now, SessionId source, const NodeId& node, ChunkIndex chunk,
                  TimePoint deadline);
  /// Removes a download whose buffer the driver has taken, so no DropBuffer follows. Empty if it
  /// was dropped in the meantime, or the blob has started again.
  [[nodiscard]] std::optional<Download> take_submitted(SessionId source, ChunkIndex chunk);
  /// An active download has timed out. Blocks that still arrive are accepted.
  void make_late(SessionId source, ChunkIndex chunk);
  /// Discards the download and its buffer, if there is one.
  void drop(SessionId source, ChunkIndex chunk);
  /// Like drop(), and sends CANCEL if blocks are outstanding. @pre the download exists
  void cancel(SessionId source, ChunkIndex chunk);
  void cancel_all_sources(ChunkIndex chunk);
  /// The same, except for pieces and for downloads that are complete.
  void cancel_pulls(ChunkIndex chunk);
  /// Drops the session's downloads for which `matches(chunk, download)` is true. Keeps the chunks
  /// that the driver is already hashing, because all their bytes are here.
  void drop_if(SessionId session, const auto& matches) {
    for (const ChunkIndex chunk : downloads_.chunks_of(session)) {
      const Download& download = *find(session, chunk);
      if (!download.submitted && matches(chunk, download)) drop(session, chunk);
    }
  }
  void drop_session(SessionId session) {
    drop_if(session, [](ChunkIndex, const Download&) { return true; });
  }
  void drop_all();
  /// Requests blocks of the session's downloads. Returns true if request slots are left over.
  bool send_requests(TimePoint now, SessionId session, bool crec_wanted);
  /// Like add_block(), for a requested block.
  Downloads::Block receive_block(SessionId session, const BlockFrame& frame);
  /// See Downloads::block.
  Downloads::Block add_block(SessionId source, ChunkIndex chunk, std::uint32_t offset,
                             std::uint32_t length) {
    return downloads_.block(source, chunk, offset, length);
  }
  /// See Downloads::extend.
  void extend_deadlines(SessionId session, TimePoint deadline) {
    downloads_.extend(session, deadline);
  }

  /// Makes every chunk of the current layout unassigned.
  void reset() { unassigned_ = Bitfield(blob_.layout().chunk_count(), true); }
  void mark_assigned(ChunkIndex chunk) { unassigned_.reset(to_value(chunk)); }
  /// Recomputes whether the chunk is unassigned, and wakes the peers if it has become so.
  void refresh(ChunkIndex chunk);
  /// The same for the chunks [first, end).
  void refresh(std::uint32_t first, std::uint32_t end);

  [[nodiscard]] const Downloads& downloads() const { return downloads_; }
  [[nodiscard]] Download* find(SessionId source, ChunkIndex chunk) {
    return downloads_.find(source, chunk);
  }
  [[nodiscard]] const Download* find(SessionId source, ChunkIndex chunk) const {
    return find_in(downloads_.all(), Downloads::Key{source, chunk});
  }
  /// Chunks that are missing, requested from no peer and not part of an origin fetch.
  [[nodiscard]] const Bitfield& unassigned() const { return unassigned_; }
  [[nodiscard]] bool is_unassigned(ChunkIndex chunk) const {
    return unassigned_.test(to_value(chunk));
  }
  /// True if the chunk is missing, and neither a fetch nor pieces bring it.
  [[nodiscard]] bool is_pulled_only(ChunkIndex chunk) const {
    return !blob_.has(chunk) && !fetches_.covers(to_value(chunk)) &&
           find(piece_source, chunk) == nullptr;
  }
  /// Bytes of the chunk buffers of all swarms of this node.
  [[nodiscard]] std::uint64_t node_buffered_bytes() const { return downloads_.node_bytes(); }
  /// True if one peer alone is asked for the chunk and has sent less than half of it in `patience`.
  /// Flows share a full link unevenly.
  [[nodiscard]] bool is_lagging(TimePoint now, ChunkIndex chunk, Duration patience) const;
  /// True if the session's free slots are too few for a batch of requests, which costs both ends
  /// fewer packets and wake-ups. They also let a blob with nothing under way there make a start.
  [[nodiscard]] bool awaits_batch(SessionId session) const;

  /// True if the session has brought a requested block, of any blob, after that time.
  [[nodiscard]] bool has_answered_since(SessionId session, TimePoint since) const {
    const Session* entry = out_.sessions().find(session);
    return entry != nullptr && entry->answered_at > since;
  }
  /// @pre the session is up
  [[nodiscard]] bool is_wide(SessionId session) const {
    return out_.sessions().find(session)->is_wide;
  }

  void check_invariants() const;

 private:
  /// True if the chunk is here or on its way.
  [[nodiscard]] bool has_source(ChunkIndex chunk) const;

  const BlobState& blob_;
  const FetchTable& fetches_;
  PendingWork& work_;
  OutputQueue& out_;

  Downloads downloads_;
  Bitfield unassigned_;
};

}  // namespace waggle::transfer
