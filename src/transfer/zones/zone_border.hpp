// Decides which requests of one swarm may go to another zone.
#pragma once

#include "transfer/origin/upstream_status.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/relay/relay_timer.hpp"
#include "transfer/zones/zone_probe.hpp"

#include <optional>

namespace waggle::transfer {

class ZoneBorder {
 public:
  /// All must outlive the object.
  ZoneBorder(const LocalNode& node, const BlobState& blob, const CandidateSet& candidates,
             const PeerSet& peers, const UpstreamStatus& upstream, const TransferProgress& progress,
             const RelayTimer& timer, ZoneProbe& probe)
      : node_(node),
        blob_(blob),
        candidates_(candidates),
        peers_(peers),
        upstream_(upstream),
        progress_(progress),
        timer_(timer),
        probe_(probe) {}

  /// False if the zone has the chunk, or if it is another node's turn to bring it in.
  [[nodiscard]] bool admits(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk) const;
  /// True if the peer is out of reach, but may be asked for one chunk as a probe.
  [[nodiscard]] bool may_probe(TimePoint now, const SwarmPeer& peer) const;
  void probe_sent(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk);
  /// A requested chunk is complete while others are still awaited.
  void chunk_arrived(TimePoint now, SessionId source, ChunkIndex chunk);
  /// True if the sources within reach cannot deliver; see CandidateSet::widen_reach.
  [[nodiscard]] bool must_widen(TimePoint now, bool have_holders_failed) const;

 private:
  /// True for a peer in this zone that is not known to be slow.
  [[nodiscard]] bool is_able_neighbour(const SwarmPeer& peer) const;
  [[nodiscard]] const SwarmTuning::Zones& tuning() const { return node_.tuning().zones; }

  const LocalNode& node_;
  const BlobState& blob_;
  const CandidateSet& candidates_;
  const PeerSet& peers_;
  const UpstreamStatus& upstream_;
  const TransferProgress& progress_;
  const RelayTimer& timer_;
  ZoneProbe& probe_;

  std::optional<std::pair<SessionId, ChunkIndex>> probed_;
};

}  // namespace waggle::transfer
