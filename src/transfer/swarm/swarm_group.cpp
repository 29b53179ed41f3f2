// Fresh chunks by the cluster's multicast group: who hears them, what was lost of them, and when
// they had better go on sessions. docs/decisions/D-178-multicast.md
#include "base/limits.hpp"
#include "transfer/swarm/swarm.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t listeners_min = 2;  // one gets it as cheaply on its session, and surely
constexpr Duration grace_of_group = 500ms;
constexpr std::uint32_t over_after = 2;     // chunks: then the CREC has come, too
constexpr Duration answered_after = 400ms;  // what was lost is here again, or lost again
constexpr Duration own_fetch_lasts = 3s;
constexpr unsigned asked_max = 4;        // times: then peers are asked
constexpr std::size_t arriving_max = 4;  // chunks, of who keeps up
constexpr Duration told_again_after = 200ms;
constexpr Duration reader_waits = 500ms;  // for what nobody is known to have

}  // namespace

// ---- out of this node ----

void Swarm::tell_listeners(TimePoint now, RelayStripe& stripe) {
  for (const NodeId& node : row_.others()) {
    if (!context_.listeners.is_deaf(now, node)) stripe.told.insert(hop_name(node));
  }
}

bool Swarm::may_use_group(TimePoint now) {
  const Session* group = context_.sessions.find(group_session);
  if (group == nullptr || now < group->relay_rests_until || group_.cast.rests(now)) return false;
  if (!context_.floor.is_open(now)) return false;
  // Several connections bring more at times than the group takes: that waits for room there. When
  // the group is slow on purpose, or nobody is known to hear it, trees help.
  const bool is_carried = context_.listeners.has_any() || group_.cast.is_heard(now);
  const bool may_wait = is_carried && !group_.cast.makes_room(now);
  if (!group->has_relay_room() && !may_wait) return false;
  const auto listeners =
      std::count_if(row_.others().begin(), row_.others().end(),
                    [&](const NodeId& node) { return !context_.listeners.is_deaf(now, node); });
  return static_cast<std::size_t>(listeners) >= listeners_min;
}

std::optional<SessionId> Swarm::next_of(TimePoint now, RelayBranch& branch) {
  if (!branch.by_group) return next_hop(now, branch.rest);
  const Session* group = context_.sessions.find(group_session);
  return group != nullptr && group->takes_stripes(now) ? std::optional(group_session)
                                                       : std::nullopt;
}

// Who hears of a chunk asks for it: what all are about to get is told afterwards.
void Swarm::hold_queued(TimePoint now, std::vector<ChunkIndex>& haves) {
  std::erase_if(haves, [&](ChunkIndex chunk) {
    const auto late = late_.find(chunk);
    if (late == late_.end() || !late->second.waits_for_group()) return false;
    pending_haves_.push_back(chunk);
    return true;
  });
  if (!pending_haves_.empty()) haves_at_ = now + told_again_after;
}

// What it asks for would come on the link by which everybody gets the blob.
bool Swarm::feeds_group(TimePoint now) const {
  return group_.cast.is_flowing(now) &&
         std::any_of(departing_.begin(), departing_.end(), [](const auto& entry) {
           return entry.second.stripes.front().cast_at.has_value();
         });
}

void Swarm::handle(TimePoint now, SessionId, const NodeId& node, const LostMessage& message) {
  const ChunkIndex chunk = message.chunk;
  if (ended_ || !size_ || to_value(chunk) >= layout_.chunk_count()) return;
  if (context_.scores.is_banned(now, node)) return;
  if (!group_.cast.is_flowing(now)) return;
  if (message.frames.empty()) return group_.cast.make_room(now);
  const auto departing = departing_.find(chunk);
  const auto size = static_cast<std::uint32_t>(layout_.chunk_size(chunk));
  for (const std::uint32_t number : message.frames) {
    const std::uint32_t offset = number * frame_bytes;
    if (offset >= size) return;
    const std::uint32_t length = std::min(frame_bytes, size - offset);
    SendBlock block{.session = group_session,
                    .tag = tag_,
                    .digest = key_.digest,
                    .swarm = committed_ ? std::nullopt : std::optional(id_),
                    .chunk = chunk,
                    .offset = offset,
                    .length = length,
                    .relayed = true};
    if (!has_chunk(chunk)) {
      if (departing == departing_.end()) return;
      const RelayStripe& stripe = departing->second.stripes[offset / block_bytes];
      if (stripe.received < offset % block_bytes + length) return;
      block.source = fetch_source;
    }
    if (!group_.cast.take(now, chunk, offset, length)) continue;
    ++context_.stats.relay_repairs;
    send_relayed(now, std::move(block));
  }
}

// ---- into this node ----

// A datagram needs no announcement; that may have been lost.
void Swarm::begin_by_group(TimePoint now, const BlockFrame& frame) {
  if (!may_relay() || to_value(frame.chunk) >= layout_.chunk_count()) return;
  if (!has_chunk(frame.chunk) && !arriving_.contains(frame.chunk))
    (void)begin_arriving(now, frame.chunk);
}

