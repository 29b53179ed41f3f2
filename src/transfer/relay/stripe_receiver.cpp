// StripeReceiver: places payload frames into the stripes of arriving chunks, forwards them, and
// submits a chunk when it is complete.
#include "transfer/relay/stripe_receiver.hpp"

#include "transfer/relay/stripe_layout.hpp"

#include <cstdint>

namespace waggle::transfer {
namespace {

/// True if the frame lies in one stripe, and either continues it or has nothing new.
bool is_in_order(const RelayedChunk& relayed, const BlockFrame& frame) {
  const std::size_t index = frame.offset / relayed.stripe_bytes;
  const std::uint32_t within = frame.offset % relayed.stripe_bytes;
  const std::uint32_t received = relayed.stripes[index].received;
  return within + frame.length <= (within == received ? relayed.stripe_length(index) : received);
}

/// The frame's first bytes that are here already, if it also has new ones. That happens when a
/// stripe starts again with longer frames.
std::uint32_t known_prefix(const RelayedChunk& relayed, const BlockFrame& frame) {
  if (frame.offset >= relayed.size) return 0;
  const std::uint32_t within = frame.offset % relayed.stripe_bytes;
  const std::size_t index = frame.offset / relayed.stripe_bytes;
  const std::uint32_t received = relayed.stripes[index].received;
  const std::uint32_t end = within + frame.length;
  return within < received && received < end && end <= relayed.stripe_length(index)
             ? received - within
             : 0;
}

}  // namespace

StripeReceiver::StripeReceiver(const BlobState& blob, TransferProgress& progress,
                               RelayTable& relays, ChunkVerifier& verifier, RelayTimer& timer,
                               HeadAttestation& head, RelayForwarder& forwarder,
                               RepairScheduler& repairs, const PeerBans& bans, OutputQueue& out)
    : blob_(blob),
      progress_(progress),
      relays_(relays),
      verifier_(verifier),
      timer_(timer),
      head_(head),
      forwarder_(forwarder),
      repairs_(repairs),
      bans_(bans),
      out_(out) {}

std::optional<BlockBuffer> StripeReceiver::on_relayed(TimePoint now, SessionId session,
                                                      const BlockFrame& frame) {
  const ChunkIndex chunk = frame.chunk;
  // A datagram needs no announcement, which may have been lost.
  if (session == group_session && blob_.may_relay() && blob_.contains(chunk) && !blob_.has(chunk) &&
      !relays_.arriving().contains(chunk))
    relays_.begin_arriving(now, chunk);
  const RelayedChunk* const relayed = relays_.find_arriving(chunk);
  if (relayed == nullptr || frame.offset >= relayed->size) return std::nullopt;
  if (frame.length > block_bytes &&
      (frame.offset % block_bytes != 0 || frame.length > limits::wide_frame_bytes_max))
    return std::nullopt;
  if (relayed->is_wide() && (session == group_session || !is_in_order(*relayed, frame)))
    relays_.narrow(chunk);
  BlockBuffer buffer{blob_.id(), relay_source};
  bool is_wanted = false;
  // A wide frame for a chunk of narrow stripes counts block by block.
  for (std::uint32_t at = 0, step = relayed->stripe_bytes; at < frame.length; at += step) {
    const BlockFrame part{frame.tag, chunk, frame.offset + at, std::min(step, frame.length - at)};
    const std::uint32_t known = is_wanted ? 0 : known_prefix(*relayed, part);
    if (known > 0) buffer.skip = at + known;
    if (take_frame(now, session,
                   {frame.tag, chunk, part.offset + known, part.length - known, true})) {
      is_wanted = true;
    } else {
      buffer.refused |= 1U << (at / block_bytes);
    }
  }
  return is_wanted ? std::optional(buffer) : std::nullopt;
}

bool StripeReceiver::take_frame(TimePoint now, SessionId session, const BlockFrame& frame) {
  const ChunkIndex chunk = frame.chunk;
  RelayedChunk* const relayed = relays_.target_of(session, frame);
  if (relayed == nullptr) return false;
  const std::size_t index = frame.offset / relayed->stripe_bytes;
  const std::uint32_t within = frame.offset % relayed->stripe_bytes;
  RelayStripe& stripe = relayed->stripes[index];
  const std::uint32_t length = relayed->stripe_length(index);
  const bool is_kept_ahead = within > stripe.received && session == group_session &&
                             stripe.keep_ahead(within, frame.length, length);
  if (!is_kept_ahead && within != stripe.received) {
    // Another predecessor or a repair has brought it; or it follows a gap, and will be pulled.
    if (within < stripe.received)
      out_.stats().duplicate_blocks += (frame.length + block_bytes - 1) / block_bytes;
    return false;
  }
  relays_.touch(now, chunk, *relayed);
  timer_.stripe_seen(now);
  if (!is_kept_ahead) {
    stripe.extend(within + frame.length, length);
    const RelayStripe::Feeder* feeder = stripe.feeder(session);
    stripe.note_sender(feeder == nullptr ? RelayStripe::Feeder{session} : *feeder, within);
    progress_.block_arrived(now, chunk);
    stripe_grew(now, chunk, index, *relayed);
  }
  return true;
}

std::optional<BlockBuffer> StripeReceiver::on_requested(TimePoint now, SessionId session,
                                                        const BlockFrame& frame) {
  const ChunkIndex chunk = frame.chunk;
  RelayedChunk* const relayed = relays_.find_arriving(chunk);
  const bool is_wide = frame.length > block_bytes;
  if (relayed == nullptr || frame.offset >= relayed->size ||
      frame.length > std::min(relayed->size - frame.offset, limits::wide_frame_bytes_max) ||
      (is_wide && frame.offset % block_bytes != 0)) {
    ++out_.stats().duplicate_blocks;
    return std::nullopt;
  }
  if (relayed->is_wide() && !is_in_order(*relayed, frame)) relays_.narrow(chunk);
  BlockBuffer place{blob_.id(), relay_source};
  bool is_wanted = false;
  for (std::uint32_t at = 0, step = relayed->stripe_bytes; at < frame.length; at += step) {
    const BlockFrame part{frame.tag, chunk, frame.offset + at, std::min(step, frame.length - at)};
    const std::size_t index = part.offset / step;
    const std::uint32_t within = part.offset % step;
    RelayStripe& stripe = relayed->stripes[index];
    // A wide answer counts only for the stripes that it continues exactly.
    if (within + part.length > relayed->stripe_length(index) || !extends_stripe(*relayed, part) ||
        (is_wide && stripe.received != within)) {
      ++out_.stats().duplicate_blocks;
      place.refused |= 1U << (at / block_bytes);
      continue;
    }
    is_wanted = true;
    relays_.touch(now, chunk, *relayed);
    progress_.block_arrived(now, chunk);
    place.skip = stripe.received - within;
    stripe.is_mixed = stripe.is_mixed || stripe.sender;
    stripe.extend(within + part.length, relayed->stripe_length(index));
    forwarder_.route_requested(session, chunk, index, *relayed);
    stripe_grew(now, chunk, index, *relayed);
  }
  return is_wanted ? std::optional(place) : std::nullopt;
}

std::optional<BlockBuffer> StripeReceiver::on_repair(TimePoint now, SessionId session,
                                                     const BlockFrame& frame) {
  const ChunkIndex chunk = frame.chunk;
  const std::size_t index = frame.offset / block_bytes;
  const std::uint32_t within = frame.offset % block_bytes;
  RelayedChunk* const relayed = relays_.find_arriving(chunk);  // narrow, if it was asked for
  if (relayed == nullptr || !relayed->asked.contains(session) || index >= relayed->stripes.size() ||
      within + frame.length > stripe_length(blob_.layout(), chunk, index)) {
    ++out_.stats().duplicate_blocks;
    return std::nullopt;
  }
  const NodeId sender = out_.sessions().find(session)->peer;
  if (!repairs_.block_received(now, session, *relayed) && bans_.is_banned(now, sender))
    return std::nullopt;
  std::optional<BlockBuffer> place;
  if (extends_stripe(*relayed, frame)) {
    relays_.touch(now, chunk, *relayed);
    progress_.block_arrived(now, chunk);
    RelayStripe& stripe = relayed->stripes[index];
    // The bytes that are already here stay untouched: they may be on their way out.
    place = BlockBuffer{blob_.id(), relay_source, stripe.received - within};
    stripe.extend(within + frame.length, stripe_length(blob_.layout(), chunk, index));
    stripe.is_mixed = true;
    stripe.repaired_by = sender;
    stripe_grew(now, chunk, index, *relayed);
  }
  if (relayed->repair && relayed->repair->slots.count() == 0) relayed->repair.reset();
  if (!relayed->repair) repairs_.schedule(now);
  return place;
}

bool StripeReceiver::extends_stripe(const RelayedChunk& relayed, const BlockFrame& frame) const {
  const Download& download = *relays_.buffers().download(frame.chunk);
  const std::size_t index = frame.offset / relayed.stripe_bytes;
  const std::uint32_t within = frame.offset % relayed.stripe_bytes;
  const std::uint32_t received = relayed.stripes[index].received;
  return download.state == Download::State::active && !download.received.test(index) &&
         within <= received && within + frame.length > received;
}

void StripeReceiver::stripe_grew(TimePoint now, ChunkIndex chunk, std::size_t index,
                                 RelayedChunk& relayed) {
  forwarder_.forward(now, chunk, index, relayed);
  head_.release_to_readers();
  if (relayed.stripes[index].received != relayed.stripe_length(index)) return;
  if (relays_.complete_stripe(now, chunk, index)) verifier_.submit(relay_source, chunk);
}

}  // namespace waggle::transfer
