// Acts on the outcome of the whole blob's proof: commits on a match, and starts again with less
// trust after a mismatch or when a midstate list turns out to be untrustworthy.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/swarm/blob_lifecycle.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/blame_ledger.hpp"
#include "transfer/verify/blob_prover.hpp"
#include "transfer/verify/chunk_verifier.hpp"
#include "transfer/verify/midstate_list.hpp"
#include "transfer/verify/tainted.hpp"

#include <cstdint>
#include <optional>

namespace waggle::transfer {

class ProofSupervisor {
 public:
  ProofSupervisor(const LocalNode& node, BlobState& blob, HeldClaims& held,
                  TransferProgress& progress, BlameLedger& blame, MidstateList& list,
                  BlobProver& prover, ChunkVerifier& verifier, BlobLifecycle& lifecycle,
                  const TaintedDigests& tainted);

  /// Enters recovery at once if the digest failed in an earlier swarm a short while ago.
  void resume_recovery(TimePoint now);
  /// Lets the running proof go on, and acts on its verdict.
  void advance(TimePoint now);
  /// See Exchange::link_hashed.
  void link_hashed(TimePoint now, ChunkIndex chunk, std::optional<Midstate> end,
                   std::optional<Digest> digest);
  void on_midstates(TimePoint now, SessionId session, const NodeId& node,
                    const MidstatesMessage& message);
  void on_reached(TimePoint now, SessionId session, const NodeId& node,
                  const ReachedMessage& message);
  /// Drops the current list if the banned node signed it. The list may be true all the same and be
  /// adopted from another prover. But chunks that rest on it alone, and what readers got of them,
  /// may be forged.
  void node_banned(TimePoint now, const NodeId& node);

 private:
  void digest_mismatched(TimePoint now);
  void enter_recovery(TimePoint now);

  const LocalNode& node_;
  BlobState& blob_;
  HeldClaims& held_;
  TransferProgress& progress_;
  BlameLedger& blame_;
  MidstateList& list_;
  BlobProver& prover_;
  ChunkVerifier& verifier_;
  BlobLifecycle& lifecycle_;
  const TaintedDigests& tainted_;

  std::uint32_t mismatches_ = 0;
};

}  // namespace waggle::transfer
