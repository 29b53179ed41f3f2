// Pauses one swarm's prefetch for the clients of this node or of another one.
#pragma once

#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/precedence/origin_link.hpp"
#include "transfer/precedence/precedence_message.hpp"
#include "transfer/precedence/uplink.hpp"
#include "transfer/pull/downloads.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/transfer_progress.hpp"

namespace waggle::transfer {

class PrefetchPause {
 public:
  /// All must outlive the object.
  PrefetchPause(const BlobState& blob, const ReaderSet& readers, const CandidateSet& candidates,
                const PeerSet& peers, const Downloads& downloads, const TransferProgress& progress,
                Downlink& downlink, const Uplink& uplink, OriginLink& origin_link, OutputQueue& out,
                const PrecedenceTuning& tuning)
      : blob_(blob),
        readers_(readers),
        candidates_(candidates),
        peers_(peers),
        downloads_(downloads),
        progress_(progress),
        downlink_(downlink),
        uplink_(uplink),
        origin_link_(origin_link),
        out_(out),
        tuning_(tuning) {}

  /// @param is_fetching  the swarm has a request open at the origin
  void tick(TimePoint now, bool is_fetching = false);
  /// A YIELD or a NEED.
  void handle(TimePoint now, PrecedenceMessage::Kind kind);
  [[nodiscard]] bool is_paused(TimePoint now) const {
    return now < paused_until_ && now >= needed_until_ && readers_.are_all_prefetch();
  }

 private:
  void tell_wanters(PrecedenceMessage::Kind kind);

  const BlobState& blob_;
  const ReaderSet& readers_;
  const CandidateSet& candidates_;
  const PeerSet& peers_;
  const Downloads& downloads_;
  const TransferProgress& progress_;
  Downlink& downlink_;
  const Uplink& uplink_;
  OriginLink& origin_link_;
  OutputQueue& out_;
  const PrecedenceTuning& tuning_;
  TimePoint paused_until_{}, needed_until_{};
  PauseBudget budget_;  ///< of the pauses for other nodes
};

}  // namespace waggle::transfer
