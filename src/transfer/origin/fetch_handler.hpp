// Handles the driver's reports on one swarm's origin requests: response head, progress, chunks and
// end.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_requests.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/swarm/blob_lifecycle.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/chunk_intake.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/transfer_progress.hpp"

#include <cstdint>
#include <optional>
#include <span>

namespace waggle::transfer {

/// The functions correspond to Exchange::fetch_head, fetch_progress, fetch_chunk and fetch_ended.
class FetchHandler {
 public:
  FetchHandler(const BlobState& blob, PendingWork& work, FetchTable& fetches,
               UpstreamStatus& upstream, HeldClaims& held, TransferProgress& progress,
               OriginRequests& requests, BlobLifecycle& lifecycle, ChunkIntake& intake);

  void on_head(TimePoint now, FetchId id, const FetchHead& head);
  void on_progress(TimePoint now, FetchId id, std::uint64_t bytes, bool is_behind = false);
  void on_chunk(TimePoint now, FetchId id, ChunkIndex chunk, std::span<const ChunkHash> blocks,
                ChunkVerdict verdict, const std::optional<LinkProof>& link,
                const std::optional<Signature>& signature = std::nullopt);
  /// Returns true if the origin does not have the blob.
  bool on_end(TimePoint now, FetchId id, const FetchEnd& end);

 private:
  const BlobState& blob_;
  PendingWork& work_;
  FetchTable& fetches_;
  UpstreamStatus& upstream_;
  HeldClaims& held_;
  TransferProgress& progress_;
  OriginRequests& requests_;
  BlobLifecycle& lifecycle_;
  ChunkIntake& intake_;
};

}  // namespace waggle::transfer
