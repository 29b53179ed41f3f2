// Decides whether a peer is asked for one more whole chunk, and for which.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/arriving_chunks.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <optional>
#include <set>
#include "transfer/offers/swarm_offers.hpp"

namespace waggle::transfer {

class ChunkSelector {
 public:
  ChunkSelector(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                const PeerSet& peers, const FetchTable& fetches, const ChunkAssembler& assembler,
                const ArrivingChunks& arriving, const SwarmOffers& offers,
                const ChunkSources& sources, Prng& prng);

  /// The size of one request to the peer on a wide session.
  [[nodiscard]] std::uint32_t request_bytes(const SwarmPeer& peer) const;
  /// True if the peer's pipeline and the buffers have room for another chunk.
  [[nodiscard]] bool has_room(const SwarmPeer& peer) const;
  [[nodiscard]] std::optional<ChunkIndex> pick(TimePoint now, const SwarmPeer& peer);

 private:
  [[nodiscard]] std::size_t partial_count() const;
  /// True if so many ask each holder that it should send each chunk once.
  [[nodiscard]] bool are_holders_scarce() const;
  [[nodiscard]] bool may_request(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk) const {
    return offers_.may_request(peer, chunk) && sources_.may_request(now, peer, chunk);
  }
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
  const SwarmOffers& offers_;
  const ChunkSources& sources_;
  Prng& prng_;
  const SwarmTuning::Pulls& tuning_;

  std::set<SessionId>
      overtaken_;  ///< held up a transient swarm, and now serve only as second sources
};

}  // namespace waggle::transfer
