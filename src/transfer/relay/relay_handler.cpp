// RelayHandler: handles the control messages that travel down relay chains.
#include "transfer/relay/relay_handler.hpp"

#include "transfer/relay/relay.hpp"
#include "transfer/verify/proof.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace waggle::transfer {

RelayHandler::RelayHandler(const BlobState& blob, CandidateSet& candidates, FetchTable& fetches,
                           RelayTable& relays, ChunkVerifier& verifier, RelayTimer& timer,
                           RelayTopology& topology, HeadAttestation& head,
                           RelayForwarder& forwarder, MulticastReceiver& multicast_receiver,
                           RepairScheduler& repairs, FetcherProbe& probe, const PeerBans& bans,
                           OutputQueue& out)
    : blob_(blob),
      candidates_(candidates),
      fetches_(fetches),
      relays_(relays),
      verifier_(verifier),
      timer_(timer),
      topology_(topology),
      head_(head),
      forwarder_(forwarder),
      multicast_receiver_(multicast_receiver),
      repairs_(repairs),
      probe_(probe),
      bans_(bans),
      out_(out) {}

void RelayHandler::on_relay(TimePoint now, SessionId session, const NodeId& node,
                            const RelayMessage& message) {
  const bool by_multicast = session == group_session;
  if (!blob_.is_proven() && !by_multicast) candidates_.add(node, false);
  if (blob_.size() != message.size || !blob_.may_relay()) return;
  timer_.stripe_seen(now);
  const bool has_bytes = message.serial != no_bytes;
  if (by_multicast) {
    probe_.note_fetcher(now, node);
  } else if (has_bytes) {
    multicast_receiver_.unicast_stripe_announced(now);
  }
  const ChunkIndex chunk = message.chunk;
  if (blob_.has(chunk)) return forwarder_.forward_from_store(now, message);
  relays_.drop_earlier_attempt(chunk, message.attempt);
  if (!relays_.arriving().contains(chunk)) {
    if (!relays_.begin_arriving(now, chunk)) return;
    if (fetches_.is_fetching()) fetches_.window().passes(now, blob_.layout().chunk_bytes());
  }
  const bool is_verifying = relays_.download(chunk)->submitted;
  if (has_bytes && is_verifying) return;
  RelayedChunk& relayed = relays_.arriving().at(chunk);
  relayed.attempt = std::max(relayed.attempt, message.attempt);
  const std::size_t index = message.offset / block_bytes;
  RelayStripe& stripe = relayed.stripes[index];
  if (has_bytes) {
    // Any member can multicast in another's name, so such a stripe has no accountable sender.
    stripe.add_feeder({session, by_multicast ? NodeId{} : node, message.serial});
    relayed.touched = now;
    if (by_multicast) multicast_receiver_.stripe_announced(node, message);
  }
  topology_.add_branches(now, stripe, message.next);
  if (stripe.received > 0 && !is_verifying) forwarder_.forward(now, chunk, index, relayed);
}

void RelayHandler::on_crec(TimePoint now, const NodeId& sender, const CrecMessage& message) {
  if (bans_.is_refused(now, sender))
    return;  // a mere ban is no obstacle: the signer answers for it
  if (bans_.is_banned(now, message.signer.node_id())) return;
  const ChunkIndex chunk = message.chunk;
  const Crec crec{message.hash, message.signer, message.signature, message.link};
  if (!verifier_.check_signature(now, sender, chunk, crec)) return;
  std::vector<RelayBranch> branches = split_hops(*message.next);
  for (RelayBranch& branch : branches) {
    branch.to = topology_.next_hop(now, branch.rest);
    if (!branch.to) continue;
    CrecMessage onward = message;
    onward.next = branch.rest;
    out_.send(*branch.to, onward);
  }
  if (blob_.has(chunk) || !blob_.may_relay()) return;
  // Branches on which nobody could be reached get the attestation when the chunk is here.
  std::erase_if(branches,
                [](const RelayBranch& branch) { return branch.to || branch.rest.empty(); });
  Download* download = relays_.download(chunk);
  if (download == nullptr)
    return relays_.keep_early_crec(chunk, {crec, message.blocks, std::move(branches)});
  RelayedChunk& relayed = relays_.arriving().at(chunk);
  if (relayed.proof.branches.empty()) relayed.proof.branches = std::move(branches);
  if (!download->submitted && !download->crec) {
    download->crec = crec;
    relayed.blocks = message.blocks;
    verifier_.submit(relay_source, chunk);
  }
  if (sender.is_zero()) {  // a multicast attestation follows the chunk's last frame
    relayed.is_over = true;
    repairs_.schedule(now);
  }
}

void RelayHandler::on_head(TimePoint now, const NodeId& sender, const HeadMessage& message) {
  if (!head_.accept(now, sender, message)) return;
  forwarder_.forward_head(now);
  head_.release_to_readers();
}

}  // namespace waggle::transfer
