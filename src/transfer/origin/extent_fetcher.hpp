// Turns granted extents into origin requests: decides when each begins and which chunks it asks
// for.
#pragma once

#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_requests.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>

namespace waggle::transfer {

class ExtentFetcher {
 public:
  ExtentFetcher(const LocalNode& node, const BlobState& blob, PendingWork& work,
                const ReaderSet& readers, FetchTable& fetches, const UpstreamStatus& upstream,
                HeldClaims& held, const ChunkSources& sources, OriginRequests& requests,
                const OutputQueue& out, Prng& prng);

  void granted(TimePoint now, ExtentIndex extent, std::uint32_t attempt);
  /// A fetch that has delivered bytes finishes its current chunk.
  void revoked(TimePoint now, ExtentIndex extent);
  /// No registrar answers: fetches without a claim. The extent is random, because other nodes may
  /// be in the same position.
  void start_unclaimed(TimePoint now);
  /// Starts the waiting extents, except those for which a connection will soon be free.
  void start_waiting(TimePoint now);
  /// Fetches the rest of owned extents whose chunks were expected from peers that have gone.
  void resume_stalled(TimePoint now);
  /// During recovery the owner of the whole claim fetches all extents in order, and the other nodes
  /// wait until it has proven the blob.
  void continue_whole(TimePoint now);
  /// Restarts fetches that began before the file was open and ask for chunks that it holds.
  void skip_resumed_chunks(TimePoint now);
  /// Restarts fetches that skipped a chunk which will not come from peers after all, because it was
  /// wrong or only a banned node had it. Readers wait there, so it goes before the rest.
  void refetch_skipped(TimePoint now);

 private:
  /// Requests the extent from the first chunk that will not come from a peer.
  void start(TimePoint now, ExtentIndex extent, FetchKind kind);
  /// Cancels the running fetches that match, and starts their claimed extents again.
  void restart_if(TimePoint now, const std::function<bool(const SwarmFetch&)>& matches);
  [[nodiscard]] std::size_t connections_soon_free(TimePoint now) const;

  const LocalNode& node_;
  const BlobState& blob_;
  PendingWork& work_;
  const ReaderSet& readers_;
  FetchTable& fetches_;
  const UpstreamStatus& upstream_;
  HeldClaims& held_;
  const ChunkSources& sources_;
  OriginRequests& requests_;
  const OutputQueue& out_;
  Prng& prng_;
  const SwarmTuning::Extents& tuning_;
};

}  // namespace waggle::transfer
