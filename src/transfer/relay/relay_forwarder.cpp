// RelayForwarder: sends stripes and attestations on to their next hops, from the buffer while a
// chunk comes and from the store afterwards.
#include "transfer/relay/relay_forwarder.hpp"

#include "base/blob_layout.hpp"
#include "transfer/relay/stripe_layout.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace waggle::transfer {
namespace {

// Marks all stripes as complete. Bytes that left earlier may differ from the verified ones.
void mark_complete(RelayedChunk& relayed, bool sent_verified_bytes) {
  for (std::size_t i = 0; i < relayed.stripes.size(); ++i) {
    RelayStripe& stripe = relayed.stripes[i];
    stripe.is_mixed = stripe.is_mixed || (!sent_verified_bytes && stripe.received > 0);
    stripe.received = relayed.stripe_length(i);
  }
}

}  // namespace

RelayForwarder::RelayForwarder(const BlobState& blob, const ReaderSet& readers,
                               CandidateSet& candidates, const PeerSet& peers, RelayTable& relays,
                               ChunkVerifier& verifier, MulticastChannel& multicast,
                               RelayTopology& topology, HeadAttestation& head, VouchQueue& vouches,
                               OutputQueue& out)
    : blob_(blob),
      readers_(readers),
      candidates_(candidates),
      peers_(peers),
      relays_(relays),
      verifier_(verifier),
      multicast_(multicast),
      topology_(topology),
      head_(head),
      vouches_(vouches),
      out_(out) {}

void RelayForwarder::forward(TimePoint now, ChunkIndex chunk, std::size_t index,
                             RelayedChunk& relayed) {
  RelayStripe& stripe = relayed.stripes[index];
  const std::uint32_t begin = relayed.stripe_offset(index);
  const bool is_complete = stripe.received == relayed.stripe_length(index);
  const auto source =
      relayed.source == stored_source ? std::nullopt : std::optional(relayed.source);
  for (RelayBranch& branch : stripe.branches) {
    if (!branch.to) {
      std::erase_if(branch.rest, [&](HopName hop) { return is_served(hop, chunk); });
      if (branch.rest.empty() && !branch.by_group) continue;
      if (!branch.rest.empty() && topology_.awaits_session(now, branch.rest.front())) continue;
      branch.to = topology_.next_session(now, branch, relayed.stripe_bytes);
      if (!branch.to) continue;
      branch.sent = 0;
      branch.is_vouched = false;
      out_.send(*branch.to,
                RelayMessage{blob_.tag(), chunk, begin, *blob_.size(), relayed.serial, branch.rest,
                             relayed.attempt, false, relayed.stripe_bytes});
      vouches_.flush(*branch.to);
    }
    if (branch.sent >= stripe.received) continue;
    const Session* session = out_.sessions().find(*branch.to);
    if (session == nullptr) continue;  // rerouted later
    if (branch.rest.empty() && is_served(hop_name(session->peer), chunk))
      branch.sent = stripe.received;
    const std::uint32_t most =
        branch.by_group ? frame_bytes : frame_bytes_max(relayed.stripe_bytes);
    while (branch.sent < stripe.received) {
      std::uint32_t length = std::min(most, stripe.received - branch.sent);
      if (!is_complete) length -= length % std::min(most, block_bytes);
      if (length == 0) break;
      send_frame(now, {.session = *branch.to,
                       .tag = blob_.tag(),
                       .digest = blob_.key().digest,
                       .swarm = source ? blob_.id() : blob_.partial_file(),
                       .chunk = chunk,
                       .offset = begin + branch.sent,
                       .length = length,
                       .relayed = true,
                       .source = source});
      branch.sent += length;
    }
  }
}

void RelayForwarder::forward_from_store(TimePoint now, const RelayMessage& message,
                                        bool has_entered) {
  const std::uint32_t width = message.stripe_bytes;
  const std::uint32_t length =
      stripe_length(blob_.layout(), message.chunk, message.offset / width, width);
  const std::uint32_t step = frame_bytes_max(width);
  for (RelayBranch& branch : topology_.split(now, message.next, width, has_entered)) {
    std::erase_if(branch.rest, [&](HopName hop) { return is_served(hop, message.chunk); });
    const auto to = topology_.next_hop(now, branch.rest, width);
    if (!to) continue;
    const std::uint32_t serial = relays_.new_serial();
    out_.send(*to, RelayMessage{blob_.tag(), message.chunk, message.offset, *blob_.size(), serial,
                                branch.rest, message.attempt, false, width});
    for (std::uint32_t sent = 0; sent < length; sent += step) {
      send_frame(now, {.session = *to,
                       .tag = blob_.tag(),
                       .digest = blob_.key().digest,
                       .swarm = blob_.partial_file(),
                       .chunk = message.chunk,
                       .offset = message.offset + sent,
                       .length = std::min(step, length - sent),
                       .relayed = true});
    }
    if (const OwnCrec* own = verifier_.crec(message.chunk)) {
      out_.send(*to, RelayVouchMessage{blob_.tag(), message.chunk, serial,
                                       block_bits(message.offset, length), own->mark()});
    }
  }
}

