// MulticastReceiver: detects which multicast frames of one swarm were lost, and asks their sender
// for retransmission or for a slower pace.
#include "transfer/multicast/multicast_receiver.hpp"

#include "base/blob_layout.hpp"
#include "transfer/relay/stripe_layout.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

MulticastReceiver::MulticastReceiver(const BlobState& blob, const ReaderSet& readers,
                                     const PeerSet& peers, const FetchTable& fetches,
                                     RelayTable& relays, const RelayTimer& timer,
                                     const ChunkSources& sources, MulticastGroup& group,
                                     OutputQueue& out, const SwarmTuning::Multicast& tuning)
    : blob_(blob),
      readers_(readers),
      peers_(peers),
      fetches_(fetches),
      relays_(relays),
      timer_(timer),
      sources_(sources),
      group_(group),
      out_(out),
      tuning_(tuning) {}

void MulticastReceiver::stripe_announced(const NodeId& sender, const RelayMessage& message) {
  sender_ = relays_.find_arriving(message.chunk)->caster = sender;
  const BlobLayout& layout = blob_.layout();
  relays_.for_each_arriving([&](ChunkIndex chunk, RelayedChunk& relayed) {
    const bool is_same = chunk == message.chunk;
    if (!is_same && layout.extent_of(chunk) != layout.extent_of(message.chunk)) return;
    if (to_value(chunk) + tuning_.over_after_chunks <= to_value(message.chunk))
      relayed.is_over = true;
    for (std::size_t i = 0; is_same && i < message.offset / block_bytes; ++i) {
      RelayStripe& stripe = relayed.stripes[i];
      const RelayStripe::Feeder* feeder = stripe.feeder(group_session);
      if (feeder != nullptr && feeder->serial == message.serial)
        stripe.lost_until = stripe_length(layout, chunk, i);
    }
  });
}

bool MulticastReceiver::request_lost(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed) {
  if (!relayed.is_from_group() || relayed.group_asked >= tuning_.requests_max) return false;
  const auto session = group_.session_of_sender(now, relayed.caster);
  if (!session) return false;
  // This node's own fetch takes the room on its link, and will be over soon.
  if (fetches_.is_fetching() && now - relayed.touched < tuning_.own_fetch_lasts) return true;
  if (relayed.group_asked > 0 && now - relayed.group_asked_at < tuning_.request_timeout)
    return true;
  // The fetcher may have stopped half-way, and then has nothing to send again.
  const bool was_sent_whole = timer_.is_multicast_over(now, relayed) &&
                              (relayed.is_over || peers_.availability().count(chunk) > 0);
  LostMessage lost{blob_.tag(), chunk, {}};
  for (std::size_t i = 0; i < relayed.stripes.size(); ++i) {
    const RelayStripe& stripe = relayed.stripes[i];
    const std::uint32_t end =
        was_sent_whole ? stripe_length(blob_.layout(), chunk, i) : stripe.lost_until;
    const std::uint32_t first_frame = static_cast<std::uint32_t>(i) * (block_bytes / frame_bytes);
    for (std::uint32_t at = stripe.received; at < end; at += frame_bytes - at % frame_bytes) {
      if (!stripe.has_ahead(at)) lost.frames.push_back(first_frame + at / frame_bytes);
    }
  }
  if (lost.frames.empty()) return false;
  out_.send(*session, lost);
  relayed.group_asked_at = now;
  ++relayed.group_asked;
  return true;
}

void MulticastReceiver::request_room_if_late(TimePoint now) {
  const auto session = group_.session_of_sender(now, sender_);
  if (session && has_joined_late(now))
    out_.send(*session, LostMessage{blob_.tag(), ChunkIndex{0}, {}});
}

// A node with a slow link has many later chunks half finished, and room would not help it. A chunk
// that nobody has sent yet is simply waited for.
bool MulticastReceiver::has_joined_late(TimePoint now) const {
  const RelayedChunks& arriving = relays_.arriving();
  if (!blob_.size() || arriving.size() > tuning_.arriving_max) return false;
  const BlobLayout& layout = blob_.layout();
  const auto was_sent = [&](ChunkIndex chunk) {
    const ExtentIndex extent = layout.extent_of(chunk);
    const auto here = blob_.have().find(true, to_value(chunk) + 1);
    if (here && layout.extent_of(ChunkIndex{static_cast<std::uint32_t>(*here)}) == extent)
      return true;
    const auto coming = arriving.upper_bound(chunk);
    return coming != arriving.end() && layout.extent_of(coming->first) == extent;
  };
  return std::ranges::any_of(readers_.all(), [&](const auto& entry) {
    const auto chunk = readers_.next_chunk(entry.second);
    if (!chunk || blob_.has(*chunk) || arriving.contains(*chunk)) return false;
    return sources_.any_peer_has(now, *chunk) ||
           (now - entry.second.waiting_since >= tuning_.reader_wait && was_sent(*chunk));
  });
}

}  // namespace waggle::transfer
