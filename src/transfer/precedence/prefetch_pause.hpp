// Pauses one swarm's prefetch for the clients of this node or of another one.
#pragma once

#include "transfer/peers/candidate_set.hpp"
#include "transfer/precedence/downlink.hpp"
#include "transfer/precedence/origin_link.hpp"
#include "transfer/precedence/precedence_message.hpp"
#include "transfer/pull/downloads.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/transfer_progress.hpp"

namespace waggle::transfer {

class PrefetchPause {
 public:
  /// All must outlive the object.
  PrefetchPause(const BlobState& blob, const ReaderSet& readers, const CandidateSet& candidates,
                const TransferProgress& progress, Downlink& downlink, OriginLink& origin_link,
                OutputQueue& out, const PrecedenceTuning& tuning)
      : blob_(blob),
        readers_(readers),
        candidates_(candidates),
        progress_(progress),
        downlink_(downlink),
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
  const TransferProgress& progress_;
  Downlink& downlink_;
  OriginLink& origin_link_;
  OutputQueue& out_;
  const PrecedenceTuning& tuning_;
  TimePoint paused_until_{}, needed_until_{};
  PauseBudget budget_;  ///< of the pauses for other nodes
};

}  // namespace waggle::transfer
