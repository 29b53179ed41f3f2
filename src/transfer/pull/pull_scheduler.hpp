// Keeps each peer's pipeline of requests for whole chunks full. Such requests serve where offers do
// not: see SwarmOffers::may_request.
#pragma once

#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/pull/chunk_selector.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/midstate_list.hpp"

namespace waggle::transfer {

class PullScheduler {
 public:
  PullScheduler(PendingWork& work, const PeerSet& peers, ChunkAssembler& assembler,
                const TransferProgress& progress, MidstateList& list, ChunkSelector& selector)
      : work_(work),
        peers_(peers),
        assembler_(assembler),
        progress_(progress),
        list_(list),
        selector_(selector) {}

  /// Sends requests to the peers that were woken since the last call.
  /// @param has_readers  if false, only the chunks that are under way are completed
  void run(TimePoint now, bool has_readers);

 private:
  /// Returns true if the peer got more to do and may take still more.
  bool assign_work(TimePoint now, const SwarmPeer& peer);
  /// True if the open requests fill this node's link. More would wait until they time out.
  [[nodiscard]] bool is_saturated() const;

  PendingWork& work_;
  const PeerSet& peers_;
  ChunkAssembler& assembler_;
  const TransferProgress& progress_;
  MidstateList& list_;
  ChunkSelector& selector_;
};

}  // namespace waggle::transfer
