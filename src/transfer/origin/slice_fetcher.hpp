// Fetches the extents of a blob with lazy readers in slices: short, leased requests that follow
// each other without a gap.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_requests.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

namespace waggle::transfer {

class SliceFetcher {
 public:
  SliceFetcher(const BlobState& blob, PendingWork& work, const ReaderSet& readers,
               const FetchTable& fetches, const UpstreamStatus& upstream, HeldClaims& held,
               const ChunkSources& sources, OriginRequests& requests,
               const SwarmTuning::Slices& tuning);

  /// The request that learned the blob's size becomes the first slice of the first extent.
  void adopt_first(TimePoint now, FetchId id);
  /// Renews leases, starts the slices that are due, and retires extents with nothing left to fetch.
  void advance(TimePoint now);

 private:
  /// Starts the extent's next slice if it is due. Returns false if nothing is running or left.
  bool advance_extent(TimePoint now, ExtentIndex extent, SlicedExtent& state);

  const BlobState& blob_;
  PendingWork& work_;
  const ReaderSet& readers_;
  const FetchTable& fetches_;
  const UpstreamStatus& upstream_;
  HeldClaims& held_;
  const ChunkSources& sources_;
  OriginRequests& requests_;
  const SwarmTuning::Slices& tuning_;
};

}  // namespace waggle::transfer