void RelayForwarder::route_requested(SessionId session, ChunkIndex chunk, std::size_t index,
                                     RelayedChunk& relayed) {
  RelayStripe& stripe = relayed.stripes[index];
  const RelayRow& row = candidates_.refresh_row();
  // If other peers have the chunk, the block goes only to the hops that were announced for it.
  const Session* sender = out_.sessions().find(session);
  if (sender != nullptr && stripe.told.empty() && peers_.availability().is_spreading(chunk))
    stripe.repaired_by = sender->peer;
  if (row.size() > 0 && stripe.branches.empty() && !stripe.repaired_by)
    topology_.start_tree(stripe, stripe_number(blob_.layout(), chunk, index, relayed.stripe_bytes),
                         topology_.wanters_of(chunk, true));
}

std::vector<RelayBranch> RelayForwarder::pass_on(TimePoint now, const CrecMessage& message) {
  std::vector<RelayBranch> branches = topology_.branches_of(*message.next, true);
  for (RelayBranch& branch : branches) {
    branch.to = topology_.next_hop(now, branch.rest);
    if (!branch.to) continue;
    CrecMessage onward = message;
    onward.next = branch.rest;
    out_.send(*branch.to, onward);
  }
  std::erase_if(branches,
                [](const RelayBranch& branch) { return branch.to || branch.rest.empty(); });
  return branches;
}

void RelayForwarder::forward_head(TimePoint now) {
  constexpr ChunkIndex first{0};
  if (!head_.is_current()) return;
  if (head_.is_own()) {
    if (candidates_.refresh_row().size() == 0) return;
    RelayedChunk* departing = relays_.find_departing(first);
    for (std::size_t i = 0; departing != nullptr && i < departing->stripes.size(); ++i) {
      if (departing->stripes[i].received == 0) break;
      topology_.cover_wanters(now, first, i, *departing);
      forward(now, first, i, *departing);
    }
  }
  head_.send(now);
}

void RelayForwarder::finish_own(TimePoint now, ChunkIndex chunk, RelayedChunk relayed,
                                bool sent_verified_bytes) {
  relayed.is_own = true;
  mark_complete(relayed, sent_verified_bytes);
  forward_crec(now, chunk, relayed);
  const bool is_kept = relays_.can_store(relayed);
  if (relayed.has_left() || !is_kept) vouches_.add(chunk, relayed);
  if (!is_kept) return;
  RelayedChunk& kept = relays_.store(now, chunk, std::move(relayed));
  // Earlier chunks may wait for a group that has become unusable. A session tells when it has room.
  if (out_.sessions().find(group_session) != nullptr) return retry_stored(now);
  retry(now, chunk, kept);
}

void RelayForwarder::finish_relayed(TimePoint now, ChunkIndex chunk, RelayedChunk relayed,
                                    bool sent_verified_bytes) {
  mark_complete(relayed, sent_verified_bytes);
  // A reader of ranges may request a leased share whose stripes are on their way to it.
  const bool is_share =
      candidates_.partial().has_slice_readers() && !relayed.stripes.front().told.empty();
  if ((relayed.waits() || is_share) && relays_.can_store(relayed))
    retry(now, chunk, relays_.store(now, chunk, std::move(relayed)));
}

void RelayForwarder::retry(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed) {
  if (blob_.is_ended()) return;
  const RelayRow& row = candidates_.refresh_row();
  if (relayed.is_own && row.size() > 0) relays_.note_departure(now);
  const bool is_young = relays_.serves_joiners(now);
  const bool was_unsent = relayed.is_own && !relayed.has_left();
  if (relayed.waits_for_group() && !multicast_.is_usable(now)) relayed.leave_group(now);
  for (std::size_t i = 0; i < relayed.stripes.size() && row.size() > 0; ++i) {
    const RelayStripe& stripe = relayed.stripes[i];
    const bool was_unwanted = stripe.told.empty() && !stripe.branches.empty();
    const bool is_past = !is_young && (was_unwanted || !stripe.is_unsent()) && !stripe.cast_at;
    if (relayed.is_own && !is_past) topology_.cover_wanters(now, chunk, i, relayed);
    forward(now, chunk, i, relayed);
  }
  forward_crec(now, chunk, relayed);
  if (was_unsent && relayed.has_left()) relayed.touched = now;
}

void RelayForwarder::retry_stored(TimePoint now) {
  if (blob_.is_ended()) return;
  const auto again = [&](ChunkIndex chunk, RelayedChunk& relayed) { retry(now, chunk, relayed); };
  relays_.sweep_stored(now, again, [&](ChunkIndex chunk, RelayedChunk& relayed) {
    vouches_.add(chunk, relayed);
    if (chunk == ChunkIndex{0}) head_.drop_branches();
  });
}

