// MismatchHandler: handles chunks that fail verification.
#include "transfer/verify/mismatch_handler.hpp"

#include "transfer/relay/relay.hpp"
#include "transfer/verify/peer_scores.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <variant>
#include <vector>

namespace waggle::transfer {

MismatchHandler::MismatchHandler(const BlobState& blob, PendingWork& work,
                                 ChunkAssembler& assembler, TransferProgress& progress,
                                 RelayTable& relays, BlameLedger& blame, StripeEvidence& evidence,
                                 ChunkVerifier& verifier, RepairScheduler& repairs,
                                 ExtentFetcher& extents, PeerTracker& tracker,
                                 RelaySupervisor& supervisor, PeerBans& bans, OutputQueue& out)
    : blob_(blob),
      work_(work),
      assembler_(assembler),
      progress_(progress),
      relays_(relays),
      blame_(blame),
      evidence_(evidence),
      verifier_(verifier),
      repairs_(repairs),
      extents_(extents),
      tracker_(tracker),
      supervisor_(supervisor),
      bans_(bans),
      out_(out) {}

void MismatchHandler::pulled_chunk_failed(TimePoint now, ChunkIndex chunk, SessionId source,
                                          const Download& download,
                                          std::span<const ChunkHash> blocks) {
  count_failure();
  assembler_.refresh(chunk);
  // The buffer of a closed session may have gone with it, which is not the sender's fault.
  const bool is_accountable = out_.sessions().find(source) != nullptr;
  if (is_accountable && !blob_.has(chunk)) verifier_.blame_sender(now, chunk, download, blocks);
}

void MismatchHandler::relayed_chunk_failed(TimePoint now, ChunkIndex chunk,
                                           const Download& download,
                                           std::span<const ChunkHash> blocks) {
  ++out_.stats().relay_failures;
  count_failure();
  evidence_.record(chunk, blocks);
  const std::vector<ChunkHash> truth = relays_.arriving().at(chunk).blocks;
  const bool is_truth_known = std::holds_alternative<CrecProof>(download.proof) &&
                              truth.size() == blocks.size() &&
                              chunk_hash(truth) == download.crec->hash;
  if (is_truth_known) evidence_.set_truth(now, chunk, truth, std::nullopt);
  relays_.count_failure(chunk, is_truth_known);
  if (!relays_.is_pull_only(chunk) && !bans_.is_banned(now, download.crec->signer.node_id())) {
    replace_wrong_blocks(now, chunk, *download.crec, blocks);
  } else {  // the node that fetches the chunk in place of a banned signer will relay it
    supervisor_.retire(now, chunk);
    out_.emit(DropBuffer{blob_.id(), chunk, relay_source});
    assembler_.refresh(chunk);
  }
  extents_.refetch_skipped(now);
}

void MismatchHandler::attestation_contradicts(TimePoint now, ChunkIndex chunk, SessionId source,
                                              const Download& download) {
  count_failure();
  bans_.score(now, download.crec->signer.node_id(), PeerScores::wrong_bytes);
  if (source == relay_source) supervisor_.retire(now, chunk);
  assembler_.refresh(chunk);
  extents_.refetch_skipped(now);
}

void MismatchHandler::on_relay_vouch(TimePoint now, const NodeId& node,
                                     const RelayVouchMessage& message) {
  if (evidence_.add_vouch(now, node, message)) repairs_.schedule(now);
}

void MismatchHandler::count_failure() {
  ++out_.stats().verify_failures_peer;
  progress_.roll_back();
  work_.sources_changed();
}

void MismatchHandler::replace_wrong_blocks(TimePoint now, ChunkIndex chunk, const Crec& crec,
                                           std::span<const ChunkHash> blocks) {
  RelayedChunk& relayed = relays_.arriving().at(chunk);
  Download& again = relays_.start_download(now, chunk);
  again.crec = crec;
  const NodeId signer = crec.signer.node_id();
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    RelayStripe& stripe = relayed.stripes[i];
    if (blocks[i] == relayed.blocks[i]) {
      again.received.set(i);
      continue;
    }
    // A hop that forwarded the block in good faith will forward the right bytes too. No other will.
    const bool was_requested = stripe.repaired_by.has_value();
    const bool came_first_hand = std::ranges::any_of(stripe.feeders, [&](const auto& feeder) {
      return feeder.session == group_session || feeder.node == signer ||
             bans_.is_banned(now, feeder.node);
    });
    if (was_requested) blame_.set_aside(now, *stripe.repaired_by);
    stripe.restart();
    stripe.is_overdue = was_requested || came_first_hand || stripe.vouched != 0;
  }
  tracker_.assume_has(now, signer, chunk);  // the signer has it, whether it has said so or not
  repairs_.schedule(now);
}

}  // namespace waggle::transfer
