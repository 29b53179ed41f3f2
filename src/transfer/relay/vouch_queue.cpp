// VouchQueue: this node's statements that the stripes which it forwarded belong to a verified
// chunk.
#include "transfer/relay/vouch_queue.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>

namespace waggle::transfer {

VouchQueue::VouchQueue(const BlobState& blob, const TransferProgress& progress,
                       const ChunkVerifier& verifier, OutputQueue& out)
    : blob_(blob), progress_(progress), verifier_(verifier), out_(out) {}

void VouchQueue::add(ChunkIndex chunk, RelayedChunk& relayed) {
  const HashMark mark = verifier_.mark_of(chunk, relayed.blocks);
  if (mark == 0) return;
  std::map<SessionId, std::uint64_t> sent;
  for (std::size_t i = 0; i < relayed.stripes.size(); ++i) {
    RelayStripe& stripe = relayed.stripes[i];
    if (stripe.is_mixed) continue;
    for (RelayBranch& branch : stripe.branches) {
      if (!branch.to || branch.by_group || std::exchange(branch.is_vouched, true)) continue;
      sent[*branch.to] |= relayed.stripe_bits(i);
    }
  }
  for (const auto& [session, stripes] : sent)
    unsent_[session].push_back({blob_.tag(), chunk, relayed.serial, stripes, mark});
  if (blob_.have().all() || !progress_.is_active()) flush();
}

void VouchQueue::flush(SessionId session) {
  const auto waiting = unsent_.extract(session);
  if (waiting.empty() || out_.sessions().find(session) == nullptr) return;
  for (const RelayVouchMessage& vouch : waiting.mapped()) out_.send(session, vouch);
}

void VouchQueue::flush() {
  while (!unsent_.empty()) flush(unsent_.begin()->first);
}

}  // namespace waggle::transfer
