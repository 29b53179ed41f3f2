// MessageRouter: passes each session message of one swarm to the part that handles it, and takes
// the blob's size from messages that state it.
#include "transfer/swarm/message_router.hpp"

#include <variant>

namespace waggle::transfer {

MessageRouter::MessageRouter(const BlobState& blob, BlobProver& prover, MulticastChannel& multicast,
                             PeerConnector& connector, PeerTracker& tracker,
                             ResponseHandler& responses, RequestServer& server,
                             RelayHandler& relay_handler, MismatchHandler& mismatches,
                             BlobLifecycle& lifecycle, ProofSupervisor& proofs,
                             const PeerBans& bans)
    : blob_(blob),
      prover_(prover),
      multicast_(multicast),
      connector_(connector),
      tracker_(tracker),
      responses_(responses),
      server_(server),
      relay_handler_(relay_handler),
      mismatches_(mismatches),
      lifecycle_(lifecycle),
      proofs_(proofs),
      bans_(bans) {}

void MessageRouter::dispatch(TimePoint now, SessionId session, const NodeId& node,
                             const SessionMessage& message) {
  if (const auto* relay = std::get_if<RelayMessage>(&message)) {
    if (bans_.is_banned(now, node) || blob_.is_ended()) return;
    lifecycle_.hint_size(now, relay->size);
    relay_handler_.on_relay(now, session, node, *relay);
  } else if (const auto* have = std::get_if<HaveMessage>(&message)) {
    tracker_.on_have(now, session, node, have->chunks);
  } else if (const auto* request = std::get_if<RequestMessage>(&message)) {
    server_.on_request(now, session, node, *request);
  } else if (const auto* relay_vouch = std::get_if<RelayVouchMessage>(&message)) {
    mismatches_.on_relay_vouch(now, node, *relay_vouch);
  } else if (const auto* crec = std::get_if<CrecMessage>(&message)) {
    on_crec(now, session, node, *crec);
  } else if (const auto* open = std::get_if<OpenMessage>(&message)) {
    count_peer(now, node, tracker_.on_open(now, session, node, *open));
  } else if (const auto* state = std::get_if<StateMessage>(&message)) {
    count_peer(now, node, tracker_.on_state(now, session, node, *state));
  } else if (const auto* head = std::get_if<HeadMessage>(&message)) {
    if (!relay_handler_.wants_head(now, node, *head)) return;
    lifecycle_.hint_size(now, head->size);
    relay_handler_.on_head(now, node, *head);
  } else if (const auto* vouch = std::get_if<VouchMessage>(&message)) {
    responses_.on_vouch(session, *vouch);
  } else if (const auto* reject = std::get_if<RejectMessage>(&message)) {
    responses_.on_reject(now, session, node, *reject);
  } else if (const auto* busy = std::get_if<BusyMessage>(&message)) {
    responses_.on_busy(now, session, node, *busy);
  } else if (std::holds_alternative<GetMidstatesMessage>(message)) {
    server_.on_get_midstates(session, node);
  } else if (const auto* midstates = std::get_if<MidstatesMessage>(&message)) {
    proofs_.on_midstates(now, session, node, *midstates);
  } else if (const auto* follow = std::get_if<FollowMessage>(&message)) {
    prover_.on_follow(session, node, *follow);
  } else if (const auto* reached = std::get_if<ReachedMessage>(&message)) {
    proofs_.on_reached(now, session, node, *reached);
  } else if (const auto* lost = std::get_if<LostMessage>(&message)) {
    multicast_.on_lost(now, node, *lost);
  } else if (std::holds_alternative<CloseMessage>(message)) {
    connector_.closed(now, session, node);
  }
}

void MessageRouter::count_peer(TimePoint now, const NodeId& node, SwarmPeer* peer) {
  if (peer == nullptr) return;
  if (peer->size && !peer->banned) lifecycle_.hint_size(now, *peer->size);
  tracker_.count(now, node, *peer);
}

void MessageRouter::on_crec(TimePoint now, SessionId session, const NodeId& node,
                            const CrecMessage& message) {
  // A relayed attestation may be the first news of the size.
  if (message.next && !blob_.is_ended()) lifecycle_.hint_size(now, message.size);
  if (blob_.size() != message.size) return;
  if (message.next) return relay_handler_.on_crec(now, node, message);
  responses_.on_crec(now, session, node, message);
}

}  // namespace waggle::transfer
