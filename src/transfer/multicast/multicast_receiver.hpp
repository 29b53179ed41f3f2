// Detects which multicast frames of one swarm were lost, and asks their sender for retransmission
// or for a slower pace.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/multicast/multicast_group.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

namespace waggle::transfer {

class MulticastReceiver {
 public:
  MulticastReceiver(const BlobState& blob, const ReaderSet& readers, const PeerSet& peers,
                    const FetchTable& fetches, RelayTable& relays, const RelayTimer& timer,
                    const ChunkSources& sources, MulticastGroup& group, OutputQueue& out,
                    const SwarmTuning::Multicast& tuning);

  /// A stripe with data was announced on a session. See GroupFloor::came_on_session.
  void unicast_stripe_announced(TimePoint now) { group_.floor().came_on_session(now); }
  /// A stripe of an arriving chunk was announced by multicast. Datagrams keep their order and come
  /// once, so what is missing of earlier stripes is lost.
  void stripe_announced(const NodeId& sender, const RelayMessage& message);
  /// Asks for the chunk's lost frames by multicast, because nothing else gets through while the
  /// group fills the link. Returns false if peers are to be asked instead, as when only the
  /// attestation is missing, which is a single packet.
  bool request_lost(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed);
  /// A late joiner asks the sender to leave room on its link for the chunks that it missed.
  void request_room_if_late(TimePoint now);

 private:
  [[nodiscard]] bool has_joined_late(TimePoint now) const;

  const BlobState& blob_;
  const ReaderSet& readers_;
  const PeerSet& peers_;
  const FetchTable& fetches_;
  RelayTable& relays_;
  const RelayTimer& timer_;
  const ChunkSources& sources_;
  MulticastGroup& group_;
  OutputQueue& out_;
  const SwarmTuning::Multicast& tuning_;

  NodeId sender_;  ///< the node that last multicast this blob
};

}  // namespace waggle::transfer