void RelayForwarder::resume(TimePoint now) {
  for (const auto& [chunk, relayed] : relays_.forwardable(false)) {
    for (std::size_t i = 0; i < relayed->stripes.size(); ++i) {
      const RelayStripe& stripe = relayed->stripes[i];
      if (stripe.waits() && stripe.received > 0) forward(now, chunk, i, *relayed);
    }
  }
  forward_head(now);
  retry_stored(now);
}

void RelayForwarder::resume_if_drained(TimePoint now) {
  const std::uint64_t drains = out_.sessions().relay_drains();
  if (std::exchange(drains_seen_, drains) != drains) resume(now);
}

void RelayForwarder::serve_joiners(TimePoint now) {
  cover_late_joiners(now);
  resume(now);
}

void RelayForwarder::cover_late_joiners(TimePoint now) {
  if (relays_.departing().empty() && relays_.arriving().empty()) return;
  if (candidates_.refresh_row().size() == 0) return;
  const auto cover = [&](ChunkIndex chunk, RelayedChunk& relayed) {
    for (std::size_t i = 0; i < relayed.stripes.size(); ++i) {
      const RelayStripe& stripe = relayed.stripes[i];
      const bool starts_here = stripe.received > 0 && !stripe.sender && !stripe.repaired_by;
      if (starts_here) topology_.cover_wanters(now, chunk, i, relayed);
    }
  };
  relays_.for_each_departing(cover);
  relays_.for_each_arriving(cover);
}

// A hop whose session ended stays in line. Two nodes that dialled each other at once keep only one
// session; what was sent on the other may be lost, and its end may be reported before the survivor
// is open.
void RelayForwarder::reroute(TimePoint now, SessionId session, std::optional<HopName> closed_hop) {
  for (const auto& [chunk, relayed] : relays_.forwardable(true)) {
    // A node that is done closes its sessions, and needs none of its chunks again.
    const auto is_done = [this, chunk = chunk](HopName hop) { return has_chunk(hop, chunk); };
    for (std::size_t i = 0; i < relayed->stripes.size(); ++i) {
      RelayStripe& stripe = relayed->stripes[i];
      if (!stripe.cut(session, closed_hop)) continue;
      for (RelayBranch& branch : stripe.branches) std::erase_if(branch.rest, is_done);
      forward(now, chunk, i, *relayed);
    }
    if (closed_hop && relayed->proof.cut(session, closed_hop)) forward_crec(now, chunk, *relayed);
  }
  if (!closed_hop) return;  // a stalled session may still deliver what was requested on it
  if (head_.cut(session, *closed_hop)) forward_head(now);
  relays_.end_repairs(session);
}

void RelayForwarder::bypass_slow_hop(TimePoint now, const NodeId& node) {
  const auto session = out_.sessions().newest(node);
  if (!session) return;
  for (const auto& [chunk, relayed] : relays_.forwardable(true)) {
    for (std::size_t i = 0; i < relayed->stripes.size(); ++i) {
      if (relayed->stripes[i].relieve(*session)) forward(now, chunk, i, *relayed);
    }
  }
}

bool RelayForwarder::has_chunk(HopName hop, ChunkIndex chunk) const {
  const NodeId* node = candidates_.named(hop);
  const SwarmPeer* peer = node == nullptr ? nullptr : peers_.find(*node);
  return peer != nullptr && peer->has(chunk);
}

bool RelayForwarder::is_served(HopName hop, ChunkIndex chunk) const {
  // A follower's status can arrive after stripes were routed to it. It has pulled them since.
  const NodeId* node = candidates_.had_followers() ? candidates_.named(hop) : nullptr;
  if (node != nullptr && candidates_.find(*node)->has_followed)
    return has_chunk(hop, chunk) || (readers_.empty() && blob_.is_provisional());
  return candidates_.partial().has_slice_readers() && has_chunk(hop, chunk);
}

std::uint32_t RelayForwarder::frame_bytes_max(std::uint32_t stripe_bytes) const {
  return stripe_bytes > block_bytes ? stripe_bytes : out_.sessions().relay_frame_bytes();
}

void RelayForwarder::send_frame(TimePoint now, SendBlock block) {
  if (block.session == group_session) return multicast_.send(now, std::move(block));
  block.is_prefetch = readers_.are_all_prefetch();
  out_.send_relayed(now, std::move(block));
}

void RelayForwarder::forward_crec(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed) {
  const OwnCrec* own = verifier_.crec(chunk);
  if (candidates_.row().size() == 0 || own == nullptr) return;
  if (relayed.is_own) topology_.cover_wanters(now, relayed.proof, chunk);
  if (!relayed.proof.waits() || chunk_hash(relayed.blocks) != own->crec.hash) return;
  for (RelayBranch& branch : relayed.proof.branches) {
    if (branch.to) continue;
    branch.to = topology_.next_session(now, branch);
    if (branch.to) verifier_.send_crec(*branch.to, chunk, branch.rest, relayed.blocks);
  }
}

}  // namespace waggle::transfer
