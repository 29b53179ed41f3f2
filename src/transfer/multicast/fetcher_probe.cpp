// FetcherProbe: decides whether this node fetches a blob that another node is already multicasting,
// by a short probe fetch whose data is not forwarded (group_trial.hpp).
#include "transfer/multicast/fetcher_probe.hpp"

namespace waggle::transfer {

FetcherProbe::FetcherProbe(const LocalNode& node, const BlobState& blob,
                           const CandidateSet& candidates, const FetchTable& fetches,
                           HeldClaims& held, const TransferProgress& progress,
                           const MulticastChannel& multicast, OriginRequests& requests)
    : node_(node),
      blob_(blob),
      candidates_(candidates),
      fetches_(fetches),
      held_(held),
      progress_(progress),
      multicast_(multicast),
      requests_(requests),
      trial_(node.tuning().group_trial) {}

bool FetcherProbe::holds_back(TimePoint now, const SwarmFetch& fetch, ChunkIndex chunk,
                              std::uint32_t filled) {
  if (fetch.kind != FetchKind::claimed) return false;
  if (!fetch.has_bytes && multicast_.is_heard(now))
    trial_.begin(now, node_.id(), progress_.received_bytes());
  if (!trial_.is_on()) return false;
  probed_bytes_ = filled;
  if (filled == blob_.layout().chunk_size(chunk)) finish(now);
  return trial_.is_on() || fetch.canceled;
}

void FetcherProbe::tick(TimePoint now) {
  trial_.measure(now, progress_.received_bytes());
  if (trial_.is_due(now)) finish(now);
  is_own_turn_ =
      multicast_.is_heard(now) && trial_.is_next(now, node_.id(), candidates_.row().others());
}

void FetcherProbe::finish(TimePoint now) {
  const bool is_useless = trial_.end(now, node_.id(), progress_.received_bytes(), probed_bytes_);
  if (!is_useless || !multicast_.is_heard(now)) return;
  is_own_turn_ = false;
  requests_.cancel_if(now,
                      [](const SwarmFetch& fetch) { return fetch.kind == FetchKind::claimed; });
  held_.release_all(now);
}

}  // namespace waggle::transfer
