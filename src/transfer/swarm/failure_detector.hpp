// Decides when every route to a blob's bytes is closed, so that the swarm fails and its readers get
// an error.
#pragma once

#include "base/time.hpp"
#include "transfer/offers/peer_cells.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_ledger.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/swarm/transfer_progress.hpp"

#include <optional>

namespace waggle::transfer {

class FailureDetector {
 public:
  FailureDetector(const BlobState& blob, const ReaderSet& readers, const CandidateSet& candidates,
                  const PeerSet& peers, const PeerCells& cells, const FetchTable& fetches,
                  const HeldClaims& claims, const UpstreamStatus& upstream,
                  const ChunkAssembler& assembler, const TransferProgress& progress,
                  OriginLedger& origins, const SwarmTuning::GiveUp& tuning);

  /// The error with which the swarm fails for lack of progress, if it does; due at every tick. Also
  /// tells other swarms when the origin seems to be down.
  std::optional<SwarmError> check_progress(TimePoint now);
  /// True if the origin refuses this node, no other node is known, and a reader needs a chunk that
  /// no running request covers. Requests that the origin accepted earlier still deliver.
  [[nodiscard]] bool is_locked_out() const;
  /// True if a provisional swarm should leave its readers to the origin after a failed request.
  [[nodiscard]] bool is_segment_failing() const {
    return blob_.is_provisional() && upstream_.failures() >= tuning_.segment_failures_max &&
           !has_other_source();
  }
  /// True if a peer has chunks, or some are on their way from one.
  [[nodiscard]] bool do_peers_offer() const {
    return peers_.any_has_chunks() || !assembler_.downloads().empty();
  }

 private:
  /// True if another node, which may have a route to the origin, seems to hold the claims.
  [[nodiscard]] bool is_claimed_elsewhere() const;
  /// True if waiting may bring bytes although no new origin request can be made.
  [[nodiscard]] bool has_other_source() const;

  const BlobState& blob_;
  const ReaderSet& readers_;
  const CandidateSet& candidates_;
  const PeerSet& peers_;
  const PeerCells& cells_;
  const FetchTable& fetches_;
  const HeldClaims& claims_;
  const UpstreamStatus& upstream_;
  const ChunkAssembler& assembler_;
  const TransferProgress& progress_;
  OriginLedger& origins_;
  const SwarmTuning::GiveUp& tuning_;
  TimePoint hopeful_until_{};
};

}  // namespace waggle::transfer
