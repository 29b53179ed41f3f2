// HeadAttestation: the signed hash of a blob's first head_bytes, with which readers on all nodes
// can start before the first chunk is complete.
#include "transfer/relay/head_attestation.hpp"

#include "transfer/map_helpers.hpp"
#include "transfer/verify/peer_scores.hpp"

namespace waggle::transfer {

HeadAttestation::HeadAttestation(const LocalNode& node, const BlobState& blob,
                                 const RelayTable& relays, const ChunkVerifier& verifier,
                                 RelayTopology& topology, PeerBans& bans, OutputQueue& out)
    : node_(node),
      blob_(blob),
      relays_(relays),
      verifier_(verifier),
      topology_(topology),
      bans_(bans),
      out_(out) {}

bool HeadAttestation::sign(const ChunkHash& hash) {
  if (!blob_.may_relay() || blob_.layout().chunk_count() == 1 || signed_) return false;
  signed_ = Crec::make(node_.identity(), subject(), hash);
  return true;
}

bool HeadAttestation::is_wanted(TimePoint now, const NodeId& sender,
                                const HeadMessage& message) const {
  return !blob_.is_proven() && !blob_.is_ended() && !signed_ && !bans_.is_banned(now, sender) &&
         !bans_.is_banned(now, message.signer.node_id());
}

bool HeadAttestation::accept(TimePoint now, const NodeId& sender, const HeadMessage& message) {
  if (blob_.size() != message.size || !blob_.may_relay() || blob_.has(ChunkIndex{0})) return false;
  const Crec head{message.hash, message.signer, message.signature};
  if (!head.is_valid(subject())) {
    bans_.score(now, sender, PeerScores::malformed_frame);  // it should have checked first
    return false;
  }
  signed_ = head;
  route_.branches = topology_.branches_of(message.next, true);
  return true;
}

bool HeadAttestation::is_current() const {
  return signed_ && (!blob_.has(ChunkIndex{0}) || relays_.stored().contains(ChunkIndex{0}));
}

void HeadAttestation::send(TimePoint now) {
  if (is_own()) topology_.cover_wanters(now, route_, ChunkIndex{0});
  for (RelayBranch& branch : route_.branches) {
    if (branch.to) continue;
    branch.to = topology_.next_session(now, branch);
    if (!branch.to) continue;
    out_.send(*branch.to, HeadMessage{blob_.tag(), *blob_.size(), signed_->hash, signed_->signer,
                                      signed_->signature, branch.rest});
  }
}

void HeadAttestation::release_to_readers() {
  constexpr ChunkIndex first{0};
  if (!signed_ || is_released_ || blob_.has(first)) return;
  const RelayedChunk* relayed = find_in(relays_.arriving(), first);
  if (relayed == nullptr || relayed->stripes.front().received < head_bytes) return;
  if (relays_.buffers().download(first)->submitted) return;  // the driver has taken the buffer
  is_released_ = true;
  out_.emit(HeadReady{blob_.id(), signed_->hash});
}

void HeadAttestation::reset() {
  signed_.reset();
  route_ = {};
  is_released_ = false;
}

CrecSubject HeadAttestation::subject() const {
  CrecSubject about = verifier_.subject(ChunkIndex{0});
  about.is_head = true;
  return about;
}

}  // namespace waggle::transfer
