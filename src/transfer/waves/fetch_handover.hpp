// Leaves the fetching of one blob to a wanter that is clearly faster, or in an earlier wave.
// Reasons: docs/design/waves.md.
#pragma once

#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_requests.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/waves/wave_keeper.hpp"

namespace waggle::transfer {

/// The other node may be unable to fetch, for example without a credential. So a swarm first offers
/// its claims, and stops only once that node gets bytes from an origin. It does each once, and asks
/// for claims again when nothing arrives.
class FetchHandover {
 public:
  /// All must outlive the object.
  FetchHandover(const BlobState& blob, const ReaderSet& readers, const CandidateSet& candidates,
                const UpstreamStatus& upstream, HeldClaims& held, OriginRequests& requests,
                const TransferProgress& progress, const WaveKeeper& keeper)
      : blob_(blob),
        readers_(readers),
        candidates_(candidates),
        upstream_(upstream),
        held_(held),
        requests_(requests),
        progress_(progress),
        keeper_(keeper) {}

  /// Due when candidates or statuses have changed, and at each tick.
  void update(TimePoint now);
  [[nodiscard]] bool blocks_claims() const {
    return is_offering_ || (is_deferring_ && held_.to_fetch().empty());
  }

 private:
  const BlobState& blob_;
  const ReaderSet& readers_;
  const CandidateSet& candidates_;
  const UpstreamStatus& upstream_;
  HeldClaims& held_;
  OriginRequests& requests_;
  const TransferProgress& progress_;
  const WaveKeeper& keeper_;
  bool is_deferring_ = false, is_offering_ = false;
  std::optional<TimePoint> offered_at_, handed_over_at_;
};

}  // namespace waggle::transfer
