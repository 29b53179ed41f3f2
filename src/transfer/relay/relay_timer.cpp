// RelayTimer: decides how long a chunk that may still come in relayed stripes is waited for before
// it is pulled.
#include "transfer/relay/relay_timer.hpp"

#include "transfer/map_helpers.hpp"

#include <algorithm>

namespace waggle::transfer {

RelayTimer::RelayTimer(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                       const CandidateSet& candidates, const PeerSet& peers,
                       const TransferProgress& progress, const RelayTable& relays,
                       const ChunkVerifier& verifier)
    : node_(node),
      blob_(blob),
      readers_(readers),
      candidates_(candidates),
      peers_(peers),
      progress_(progress),
      relays_(relays),
      verifier_(verifier) {}

void RelayTimer::stripe_announced(TimePoint now, ChunkIndex chunk, std::uint32_t stripe_bytes) {
  stripe_seen(now);
  if (stripe_bytes >= tuning().bursty_from_bytes)
    first_wide_ = std::min(chunk, first_wide_.value_or(chunk));
}

void RelayTimer::session_closed(SessionId session) {
  if (!relays_.is_fed_by(session)) return;
  lag_ = Duration();
  has_lost_hop_ = true;
}

void RelayTimer::peer_counted(TimePoint now, const SwarmPeer& peer) {
  const Bitfield& have = blob_.have();
  // The fetcher of a blob that has just begun to come sends these chunks to joiners unasked. One
  // of ten segments may have few chunks and yet be too old for that.
  if (!peer.all && !blob_.is_provisional() &&
      peer.have.count() <= node_.tuning().peers.young_blob_chunks) {
    for (auto i = peer.have.find(true); i; i = peer.have.find(true, *i + 1)) {
      if (!have.test(*i)) chunk_announced(now, ChunkIndex{static_cast<std::uint32_t>(*i)});
    }
  }
  // A fetcher is complete before its last stripes have left. Requests would delay them for all.
  if (peer.all && (verifier_.is_cold_pull() || candidates_.is_wave_ending()) &&
      are_stripes_flowing(now)) {
    for (auto i = have.find(false); i; i = have.find(false, *i + 1)) {
      const ChunkIndex chunk{static_cast<std::uint32_t>(*i)};
      if (!peers_.availability().is_spreading(chunk)) chunk_announced(now, chunk);
    }
  }
}

void RelayTimer::chunk_finished(TimePoint now, ChunkIndex chunk) {
  const auto announced = announced_.extract(chunk);
  if (!announced || !relays_.arriving().contains(chunk)) return;
  lag_ = std::max(now - announced.mapped(), lag_ * (tuning().lag_memory - 1) / tuning().lag_memory);
}

bool RelayTimer::was_announced_within(TimePoint now, ChunkIndex chunk, Duration span) const {
  const TimePoint* announced = find_in(announced_, chunk);
  return announced != nullptr && now - *announced < span;
}

Duration RelayTimer::slow_link_grace() const {
  return progress_.time_for(tuning().grace_chunks * blob_.layout().chunk_bytes());
}

Duration RelayTimer::grace(TimePoint now) const {
  if (!last_stripe_ && candidates_.row().size() == 0) return Duration();  // nobody would relay
  if (!are_stripes_flowing(now)) return quiet_time();
  return std::clamp(tuning().grace_lags * lag_, patience(),
                    std::max({tuning().grace_lags * beat(), patience(), slow_link_grace()}));
}

bool RelayTimer::expects_stripes(TimePoint now, ChunkIndex chunk) const {
  if (relays_.buffers().failures().contains(chunk) || !blob_.may_relay()) return false;
  if (candidates_.is_following() && !last_stripe_) return false;
  // See peer_counted().
  if (blob_.is_provisional() && !readers_.are_partial() && now - blob_.began() < beat() / 5)
    return true;
  const bool is_relay_over = last_stripe_
                                 ? now - *last_stripe_ >= tuning().relay_lasts && !is_link_shared_
                                 : candidates_.row().size() == 0;
  if (is_relay_over || was_missed(chunk)) return false;
  const RelayedChunk* relayed = find_in(relays_.arriving(), chunk);
  if (relayed != nullptr &&
      (relayed->is_gathered || relayed->is_overdue() || is_multicast_over(now, *relayed)))
    return false;
  const TimePoint* announced = find_in(announced_, chunk);
  if (announced == nullptr || starves_reader(now, chunk)) return false;
  // The sender may not have known yet that a reader of ranges wants the chunk.
  if (relayed == nullptr && readers_.are_slicing() && first_wide_ &&
      now - std::max(*announced, *last_stripe_) >= beat() / 5)
    return false;
  // If the chunk is merely late, at least one stripe comes soon.
  const Duration allowed = grace(now);
  return now - *announced < (relayed == nullptr ? std::min(allowed, patience()) : allowed);
}

bool RelayTimer::is_multicast_over(TimePoint now, const RelayedChunk& relayed) const {
  return relayed.is_over ||
         (relayed.is_from_group() && now - relayed.touched >= tuning().multicast_grace);
}

bool RelayTimer::is_overdue(TimePoint now, TimePoint since) const {
  // The blocks of a chunk that is striped from a scarce seeder begin seconds apart.
  if (candidates_.has_holders() && !verifier_.is_cold_pull() &&
      candidates_.wanters_outnumber_holders(peers_.availability().complete()))
    return false;
  return now - since >= std::max({tuning().starves_after, slow_link_grace(),
                                  is_link_shared_ ? patience() : Duration()});
}

bool RelayTimer::starves_reader(TimePoint now, ChunkIndex chunk) const {
  return std::ranges::any_of(readers_.all(), [&](const auto& entry) {
    const SwarmReader& reader = entry.second;
    if (reader.is_ahead || readers_.next_chunk(reader) != chunk) return false;
    const bool is_lazy_late = reader.lazy && readers_.read_ahead() == ReadAhead::eager &&
                              verifier_.is_cold_pull() &&
                              now - reader.verified_since >= tuning().lazy_starves_after;
    return is_lazy_late || is_overdue(now, reader.verified_since);
  });
}

bool RelayTimer::was_missed(ChunkIndex chunk) const {
  if (is_link_shared_ || candidates_.partial().has_slice_readers() ||
      (first_wide_ && chunk > *first_wide_))
    return false;
  const ChunkIndex later{to_value(chunk) + tuning().missed_after_chunks};
  return !relays_.arriving().contains(chunk) && blob_.has(later) &&
         blob_.layout().extent_of(later) == blob_.layout().extent_of(chunk);
}

}  // namespace waggle::transfer
