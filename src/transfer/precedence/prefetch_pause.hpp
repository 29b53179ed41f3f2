// Pauses one swarm's prefetch for the clients of this node or of another one.
#pragma once

#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/peer_set.hpp"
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
                Downlink& downlink, const Uplink& uplink, OutputQueue& out,
                const PrecedenceTuning& tuning)
      : blob_(blob),
        readers_(readers),
        candidates_(candidates),
        peers_(peers),
        downloads_(downloads),
        progress_(progress),
        downlink_(downlink),
        uplink_(uplink),
        out_(out),
        tuning_(tuning) {}

  void tick(TimePoint now);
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
  OutputQueue& out_;
  const PrecedenceTuning& tuning_;
  TimePoint paused_until_{}, needed_until_{};
  /// Each pause for another node moves this on by twice its length. With a bound on that, a
  /// cluster in which some client always waits leaves half of the time to the prefetch.
  TimePoint repaid_at_{};
};

}  // namespace waggle::transfer
