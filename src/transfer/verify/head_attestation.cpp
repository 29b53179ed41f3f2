// The driver compares the hash with the bytes before it gives them out.
#include "transfer/verify/head_attestation.hpp"

namespace waggle::transfer {

void HeadAttestation::sign(const ChunkHash& hash) {
  if (blob_.may_offer() && blob_.layout().chunk_count() > 1 && !signed_)
    signed_ = Crec::make(node_.identity(), subject(), hash);
}

void HeadAttestation::on_head(TimePoint now, const NodeId& sender, const HeadMessage& message) {
  if (signed_ || blob_.size() != message.size || !blob_.may_offer() || blob_.has(ChunkIndex{0}) ||
      bans_.is_banned(now, sender) || bans_.is_banned(now, message.signer.node_id()))
    return;
  const Crec head{message.hash, message.signer, message.signature};
  // The sender should have checked it.
  if (!head.is_valid(subject())) return bans_.score(now, sender, PeerScores::malformed_frame);
  signed_ = head;
  release_to_readers();
}

void HeadAttestation::send(SessionId session) const {
  if (!signed_) return;
  out_.send(session, HeadMessage{blob_.tag(), *blob_.size(), signed_->hash, signed_->signer,
                                 signed_->signature});
}

void HeadAttestation::release_to_readers() {
  const Download* first = signed_ && !is_released_ ? arriving_.download(ChunkIndex{0}) : nullptr;
  // The driver has taken the buffer of a submitted chunk.
  if (first == nullptr || first->submitted || !first->received.test(0)) return;
  is_released_ = true;
  out_.emit(HeadReady{blob_.id(), signed_->hash});
}

void HeadAttestation::reset() {
  signed_.reset();
  is_released_ = false;
}

CrecSubject HeadAttestation::subject() const {
  CrecSubject about = verifier_.subject(ChunkIndex{0});
  about.is_head = true;
  return about;
}

}  // namespace waggle::transfer
