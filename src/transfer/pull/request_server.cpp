// RequestServer: serves blocks and midstate lists from a swarm's blob, complete or not, to its
// peers.
#include "transfer/pull/request_server.hpp"

#include "base/blob_layout.hpp"
#include "transfer/verify/midstate_sender.hpp"

#include <cstdint>
#include <optional>

namespace waggle::transfer {

RequestServer::RequestServer(const LocalNode& node, const BlobState& blob,
                             const CandidateSet& candidates, PeerSet& peers,
                             const FetchTable& fetches, const RelayTable& relays,
                             const MidstateList& list, const BlobProver& prover,
                             ChunkVerifier& verifier, const PeerBans& bans, OutputQueue& out)
    : node_(node),
      blob_(blob),
      candidates_(candidates),
      peers_(peers),
      fetches_(fetches),
      relays_(relays),
      list_(list),
      prover_(prover),
      verifier_(verifier),
      bans_(bans),
      out_(out) {}

void RequestServer::on_request(TimePoint now, SessionId session, const NodeId& node,
                               const RequestMessage& message) {
  const ChunkIndex chunk = message.chunk;
  const auto reject = [&](std::optional<ChunkIndex> about, RejectReason reason) {
    out_.send(session, RejectMessage{blob_.tag(), about, reason});
  };
  if (peers_.on_session(session, node) == nullptr)
    return reject(std::nullopt, RejectReason::not_found);
  const BlobLayout& layout = blob_.layout();
  if (!blob_.has(chunk) ||
      std::uint64_t{message.offset} + message.length > layout.chunk_size(chunk))
    return reject(chunk, RejectReason::not_found);
  // Bytes of an unproven blob go out only with a statement that the receiver can check.
  const bool by_list = !message.crec_wanted && verifier_.is_verified_by_list(chunk);
  const bool needs_crec =
      message.crec_wanted || !(blob_.is_proven() || blob_.is_own_link() || by_list);
  if (needs_crec && verifier_.crec(chunk) == nullptr) return reject(chunk, RejectReason::no_proof);
  const Session& asker = *out_.sessions().find(session);
  const bool would_go_twice = relays_.is_pushed(now, chunk, hop_name(node)) &&
                              (candidates_.partial().contains(node) ||
                               out_.sessions().has_relay_backlog(now, tuning().backlog_max));
  // BUSY holds for all chunks, and a reader of ranges may need others that only this node has.
  if (would_go_twice && candidates_.partial().contains(node))
    return out_.send(session, BusyMessage{blob_.tag(), short_retry_ms});
  if (would_go_twice || (!asker.is_served() && is_busy_fetching(now, chunk, node)))
    return out_.send(session, BusyMessage{blob_.tag(), busy_retry_ms(asker)});
  if (!out_.admit_request(now, session, message, layout.chunk_size(chunk))) return;
  if (message.offset == 0 && needs_crec) {
    verifier_.send_crec(session, chunk);
  } else if (message.offset == 0 && by_list) {
    out_.send(session, VouchMessage{blob_.tag(), chunk, list_.current()->hash});
  }
  out_.stats().upload_bytes += message.length;
  out_.emit(SendBlock{session, blob_.tag(), blob_.key().digest, blob_.partial_file(), chunk,
                      message.offset, message.length});
}

void RequestServer::on_get_midstates(SessionId session, const NodeId& node) {
  if (peers_.on_session(session, node) == nullptr) return;
  const auto& list = list_.current();
  peers_.set_awaits_list(node, !blob_.is_proven() && !list);
  const ListTarget target{.session = session, .tag = blob_.tag(), .size = blob_.size().value_or(0)};
  if (blob_.is_proven()) {
    send_own_list(out_, node_, target, blob_.key().digest, prover_.running().midstates());
  } else if (list) {
    send_list(out_, target, list->states, list->signature);
  } else {
    out_.send(session, RejectMessage{blob_.tag(), std::nullopt, RejectReason::no_list});
  }
}

// A fetcher's next chunks wait for its uplink, so it refers askers to other peers that have the
// chunk. A slow node would ask for as long as the fetch lasts, and for the rarest chunks: those
// whose stripes are on their way to the others.
bool RequestServer::is_busy_fetching(TimePoint now, ChunkIndex chunk, const NodeId& asker) const {
  if (!fetches_.is_fetching()) return false;
  // A banned node counts as slow too, but would turn to the origin.
  const bool is_slow = candidates_.is_slow(hop_name(asker)) && !bans_.is_banned(now, asker);
  if (is_slow && blob_.may_relay() && candidates_.row().size() > tuning().other_sources_min)
    return true;
  return peers_.availability().count(chunk) >= tuning().other_sources_min &&
         out_.sessions().has_relay_backlog(now, tuning().backlog_max);
}

}  // namespace waggle::transfer