// Its datagrams keep their order, and come once: what lacks of earlier stripes was lost. A chunk's
// CREC follows when the next one is on its way.
void Swarm::lost_by_group(const RelayMessage& message) {
  for (auto& [chunk, relayed] : arriving_) {
    const bool is_same = chunk == message.chunk;
    if (!is_same && layout_.extent_of(chunk) != layout_.extent_of(message.chunk)) continue;
    if (to_value(chunk) + over_after <= to_value(message.chunk)) relayed.is_over = true;
    for (std::size_t i = 0; is_same && i < message.offset / block_bytes; ++i) {
      RelayStripe& stripe = relayed.stripes[i];
      const RelayStripe::Feeder* group = stripe.feeder(group_session);
      const bool is_meant = group != nullptr && group->serial == message.serial;
      if (is_meant) stripe.lost_until = stripe_length(chunk, i);
    }
  }
}

// Who sends to the group does not wait for anybody.
bool Swarm::is_group_over(TimePoint now, const RelayedChunk& relayed) const {
  return relayed.is_over || (relayed.is_from_group() && now - relayed.touched >= grace_of_group);
}

// While the group takes the whole link nothing else comes through it. When a CREC alone lacks, a
// peer is asked: that is one packet.
bool Swarm::ask_group(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed) {
  if (!relayed.is_from_group() || relayed.group_asked >= asked_max) return false;
  const auto session = context_.caster_session(now, relayed.caster);
  if (!session) return false;
  // What it fetches itself is on the way to it, too, and takes the room: soon that is over.
  if (is_fetching() && now - relayed.touched < own_fetch_lasts) return true;
  if (relayed.group_asked > 0 && now - relayed.group_asked_at < answered_after) return true;
  // Who fetched it may have stopped half-way: then there is nothing to send again.
  const bool is_whole =
      is_group_over(now, relayed) && (relayed.is_over || availability_.count(chunk) > 0);
  LostMessage lost{tag_, chunk, {}};
  for (std::size_t i = 0; i < relayed.stripes.size(); ++i) {
    const RelayStripe& stripe = relayed.stripes[i];
    const std::uint32_t length = stripe_length(chunk, i);
    const std::uint32_t end = is_whole ? length : stripe.lost_until;
    for (std::uint32_t at = stripe.received; at < end; at += frame_bytes - at % frame_bytes) {
      if (!stripe.has_ahead(at))
        lost.frames.push_back(static_cast<std::uint32_t>(i) * (block_bytes / frame_bytes) +
                              at / frame_bytes);
    }
  }
  if (lost.frames.empty()) return false;
  context_.send(*session, lost);
  relayed.group_asked_at = now;
  ++relayed.group_asked;
  return true;
}

void Swarm::tend_group(TimePoint now) {
  group_.trial.measure(now, received_bytes_);
  if (group_.trial.is_due(now)) end_trial(now);
  group_.may_try =
      group_.cast.is_heard(now) && group_.trial.is_next(now, context_.self(), row_.others());
  const auto session = context_.caster_session(now, group_.caster);
  if (session && group_.cast.is_heard(now) && began_late(now))
    context_.send(*session, LostMessage{tag_, ChunkIndex{0}, {}});
}

// A chunk of a trial is whole at its end, at the latest: it leaves, or is not asked for any more.
bool Swarm::is_on_trial(TimePoint now, const Fetch& fetch, ChunkIndex chunk, std::uint32_t filled) {
  if (fetch.kind != FetchKind::claimed) return false;
  if (!fetch.has_bytes && group_.cast.is_heard(now))
    group_.trial.begin(now, context_.self(), received_bytes_);
  if (!group_.trial.is_on()) return false;
  group_.tried_bytes = filled;
  if (filled == layout_.chunk_size(chunk)) end_trial(now);
  return group_.trial.is_on() || fetch.canceled;
}

void Swarm::end_trial(TimePoint now) {
  const bool is_useless =
      group_.trial.end(now, context_.self(), received_bytes_, group_.tried_bytes);
  if (!is_useless || !group_.cast.is_heard(now)) return;
  group_.may_try = false;
  for (const auto& [id, fetch] : fetches_) {
    if (fetch.kind == FetchKind::claimed) cancel_fetch(id);
  }
  release_claims(now);
}

// A link that is full of the group brings nothing else, as what left before this node began. A slow
// one has more of what came later half finished, and room would not help it. What nobody has sent
// yet is only waited for.
bool Swarm::began_late(TimePoint now) const {
  if (!size_ || arriving_.size() > arriving_max) return false;
  const auto has_left = [&](ChunkIndex chunk) {
    const ExtentIndex extent = layout_.extent_of(chunk);
    const auto here = have_.find(true, to_value(chunk) + 1);
    if (here && layout_.extent_of(ChunkIndex{static_cast<std::uint32_t>(*here)}) == extent)
      return true;
    const auto coming = arriving_.upper_bound(chunk);
    return coming != arriving_.end() && layout_.extent_of(coming->first) == extent;
  };
  return std::any_of(readers_.begin(), readers_.end(), [&](const auto& entry) {
    const Reader& reader = entry.second;
    if (reader.offset >= *size_) return false;
    const ChunkIndex chunk = layout_.chunk_at(reader.offset);
    const bool is_late =
        someone_has(now, chunk) || (now - reader.waiting_since >= reader_waits && has_left(chunk));
    return !has_chunk(chunk) && !arriving_.contains(chunk) && is_late;
  });
}

}  // namespace waggle::transfer
