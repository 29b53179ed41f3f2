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
                           RelayTopology& topology, RelayForwarder& forwarder,
                           MulticastReceiver& multicast_receiver, FetcherProbe& probe)
    : blob_(blob),
      candidates_(candidates),
      fetches_(fetches),
      relays_(relays),
      verifier_(verifier),
      timer_(timer),
      topology_(topology),
      forwarder_(forwarder),
      multicast_receiver_(multicast_receiver),
      probe_(probe) {}

void RelayHandler::on_relay(TimePoint now, SessionId session, const NodeId& node,
                            const RelayMessage& message) {
  const bool by_multicast = session == group_session;
  if (!blob_.is_proven() && !by_multicast) candidates_.add(node, false);
  if (blob_.size() != message.size || !blob_.may_relay()) return;
  timer_.stripe_announced(now, message.chunk, message.stripe_bytes);
  const bool has_bytes = message.serial != no_bytes;
  if (by_multicast) {
    probe_.note_fetcher(now, node);
  } else if (has_bytes) {
    multicast_receiver_.unicast_stripe_announced(now);
  }
  const ChunkIndex chunk = message.chunk;
  if (blob_.has(chunk))
    return forwarder_.forward_from_store(now, message, candidates_.is_far(node));
  relays_.drop_earlier_attempt(chunk, message.attempt);
  if (!relays_.arriving().contains(chunk)) {
    if (!relays_.begin_arriving(now, chunk, message.stripe_bytes)) return;
    if (fetches_.is_fetching()) fetches_.window().passes(now, blob_.layout().chunk_bytes());
  }
  const bool is_verifying = relays_.buffers().download(chunk)->submitted;
  if (has_bytes && is_verifying) return;
  RelayedChunk& relayed = *relays_.find_arriving(chunk);
  relayed.attempt = std::max(relayed.attempt, message.attempt);
  if (message.stripe_bytes != relayed.stripe_bytes) relays_.narrow(chunk);
  if (has_bytes) relays_.touch(now, chunk, relayed);
  if (has_bytes && by_multicast) multicast_receiver_.stripe_announced(node, message);
  const std::uint32_t end = std::min(relayed.size, message.offset + message.stripe_bytes);
  for (std::size_t i = message.offset / relayed.stripe_bytes; relayed.stripe_offset(i) < end; ++i) {
    RelayStripe& stripe = relayed.stripes[i];
    // Any member can multicast in another's name, so such a stripe has no accountable sender.
    if (has_bytes) stripe.add_feeder({session, by_multicast ? NodeId{} : node, message.serial});
    topology_.add_branches(now, stripe, message.next, relayed.stripe_bytes,
                           candidates_.is_far(node));
    if (stripe.received > 0 && !is_verifying) forwarder_.forward(now, chunk, i, relayed);
  }
}

bool RelayHandler::on_crec(TimePoint now, const NodeId& sender, const CrecMessage& message) {
  const ChunkIndex chunk = message.chunk;
  const Crec crec = crec_of(message);
  if (!verifier_.check_relayed_crec(now, sender, message)) return false;
  std::vector<RelayBranch> unsent = forwarder_.pass_on(now, message);
  if (blob_.has(chunk) || !blob_.may_relay()) return false;
  const bool is_taken = relays_.buffers().attest(chunk, crec, message.blocks);
  if (relays_.buffers().download(chunk) == nullptr) {
    relays_.keep_early_branches(chunk, std::move(unsent));
    return false;
  }
  RelayedChunk& relayed = *relays_.find_arriving(chunk);
  if (relayed.proof.branches.empty()) relayed.proof.branches = std::move(unsent);
  if (is_taken) {
    relayed.blocks = message.blocks;
    verifier_.submit(relay_source, chunk);
  }
  if (sender.is_zero()) relayed.is_over = true;  // a multicast attestation follows the last frame
  return sender.is_zero();
}

}  // namespace waggle::transfer
