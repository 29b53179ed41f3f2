// Tells the peers of this node's new chunks, several in one message.
#pragma once

#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <deque>
#include <optional>
#include <vector>

namespace waggle::transfer {

class HaveBatcher {
 public:
  HaveBatcher(const BlobState& blob, PeerSet& peers, OutputQueue& out, Prng& prng,
              const SwarmTuning::Haves& tuning)
      : blob_(blob), peers_(peers), out_(out), prng_(prng), tuning_(tuning) {}

  /// When flush() is due.
  [[nodiscard]] std::optional<TimePoint> deadline() const;
  /// @param is_fetched  if all peers requested such a chunk at once, none would get it soon enough
  ///   to pass it on. So most hear of it late.
  void queue(TimePoint now, ChunkIndex chunk, bool is_fetched);
  void flush(TimePoint now);
  /// Sends the full STATE to all peers in place of the pending HAVEs.
  void send_state();
  void reset();

 private:
  struct Withheld {
    ChunkIndex chunk{};
    TimePoint until{};
    unsigned rounds = 1;
  };

  /// Tells a few of the peers that request chunks. Returns false if there are only few.
  bool tell_some(ChunkIndex chunk);

  const BlobState& blob_;
  PeerSet& peers_;
  OutputQueue& out_;
  Prng& prng_;
  const SwarmTuning::Haves& tuning_;

  std::vector<ChunkIndex> pending_;
  std::optional<TimePoint> flush_at_;
  std::deque<Withheld> withheld_;
};

}  // namespace waggle::transfer
