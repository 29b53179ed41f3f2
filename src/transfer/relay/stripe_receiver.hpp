// Places payload frames into the stripes of arriving chunks, forwards them, and submits a chunk
// when it is complete.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/relay/head_attestation.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/relay/relay_forwarder.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/relay/repair_scheduler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/chunk_verifier.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <cstddef>
#include <optional>

namespace waggle::transfer {

/// The `on_` functions return where the frame's bytes belong, or nothing if they are not wanted.
class StripeReceiver {
 public:
  StripeReceiver(const BlobState& blob, TransferProgress& progress, RelayTable& relays,
                 ChunkVerifier& verifier, RelayTimer& timer, HeadAttestation& head,
                 RelayForwarder& forwarder, RepairScheduler& repairs, const PeerBans& bans,
                 OutputQueue& out);

  /// A frame that a predecessor or the multicast group sent unasked.
  [[nodiscard]] std::optional<BlockBuffer> on_relayed(TimePoint now, SessionId session,
                                                      const BlockFrame& frame);
  /// A frame that BlockRequests asked for. A block of this node's share leaves as a
  /// stripe frame by frame, because a busy seeder takes seconds for all of it.
  [[nodiscard]] std::optional<BlockBuffer> on_requested(TimePoint now, SessionId session,
                                                        const BlockFrame& frame);
  /// A frame that may answer a repair. A late answer is as good as a prompt one.
  [[nodiscard]] std::optional<BlockBuffer> on_repair(TimePoint now, SessionId session,
                                                     const BlockFrame& frame);

 private:
  /// Adds a relayed frame that lies in one stripe. Returns false if it is not wanted.
  bool take_frame(TimePoint now, SessionId session, const BlockFrame& frame);
  /// True if the frame adds bytes to an incomplete stripe without leaving a gap.
  [[nodiscard]] bool extends_stripe(const RelayedChunk& relayed, const BlockFrame& frame) const;
  void stripe_grew(TimePoint now, ChunkIndex chunk, std::size_t index, RelayedChunk& relayed);

  const BlobState& blob_;
  TransferProgress& progress_;
  RelayTable& relays_;
  ChunkVerifier& verifier_;
  RelayTimer& timer_;
  HeadAttestation& head_;
  RelayForwarder& forwarder_;
  RepairScheduler& repairs_;
  const PeerBans& bans_;
  OutputQueue& out_;
};

}  // namespace waggle::transfer
