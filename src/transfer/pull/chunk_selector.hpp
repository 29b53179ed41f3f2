// Decides whether a peer is asked for one more whole chunk, and for which.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/swarm/arriving_chunks.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <optional>
#include <set>

namespace waggle::transfer {

class ChunkSelector {
 public:
  ChunkSelector(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                const PeerSet& peers, const FetchTable& fetches, const ChunkAssembler& assembler,
                const ArrivingChunks& arriving, const RelayTimer& timer,
                const ChunkSources& sources, Prng& prng);

  /// Marks the moment at which the first peer could be asked. Must precede has_room().
  void begin(TimePoint now);
  /// The size of one request to the peer on a wide session.
  [[nodiscard]] std::uint32_t request_bytes(const SwarmPeer& peer) const;
  /// True if the peer's pipeline and the buffers have room for another chunk.
  [[nodiscard]] bool has_room(TimePoint now, const SwarmPeer& peer) const;
  [[nodiscard]] std::optional<ChunkIndex> pick(TimePoint now, const SwarmPeer& peer);
  /// A chunk that failed as stripes and that only seeders have. It is requested whole, so that one
  /// sender answers for it.
  [[nodiscard]] std::optional<ChunkIndex> pick_pull_only(TimePoint now,
                                                         const SwarmPeer& peer) const;

  /// The wanted chunk that the readers need last, so that none waits if the peer is slow.
  [[nodiscard]] std::optional<ChunkIndex> pick_last(TimePoint now, const SwarmPeer& peer) const;

 private:
  [[nodiscard]] Duration hedge_wait_min() const;
  /// A reader's next chunk that another holder is slow to send.
  [[nodiscard]] std::optional<ChunkIndex> pick_blocking(TimePoint now, const SwarmPeer& peer) const;
  /// For a transient swarm.
  [[nodiscard]] std::optional<ChunkIndex> pick_in_order(TimePoint now, const SwarmPeer& peer);
  /// A chunk before `end` whose only source, a peer or the own fetch, is slow.
  [[nodiscard]] std::optional<ChunkIndex> pick_overdue(TimePoint now, const SwarmPeer& peer,
                                                       std::size_t end) const;
  /// The same once all chunks are assigned.
  [[nodiscard]] std::optional<ChunkIndex> pick_endgame(TimePoint now, const SwarmPeer& peer) const;

  const BlobState& blob_;
  const ReaderSet& readers_;
  const PeerSet& peers_;
  const FetchTable& fetches_;
  const ChunkAssembler& assembler_;
  const ArrivingChunks& arriving_;
  const RelayTimer& timer_;
  const ChunkSources& sources_;
  Prng& prng_;
  const SwarmTuning::Pulls& tuning_;

  std::optional<TimePoint> pulling_since_;
  std::set<SessionId>
      overtaken_;  ///< held up a transient swarm, and now serve only as second sources
};

}  // namespace waggle::transfer
