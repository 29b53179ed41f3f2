// Tells the peers of this node's new chunks, several in one message.
#pragma once

#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <optional>
#include <vector>

namespace waggle::transfer {

class HaveBatcher {
 public:
  HaveBatcher(const BlobState& blob, PeerSet& peers, OutputQueue& out,
              const SwarmTuning::Haves& tuning)
      : blob_(blob), peers_(peers), out_(out), tuning_(tuning) {}

  /// When flush() is due.
  [[nodiscard]] std::optional<TimePoint> deadline() const { return flush_at_; }
  void queue(TimePoint now, ChunkIndex chunk);
  void flush(TimePoint now);
  /// Sends the full STATE to all peers in place of the pending HAVEs.
  void send_state();
  void reset() { pending_.clear(); }

 private:
  const BlobState& blob_;
  PeerSet& peers_;
  OutputQueue& out_;
  const SwarmTuning::Haves& tuning_;

  std::vector<ChunkIndex> pending_;
  std::optional<TimePoint> flush_at_;
};

}  // namespace waggle::transfer
