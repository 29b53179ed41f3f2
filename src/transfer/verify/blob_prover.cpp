// BlobProver: drives the running proof of one blob's digest, and shares its midstates between
// peers.
#include "transfer/verify/blob_prover.hpp"

#include "base/limits.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace waggle::transfer {

BlobProver::BlobProver(const LocalNode& node, const BlobState& blob, const CandidateSet& candidates,
                       PeerSet& peers, const MidstateList& list, TaintedDigests& tainted,
                       OutputQueue& out)
    : node_(node),
      blob_(blob),
      candidates_(candidates),
      peers_(peers),
      list_(list),
      tainted_(tainted),
      out_(out) {}

std::optional<TimePoint> BlobProver::deadline() const {
  if (!awaiting_states_since_) return std::nullopt;
  // Clients do not wait for the digest of a segment.
  if (!blob_.have().all() || blob_.is_provisional())
    return *awaiting_states_since_ + tuning().leader_timeout;
  const std::uint64_t rest =
      (blob_.have().size() - running_.prefix()) * blob_.layout().chunk_bytes();
  return *awaiting_states_since_ +
         from_seconds(static_cast<double>(rest) / static_cast<double>(tuning().waited_bytes_per_s));
}

void BlobProver::reset() {
  const auto digest = blob_.is_provisional() ? std::nullopt : std::optional(blob_.key().digest);
  running_ =
      RunningProof(digest, blob_.layout(), node_.config().hash_lanes, tuning().job_bytes_max);
  leader_.reset();
  awaiting_states_since_.reset();
}

void BlobProver::chunk_stored() {
  if (blob_.have().all()) awaiting_states_since_.reset();
}

RunningProof::Verdict BlobProver::advance(TimePoint now) {
  if (const auto due = deadline(); due && *due <= now) is_leader_silent_ = true;
  const bool is_led = !is_leader_silent_ && leader() != nullptr && may_follow(now);
  if (auto job = running_.advance(blob_.have(), is_led)) {
    out_.emit(HashLink{blob_.id(), job->chunk, job->begin, job->count, std::move(job->told)});
  }
  if (running_.untold() == 0) {
    awaiting_states_since_.reset();
  } else if (!awaiting_states_since_) {
    awaiting_states_since_ = now;
  }
  return running_.verdict();
}

void BlobProver::hashed(ChunkIndex chunk, std::optional<Midstate> end,
                        std::optional<Digest> digest) {
  running_.hashed(chunk, end, digest);
  if (running_.is_hashing()) return;
  const std::size_t least = blob_.have().all() ? 1 : tuning().states_per_report_min;
  for (const auto& [node, peer] : peers_.all()) report(peer, least);
}

void BlobProver::taint(TimePoint now, Taint reason) {
  tainted_.mark(now, blob_.key().digest, reason, blob_.key().origin);
  out_.emit(SwarmTainted{blob_.id(), blob_.key().digest, blob_.key().origin});
}

void BlobProver::choose_leader(TimePoint now) {
  if (!blob_.size() || blob_.is_proven() || !may_follow(now)) return;
  const SwarmPeer* next = nullptr;
  std::uint64_t first_place = blob_.turn();
  for (const auto& [node, peer] : peers_.all()) {
    if (!peer.counted || candidates_.board().of(node).is_slow) continue;
    // A reader of other ranges never gets that far.
    if (candidates_.partial().names_ranges(node) &&
        !peer.has(ChunkIndex{std::min(running_.prefix(), blob_.layout().chunk_count() - 1)}))
      continue;
    const std::uint64_t place = blob_.turn_of(node);
    if (place >= first_place) continue;
    next = &peer;
    first_place = place;
  }
  const SwarmPeer* const before = leader();
  if (next != nullptr && next == before) return;
  if (before != nullptr) {
    peers_.set_leads(before->node, false);
    out_.send(before->session, FollowMessage{blob_.tag(), limits::chunks_per_blob_max});
  }
  leader_.reset();
  // The deadline stays, because a complete blob has no other input that resumes its proof.
  if (awaiting_states_since_) awaiting_states_since_ = now;
  is_leader_silent_ = false;
  if (next == nullptr) return;
  leader_ = next->node;
  peers_.set_leads(next->node, true);
  out_.send(next->session, FollowMessage{blob_.tag(), running_.prefix()});
}

void BlobProver::on_follow(SessionId session, const NodeId& node, const FollowMessage& message) {
  const SwarmPeer* peer = peers_.on_session(session, node);
  if (peer == nullptr) return;
  peers_.follow_from(node, message.first);
  report(*peer, 1);
}

bool BlobProver::on_reached(SessionId session, const NodeId& node, const ReachedMessage& message) {
  const SwarmPeer* peer = peers_.on_session(session, node);
  if (peer == nullptr || peer != leader() || !blob_.size()) return false;
  running_.tell(ChunkIndex{message.first}, message.part);
  awaiting_states_since_.reset();
  is_leader_silent_ = false;
  return true;
}

// With a list each chunk is checked on its own, and after a lie the truth should be known soon.
bool BlobProver::may_follow(TimePoint now) const {
  return node_.config().hash_lanes > 1 && blob_.layout().chunk_count() > 1 && !list_.has_links() &&
         !blob_.is_recovering() && !list_.has_dropped_any() &&
         !tainted_.contains(now, blob_.key().digest, blob_.key().origin);
}

const SwarmPeer* BlobProver::leader() const {
  const SwarmPeer* peer = leader_ ? peers_.find(*leader_) : nullptr;
  return peer != nullptr && peer->leads ? peer : nullptr;
}

void BlobProver::report(const SwarmPeer& peer, std::size_t least) {
  const auto reached = running_.midstates();
  while (peer.follows_from && reached.size() >= *peer.follows_from + least) {
    const auto rest = reached.subspan(*peer.follows_from);
    const auto part = rest.first(std::min(rest.size(), midstates_per_part_max));
    out_.send(peer.session,
              ReachedMessage{blob_.tag(), *peer.follows_from, {part.begin(), part.end()}});
    peers_.follow_from(peer.node, *peer.follows_from + static_cast<std::uint32_t>(part.size()));
  }
}

}  // namespace waggle::transfer
