// Starts the relay of the chunks that this node fetches from the origin, while their bytes are
// still coming.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/multicast/fetcher_probe.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/relay/relay_forwarder.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_topology.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/transfer_progress.hpp"

#include <cstdint>
#include <span>

namespace waggle::transfer {

class FetchPublisher {
 public:
  FetchPublisher(const BlobState& blob, CandidateSet& candidates, FetchTable& fetches,
                 const HeldClaims& held, TransferProgress& progress, RelayTable& relays,
                 const ChunkSources& sources, RelayTopology& topology, RelayForwarder& forwarder,
                 FetcherProbe& probe);

  /// See Exchange::fetch_bytes.
  void bytes_fetched(TimePoint now, FetchId id, ChunkIndex chunk, std::uint32_t filled);
  /// True if a chunk from a fetch of this kind is relayed. A bypass's chunk is not if the other
  /// nodes get it anyway.
  [[nodiscard]] bool is_published(TimePoint now, FetchKind kind, ChunkIndex chunk) const;
  /// A chunk is verified and stored. One from a peer is ignored unless a fetch began to relay it.
  /// @param source  of the bytes that were verified
  void chunk_stored(TimePoint now, ChunkIndex chunk, SessionId source,
                    std::span<const ChunkHash> blocks);

 private:
  const BlobState& blob_;
  CandidateSet& candidates_;
  FetchTable& fetches_;
  const HeldClaims& held_;
  TransferProgress& progress_;
  RelayTable& relays_;
  const ChunkSources& sources_;
  RelayTopology& topology_;
  RelayForwarder& forwarder_;
  FetcherProbe& probe_;
};

}  // namespace waggle::transfer
