// ResponseHandler: handles what peers answer to this node's requests.
#include "transfer/pull/response_handler.hpp"

#include "transfer/map_helpers.hpp"
#include "transfer/pull/downloads.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/verify/proof.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace waggle::transfer {

ResponseHandler::ResponseHandler(const LocalNode& node, const BlobState& blob, PendingWork& work,
                                 PeerSet& peers, ChunkAssembler& assembler,
                                 TransferProgress& progress, RelayTable& relays, MidstateList& list,
                                 ChunkVerifier& verifier, StripeReceiver& stripes,
                                 BlockRequests& blocks, PeerConnector& connector,
                                 const PeerBans& bans, OutputQueue& out)
    : node_(node),
      blob_(blob),
      work_(work),
      peers_(peers),
      assembler_(assembler),
      progress_(progress),
      relays_(relays),
      list_(list),
      verifier_(verifier),
      stripes_(stripes),
      blocks_(blocks),
      connector_(connector),
      bans_(bans),
      out_(out),
      tuning_(node.tuning().downloads) {}

std::optional<BlockBuffer> ResponseHandler::on_frame(TimePoint now, SessionId session,
                                                     const BlockFrame& frame) {
  std::optional<BlockBuffer> place;
  if (frame.relayed) {
    place = stripes_.on_relayed(now, session, frame);
  } else if (Download* download = assembler_.find(session, frame.chunk)) {
    place = on_block(now, session, frame, *download);
  } else if (blocks_.frame_received(now, session, frame)) {
    place = stripes_.on_requested(now, session, frame);
  } else {
    place = stripes_.on_repair(now, session, frame);
  }
  if (!place) return std::nullopt;
  progress_.add_received(now, frame.length);
  place->is_near_end = blob_.have().size() - blob_.have().count() <= tuning_.last_chunks;
  return place;
}

void ResponseHandler::on_crec(TimePoint now, SessionId session, const NodeId& node,
                              const CrecMessage& message) {
  const ChunkIndex chunk = message.chunk;
  RelayedChunk* relayed = find_in(relays_.arriving(), chunk);
  const bool is_repair = assembler_.find(session, chunk) == nullptr && relayed != nullptr &&
                         relayed->asked.contains(session);
  const SessionId source = is_repair ? relay_source : session;
  Download* download = assembler_.find(source, chunk);
  if (download == nullptr || download->submitted || download->crec) return;
  if (bans_.is_banned(now, message.signer.node_id())) {
    // Bytes that would rest on this signature alone are not wanted.
    if (list_.has_links()) return;
    mark_unprovable(session, node, chunk);
    return is_repair ? relays_.end_repair(*relayed) : assembler_.drop(session, chunk);
  }
  const Crec crec{message.hash, message.signer, message.signature, message.link};
  if (!verifier_.check_signature(now, node, chunk, crec)) return;
  download->crec = crec;
  verifier_.submit(source, chunk);
}

void ResponseHandler::on_vouch(SessionId session, const VouchMessage& message) {
  Download* download = assembler_.find(session, message.chunk);
  if (download != nullptr && !download->submitted) download->vouched_list = message.list;
}

void ResponseHandler::on_reject(TimePoint now, SessionId session, const NodeId& node,
                                const RejectMessage& message) {
  SwarmPeer* peer = peers_.on_session(session, node);
  if (peer == nullptr || message.reason == RejectReason::no_list) return;  // others may have a list
  if (!message.chunk) return connector_.rejected(now, node, message.reason);
  const ChunkIndex chunk = *message.chunk;
  if (!blob_.contains(chunk)) return;
  if (peer->counted && message.reason == RejectReason::no_proof) {
    peer->unprovable.set(to_value(chunk));
    list_.request(now, *peer);
  } else if (peer->counted) {
    peers_.remove_chunk(*peer, chunk);
  }
  assembler_.drop(session, chunk);
  blocks_.forget(session, chunk);
  RelayedChunk* relayed = find_in(relays_.arriving(), chunk);
  if (relayed != nullptr && relayed->repair && relayed->repair->session == session)
    relays_.end_repair(*relayed);
  work_.wake_peer(node);
}

void ResponseHandler::on_busy(TimePoint now, SessionId session, const NodeId& node,
                              const BusyMessage& message) {
  SwarmPeer* peer = peers_.on_session(session, node);
  if (peer == nullptr) return;
  peer->busy_until = now + std::chrono::milliseconds(message.retry_ms);
  blocks_.forget(session);
  relays_.end_repairs(session);
  for (const ChunkIndex chunk : assembler_.downloads().chunks_of(session)) {
    if (assembler_.find(session, chunk)->state != Download::State::verifying)
      assembler_.drop(session, chunk);
  }
  work_.wake_all_peers();
}

void ResponseHandler::expire(TimePoint now) {
  for (const NodeId& node : blocks_.expire(now)) connector_.suspend(now, node);
  for (const auto& [session, chunk] : assembler_.downloads().overdue(now)) {
    Download* download = assembler_.find(session, chunk);
    if (download == nullptr) continue;  // its peer was dropped in this loop
    const NodeId node = download->node;
    if (download->state != Download::State::active) {
      // A complete chunk without a proof is not requested from this peer again.
      if (download->state == Download::State::verifying) mark_unprovable(session, node, chunk);
      assembler_.drop(session, chunk);
      continue;
    }
    ++out_.stats().request_timeouts;
    assembler_.make_late(session, chunk);
    download->deadline = now + tuning_.timeout_factor * node_.config().request_timeout_min;
    SwarmPeer* peer = peers_.on_session(session, node);
    if (peer == nullptr) continue;
    peer->rate.halve();
    if (++peer->timeouts >= tuning_.timeouts_max) connector_.suspend(now, node);
  }
}

std::optional<BlockBuffer> ResponseHandler::on_block(TimePoint now, SessionId session,
                                                     const BlockFrame& frame, Download& download) {
  const bool was_active = download.state == Download::State::active;
  const auto result = assembler_.add_block(session, frame.chunk, frame.offset, frame.length);
  if (result == Downloads::Block::unwanted) {
    ++out_.stats().duplicate_blocks;
    return std::nullopt;
  }
  if (was_active) out_.free_request_slots(session, 1);
  if (now - download.started < tuning_.block_credit) progress_.block_arrived(now, frame.chunk);
  SwarmPeer* peer = peers_.on_session(session, download.node);
  if (peer != nullptr) {
    const std::uint64_t queued = assembler_.downloads().bytes_of(session);
    assembler_.extend_deadlines(session, now + progress_.request_timeout(peer->rate, queued));
    peer->timeouts = 0;
    work_.wake_peer(download.node);
  }
  if (result == Downloads::Block::complete) {
    if (peer != nullptr) {
      peer->rate.add(download.size, now - std::max(download.started, peer->last_chunk));
      peer->last_chunk = now;
    }
    download.deadline = now + node_.config().request_timeout_min;
    assembler_.refresh(frame.chunk);  // a late download had left the chunk unassigned
    verifier_.submit(session, frame.chunk);
  }
  return BlockBuffer{blob_.id(), session};
}

void ResponseHandler::mark_unprovable(SessionId session, const NodeId& node, ChunkIndex chunk) {
  SwarmPeer* peer = peers_.on_session(session, node);
  if (peer != nullptr && peer->counted) peer->unprovable.set(to_value(chunk));
}

}  // namespace waggle::transfer
