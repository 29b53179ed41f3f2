// MidstateList: the signed midstate list by which one swarm checks chunks as links.
#include "transfer/verify/midstate_list.hpp"

#include "base/assert.hpp"
#include "transfer/verify/midstate_sender.hpp"
#include "transfer/verify/peer_scores.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

MidstateList::MidstateList(const LocalNode& node, const BlobState& blob, PendingWork& work,
                           PeerSet& peers, TransferProgress& progress, BlameLedger& blame,
                           PeerBans& bans, OutputQueue& out)
    : node_(node),
      blob_(blob),
      work_(work),
      peers_(peers),
      progress_(progress),
      blame_(blame),
      bans_(bans),
      out_(out) {}

std::optional<LinkProof> MidstateList::link_of(ChunkIndex chunk) const {
  if (blob_.is_own_link()) return link_proof({}, blob_.layout(), chunk);
  if (current_) return link_proof(current_->states, blob_.layout(), chunk);
  return std::nullopt;
}

bool MidstateList::is_awaited(TimePoint now) const {
  const SwarmTuning::Sources& tuning = node_.tuning().sources;
  const std::chrono::milliseconds hashing(blob_.size().value_or(0) / tuning.list_bytes_per_ms);
  const auto timeout = std::min<Duration>(tuning.list_timeout_max, tuning.holder_timeout + hashing);
  return !current_ && std::ranges::any_of(peers_.all(), [&](const auto& entry) {
    return entry.second.list_asked && now - *entry.second.list_asked < timeout;
  });
}

void MidstateList::request(TimePoint now, const SwarmPeer& peer) {
  if (peer.list_asked || current_) return;
  peers_.list_requested(now, peer.node);
  out_.send(peer.session, GetMidstatesMessage{blob_.tag()});
}

void MidstateList::request_from_next_peer(TimePoint now) {
  for (const auto& [node, peer] : peers_.all()) {
    if (peer.counted && !peer.list_asked) return request(now, peer);
  }
}

std::optional<SignedList> MidstateList::add_part(TimePoint now, SessionId session,
                                                 const NodeId& node,
                                                 const MidstatesMessage& message) {
  const SwarmPeer* peer = peers_.on_session(session, node);
  if (peer == nullptr || !peer->list_asked || current_ || blob_.is_proven()) return std::nullopt;
  if (blob_.size() != message.size || message.total + 1 != blob_.layout().chunk_count())
    return std::nullopt;
  SignedList& partial = incomplete_[session];
  if (message.first != partial.states.size()) {
    incomplete_.erase(session);  // parts come in order on one session
    return std::nullopt;
  }
  progress_.list_part_arrived(now);
  partial.signature = {message.prover, message.signature};
  partial.states.insert(partial.states.end(), message.part.begin(), message.part.end());
  if (partial.states.size() != message.total) return std::nullopt;
  SignedList list = std::move(partial);
  incomplete_.clear();
  list.hash = list_hash(list.states);
  if (!is_acceptable(now, node, list)) return std::nullopt;
  return list;
}

void MidstateList::adopt(SignedList list) {
  linked_ = {list.hash, former_ ? former_->chunks : linked_.chunks};
  former_.reset();
  current_ = std::move(list);
  for (const SessionId session : peers_.list_adopted())
    send_list(out_, {session, blob_.tag(), *blob_.size()}, current_->states, current_->signature);
  work_.wake_all_peers();
}

void MidstateList::chunk_passed(ChunkIndex chunk, const LinkProof& link) {
  if (!current_ || link_proof(current_->states, blob_.layout(), chunk) != link) return;
  ++linked_.successes;
  linked_.chunks.set(to_value(chunk));
}

void MidstateList::chunk_failed(std::size_t failed_senders) {
  ++linked_.failures;
  const bool is_hopeless = linked_.successes == 0 && linked_.failures >= tuning().failures_max;
  if (failed_senders >= tuning().failed_senders_max || is_hopeless) drop(true);
}

void MidstateList::drop(bool refuse) {
  if (!current_) return;
  const NodePublicKey prover = current_->signature.prover;
  if (dropped_.size() == tuning().dropped_max) dropped_.erase(dropped_.begin());
  dropped_.push_back({current_->hash, prover, refuse});
  current_.reset();
  if (!linked_.chunks.none()) former_ = linked_;
  linked_ = {.chunks = Bitfield(blob_.layout().chunk_count())};
  blame_.acquit_senders();
  for (const auto& [node, peer] : peers_.all()) {
    if (!refuse || node != prover.node_id()) peers_.allow_list_request(node);
  }
  work_.wake_all_peers();
}

void MidstateList::forgive_refused() {
  for (Dropped& list : dropped_) list.is_refused = false;
}

void MidstateList::reset() {
  drop(false);
  linked_ = {.chunks = Bitfield(blob_.layout().chunk_count())};
  former_.reset();
}

std::set<NodeId> MidstateList::settle(std::span<const Midstate> midstates) {
  if (current_) dropped_.push_back({current_->hash, current_->signature.prover});
  const ListHash truth = list_hash(midstates);
  std::set<NodeId> liars;
  for (const Dropped& list : std::exchange(dropped_, {})) {
    if (list.hash != truth) liars.insert(list.prover.node_id());
  }
  return liars;
}

void MidstateList::check_invariants() const {
  WAGGLE_ASSERT(!current_ || current_->states.size() + 1 == blob_.layout().chunk_count());
  WAGGLE_ASSERT(current_ || linked_.chunks.none());
}

bool MidstateList::is_acceptable(TimePoint now, const NodeId& sender, const SignedList& list) {
  if (bans_.is_banned(now, list.signature.prover.node_id())) return false;
  const auto refuses = [&](const Dropped& old) { return old.is_refused && old.hash == list.hash; };
  if (std::ranges::any_of(dropped_, refuses)) return false;
  if (list.signature.is_valid(node_.config().cluster_name, blob_.key().digest, *blob_.size(),
                              list.states))
    return true;
  bans_.score(now, sender, PeerScores::malformed_frame);
  return false;
}

}  // namespace waggle::transfer
