// Gives up the origin requests and claims that would make other nodes wait.
// Reasons: docs/internals/scheduler.md.
#pragma once

#include "transfer/offers/peer_cells.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_requests.hpp"

namespace waggle::transfer {

/// Peers count on a request for all its chunks. So a request ends where a faster peer wants the
/// next chunk, and it is short while a peer wants any.
class FetchYield {
 public:
  /// All must outlive the object.
  FetchYield(const BlobState& blob, const FetchTable& fetches, const UpstreamStatus& upstream,
             PeerCells& cells, HeldClaims& held, OriginRequests& requests, PendingWork& work)
      : blob_(blob),
        fetches_(fetches),
        upstream_(upstream),
        cells_(cells),
        held_(held),
        requests_(requests),
        work_(work) {}

  void advance(TimePoint now);
  /// True while faster peers fetch all that this node lacks.
  [[nodiscard]] bool blocks_claims() const { return blocks_claims_; }

 private:
  /// True if all missing chunks can be left to peers.
  [[nodiscard]] bool is_rest_covered() const;
  void shorten(TimePoint now, FetchId id, const SwarmFetch& fetch);

  const BlobState& blob_;
  const FetchTable& fetches_;
  const UpstreamStatus& upstream_;
  PeerCells& cells_;
  HeldClaims& held_;
  OriginRequests& requests_;
  PendingWork& work_;
  bool blocks_claims_ = false;
};

}  // namespace waggle::transfer
