// MulticastChannel: one swarm's use of the cluster's multicast group.
#include "transfer/multicast/multicast_channel.hpp"

#include "transfer/map_helpers.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

MulticastChannel::MulticastChannel(const LocalNode& node, const BlobState& blob,
                                   const CandidateSet& candidates, const RelayTable& relays,
                                   MulticastGroup& group, const PeerBans& bans, OutputQueue& out,
                                   const ReaderSet& readers)
    : blob_(blob),
      candidates_(candidates),
      relays_(relays),
      group_(group),
      bans_(bans),
      out_(out),
      tuning_(node.tuning().multicast),
      readers_(readers),
      cast_(node.tuning().group_cast) {}

bool MulticastChannel::forbids_request(TimePoint now, const NodeId& node, ChunkIndex chunk,
                                       bool has_other_source) const {
  if (has_other_source && group_.is_uplink_full(now, node)) return true;
  const auto is_cast = [](const auto& entry) {
    return entry.second.stripes.front().cast_at.has_value();
  };
  return cast_.is_flowing(now) && std::ranges::any_of(relays_.departing(), is_cast) &&
         !readers_.awaits(chunk);
}

bool MulticastChannel::takes_stripes(TimePoint now) const {
  const Session* session = out_.sessions().find(group_session);
  return session != nullptr && session->takes_stripes(now);
}

bool MulticastChannel::is_usable(TimePoint now) {
  const Session* session = out_.sessions().find(group_session);
  if (session == nullptr || now < session->relay_rests_until || cast_.rests(now)) return false;
  if (!group_.floor().is_open(now)) return false;
  // Several origin connections at times deliver more than the group takes, and the excess waits for
  // room there. Trees help if the group is slowed on purpose or nobody is known to hear it.
  const bool is_carried = group_.listeners().has_any() || cast_.is_heard(now);
  const bool may_wait = is_carried && !cast_.makes_room(now);
  if (!session->has_relay_room() && !may_wait) return false;
  const auto listeners = std::ranges::count_if(
      candidates_.row().others(),
      [&](const NodeId& other) { return !group_.listeners().is_deaf(now, other); });
  return static_cast<std::size_t>(listeners) >= tuning_.listeners_min;
}

void MulticastChannel::add_listeners(TimePoint now, RelayStripe& stripe) {
  for (const NodeId& other : candidates_.row().others()) {
    if (!group_.listeners().is_deaf(now, other)) stripe.told.insert(hop_name(other));
  }
}

void MulticastChannel::send(TimePoint now, SendBlock block) {
  cast_.sent(now, block.length);
  block.gently = cast_.makes_room(now);
  out_.send_relayed(now, std::move(block));
}

void MulticastChannel::on_lost(TimePoint now, const NodeId& node, const LostMessage& message) {
  const ChunkIndex chunk = message.chunk;
  if (blob_.is_ended() || !blob_.contains(chunk) || bans_.is_banned(now, node)) return;
  if (!cast_.is_flowing(now)) return;
  if (message.frames.empty()) return cast_.make_room(now);
  const RelayedChunk* departing = find_in(relays_.departing(), chunk);
  const auto size = static_cast<std::uint32_t>(blob_.layout().chunk_size(chunk));
  for (const std::uint32_t number : message.frames) {
    const std::uint32_t offset = number * frame_bytes;
    if (offset >= size) return;
    const std::uint32_t length = std::min(frame_bytes, size - offset);
    SendBlock block{.session = group_session,
                    .tag = blob_.tag(),
                    .digest = blob_.key().digest,
                    .swarm = blob_.partial_file(),
                    .chunk = chunk,
                    .offset = offset,
                    .length = length,
                    .relayed = true};
    if (!blob_.has(chunk)) {
      if (departing == nullptr) return;
      if (departing->stripes[offset / block_bytes].received < offset % block_bytes + length) return;
      block.source = fetch_source;
    }
    if (!cast_.take(now, chunk, offset, length)) continue;
    ++out_.stats().relay_repairs;
    send(now, std::move(block));
  }
}

}  // namespace waggle::transfer
