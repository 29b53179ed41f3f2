// This node's statements that the stripes which it forwarded belong to a verified chunk.
#pragma once

#include "base/ids.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/chunk_verifier.hpp"

#include <map>
#include <vector>

namespace waggle::transfer {

/// A vouch waits for the next stripe to the same hop or for the next tick, so that it shares a
/// packet.
class VouchQueue {
 public:
  VouchQueue(const BlobState& blob, const TransferProgress& progress, const ChunkVerifier& verifier,
             OutputQueue& out);

  /// Queues a vouch for each hop that got stripes of the verified chunk and has none yet.
  void add(ChunkIndex chunk, RelayedChunk& relayed);
  void flush(SessionId session);
  void flush();

 private:
  const BlobState& blob_;
  const TransferProgress& progress_;
  const ChunkVerifier& verifier_;
  OutputQueue& out_;

  std::map<SessionId, std::vector<RelayVouchMessage>> unsent_;
};

}  // namespace waggle::transfer
