// ResponseHandler: handles what peers answer to this node's requests.
#include "transfer/pull/response_handler.hpp"

#include "transfer/chunk.hpp"
#include "transfer/pull/downloads.hpp"

#include <chrono>
#include <cstdint>

namespace waggle::transfer {

ResponseHandler::ResponseHandler(const LocalNode& node, const BlobState& blob, PeerSet& peers,
                                 ChunkAssembler& assembler, TransferProgress& progress,
                                 MidstateList& list, ChunkVerifier& verifier,
                                 PeerConnector& connector)
    : node_(node),
      blob_(blob),
      peers_(peers),
      assembler_(assembler),
      progress_(progress),
      list_(list),
      verifier_(verifier),
      connector_(connector) {}

void ResponseHandler::on_crec(TimePoint now, SessionId session, const NodeId& node,
                              const CrecMessage& message) {
  const ChunkIndex chunk = message.chunk;
  Download* download = assembler_.find(session, chunk);
  if (download == nullptr || download->submitted || download->crec) return;
  if (verifier_.offer_crec(now, node, session, message)) return;
  peers_.mark_unprovable(session, node, chunk);
  assembler_.drop(session, chunk);
}

void ResponseHandler::on_vouch(SessionId session, const VouchMessage& message) {
  Download* download = assembler_.find(session, message.chunk);
  if (download != nullptr && !download->submitted) download->vouched_list = message.list;
}

void ResponseHandler::on_reject(TimePoint now, SessionId session, const NodeId& node,
                                const RejectMessage& message) {
  const SwarmPeer* peer = peers_.on_session(session, node);
  if (peer == nullptr || message.reason == RejectReason::no_list) return;  // others may have a list
  if (!message.chunk) return connector_.rejected(now, node, message.reason);
  const ChunkIndex chunk = *message.chunk;
  if (!blob_.contains(chunk)) return;
  peers_.chunk_rejected(node, chunk, message.reason);
  if (peer->counted && message.reason == RejectReason::no_proof) list_.request(now, *peer);
  assembler_.drop(session, chunk);
}

void ResponseHandler::on_busy(TimePoint now, SessionId session, const NodeId& node,
                              const BusyMessage& message) {
  if (peers_.on_session(session, node) == nullptr) return;
  peers_.mark_busy(node, now + std::chrono::milliseconds(message.retry_ms));
  // The peer may have accepted some requests, whose blocks would keep its queue full for nothing.
  for (const ChunkIndex chunk : assembler_.downloads().chunks_of(session)) {
    if (assembler_.find(session, chunk)->state != Download::State::verifying)
      assembler_.cancel(session, chunk);
  }
}

void ResponseHandler::expire(TimePoint now) {
  for (const auto& [session, chunk] : assembler_.downloads().overdue(now)) {
    Download* download = assembler_.find(session, chunk);
    if (download == nullptr) continue;  // its peer was dropped in this loop
    const NodeId node = download->node;
    if (download->state != Download::State::active) {
      // A complete chunk without a proof is not requested from this peer again.
      if (download->state == Download::State::verifying)
        peers_.mark_unprovable(session, node, chunk);
      assembler_.drop(session, chunk);
      continue;
    }
    // The request waits behind those of other blobs. Asking again would only lengthen the queues.
    if (now - download->started < tuning().block_credit &&
        assembler_.has_answered_since(
            session, std::max(download->started, now - node_.config().request_timeout_min)))
      continue;
    assembler_.make_late(session, chunk);
    download->deadline = now + tuning().timeout_factor * node_.config().request_timeout_min;
    if (peers_.on_session(session, node) == nullptr) continue;
    peers_.halve_rate(node);
    if (peers_.count_timeout(node) >= tuning().timeouts_max) connector_.suspend(now, node);
  }
}

std::optional<BlockBuffer> ResponseHandler::on_block(TimePoint now, SessionId session,
                                                     const BlockFrame& frame, Download& download) {
  const auto result = assembler_.receive_block(session, frame);
  if (result == Downloads::Block::unwanted) return std::nullopt;
  if (now - download.started < tuning().block_credit) progress_.block_arrived(now, frame.chunk);
  if (const SwarmPeer* peer = peers_.responded(session, download.node)) {
    const std::uint64_t queued = assembler_.downloads().bytes_of(session);
    assembler_.extend_deadlines(session, now + progress_.request_timeout(peer->rate, queued));
  }
  if (result == Downloads::Block::complete) {
    peers_.delivered(now, session, download.node, download.size, download.started);
    download.deadline = now + node_.config().request_timeout_min;
    assembler_.refresh(frame.chunk);  // a late download had left the chunk unassigned
    verifier_.submit(session, frame.chunk);
  }
  return BlockBuffer{blob_.id(), session};
}

}  // namespace waggle::transfer
