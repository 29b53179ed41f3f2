// Brings relayed chunks to an end, when they are verified or abandoned, and does the relay's
// periodic work.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/relay/relay_forwarder.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/relay/repair_scheduler.hpp"
#include "transfer/relay/vouch_queue.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/verify/chunk_verifier.hpp"

#include <span>

namespace waggle::transfer {

class RelaySupervisor {
 public:
  RelaySupervisor(const BlobState& blob, FetchTable& fetches, RelayTable& relays,
                  ChunkVerifier& verifier, RelayTimer& timer, const ChunkSources& sources,
                  VouchQueue& vouches, RelayForwarder& forwarder, RepairScheduler& repairs,
                  OutputQueue& out);

  /// A download from any source has passed its proof, and the chunk is about to be marked as here.
  void chunk_verified(ChunkIndex chunk, SessionId source, const Download& download,
                      std::span<const ChunkHash> blocks);
  /// Stops expecting stripes of the chunk. If it is here, its successors get the rest from the
  /// store.
  void retire(TimePoint now, ChunkIndex chunk);
  void tick(TimePoint now);
  /// The blob starts again from nothing: resets all relay state. The caller drops the downloads.
  void reset();

 private:
  /// Abandons silent chunks that no peer has, and cancels overdue repairs.
  void expire(TimePoint now);

  const BlobState& blob_;
  FetchTable& fetches_;
  RelayTable& relays_;
  ChunkVerifier& verifier_;
  RelayTimer& timer_;
  const ChunkSources& sources_;
  VouchQueue& vouches_;
  RelayForwarder& forwarder_;
  RepairScheduler& repairs_;
  OutputQueue& out_;
};

}  // namespace waggle::transfer
