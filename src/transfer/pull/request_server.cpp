// RequestServer: serves blocks and midstate lists from a swarm's blob, complete or not, to its
// peers.
#include "transfer/pull/request_server.hpp"

#include "base/blob_layout.hpp"
#include "transfer/verify/midstate_sender.hpp"

#include <cstdint>
#include <optional>

namespace waggle::transfer {

RequestServer::RequestServer(const LocalNode& node, const BlobState& blob, PeerSet& peers,
                             const MidstateList& list, const BlobProver& prover,
                             ChunkVerifier& verifier, OutputQueue& out)
    : node_(node),
      blob_(blob),
      peers_(peers),
      list_(list),
      prover_(prover),
      verifier_(verifier),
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

}  // namespace waggle::transfer
