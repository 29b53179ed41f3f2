// Decides which peers are told of this node's new chunks, and when.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/chunk_verifier.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace waggle::transfer {

enum class ChunkSpread : std::uint8_t {
  only_here,   ///< fetched by this node and not relayed
  partial,     ///< some peers may lack it
  everywhere,  ///< relayed: all wanters get it anyway
};

/// A chunk that only this node has is announced to a few random peers first. They pass it on, so
/// the whole swarm does not wait for the fetcher's uplink.
class HaveBatcher {
 public:
  HaveBatcher(const BlobState& blob, PeerSet& peers, const RelayTable& relays,
              const ChunkVerifier& verifier, OutputQueue& out, Prng& prng,
              const SwarmTuning::Haves& tuning);

  /// When flush() is due.
  [[nodiscard]] std::optional<TimePoint> deadline() const { return flush_at_; }
  /// How far a new chunk has spread. Must be asked while the chunk is still in the relay table.
  [[nodiscard]] ChunkSpread spread_of(ChunkIndex chunk, ChunkSource source) const;
  /// Queues the announcement of a new chunk.
  void queue(TimePoint now, ChunkIndex chunk, ChunkSpread spread, Duration beat);
  void flush(TimePoint now);
  /// On the swarm's tick. A chunk that goes everywhere in wide stripes waits for it: nobody needs
  /// the news soon, and on a fast link a timer of its own would be a wake-up for each chunk.
  void flush_wide(TimePoint now) {
    if (has_wide_) flush(now);
  }
  /// Queues for everybody the chunks that their first recipients have, or have not taken in time.
  void broadcast_due(TimePoint now);
  /// Sends the full STATE to all peers in place of the pending HAVEs.
  void send_state();
  /// Readers of ranges get only some chunks unasked, so they should hear of the others at once.
  void hurry() { is_hurried_ = true; }
  void reset();

 private:
  void announce(TimePoint now, const NodeId& node, const std::vector<ChunkIndex>& chunks);

  const BlobState& blob_;
  PeerSet& peers_;
  const RelayTable& relays_;
  const ChunkVerifier& verifier_;
  OutputQueue& out_;
  Prng& prng_;
  const SwarmTuning::Haves& tuning_;

  std::vector<ChunkIndex> pending_;
  std::vector<ChunkIndex> exclusive_;                    ///< only this node has them
  std::map<ChunkIndex, TimePoint> broadcast_deadlines_;  ///< of chunks announced to a few
  std::optional<TimePoint> flush_at_;
  bool is_hurried_ = false;
  bool has_wide_ = false;
};

}  // namespace waggle::transfer
