// ChunkSelector: decides whether a peer is asked for one more whole chunk, and for which.
#include "transfer/pull/chunk_selector.hpp"

#include "base/bitfield.hpp"
#include "base/limits.hpp"
#include "transfer/pull/chunk_picker.hpp"
#include "transfer/pull/downloads.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

ChunkSelector::ChunkSelector(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                             const PeerSet& peers, const FetchTable& fetches,
                             const ChunkAssembler& assembler, const ArrivingChunks& arriving,
                             const SwarmOffers& offers, const ChunkSources& sources, Prng& prng)
    : blob_(blob),
      readers_(readers),
      peers_(peers),
      fetches_(fetches),
      assembler_(assembler),
      arriving_(arriving),
      offers_(offers),
      sources_(sources),
      prng_(prng),
      tuning_(node.tuning().pulls) {}

std::size_t ChunkSelector::partial_count() const {
  return count_values(peers_.all(), [](const SwarmPeer& peer) {
    return peer.counted && peer.is_in_reach && !peer.all;
  });
}

// Beside offers, a lease already keeps nodes from requesting the same chunk.
bool ChunkSelector::are_holders_scarce() const {
  return !blob_.may_offer() && partial_count() > 2 * std::size_t{peers_.availability().complete()};
}

bool ChunkSelector::has_room(const SwarmPeer& peer) const {
  const std::uint64_t chunk_bytes = blob_.layout().chunk_bytes();
  const auto by_rate =
      static_cast<std::size_t>(peer.rate.rate().value_or(0) * to_seconds(tuning_.pipeline_time)) /
      chunk_bytes;
  const std::size_t least = peer.all && !are_holders_scarce() ? tuning_.seeder_pipeline_chunks : 1;
  const std::size_t depth = peers_.is_slow(peer) ? 1 : std::max(least, by_rate);
  const Downloads& downloads = assembler_.downloads();
  return downloads.active_of(peer.session) < depth &&
         downloads.bytes_of(peer.session) + chunk_bytes <= tuning_.peer_bytes_max &&
         assembler_.node_buffered_bytes() + chunk_bytes <= tuning_.buffer_bytes_max;
}

std::uint32_t ChunkSelector::request_bytes(const SwarmPeer& peer) const {
  const double bytes = peer.rate.rate().value_or(0) * to_seconds(tuning_.pipeline_time / 4);
  return static_cast<std::uint32_t>(std::bit_floor(std::clamp<std::uint64_t>(
      static_cast<std::uint64_t>(bytes), block_bytes, limits::wide_frame_bytes_max)));
}

std::optional<ChunkIndex> ChunkSelector::pick(TimePoint now, const SwarmPeer& peer) {
  if (is_transient(blob_.key())) return pick_in_order(now, peer);
  if (const auto blocking = pick_blocking(now, peer)) return blocking;
  const auto allowed = [&](ChunkIndex chunk) {
    return readers_.wants(chunk) && may_request(now, peer, chunk);
  };
  const ChunkPicker& picker = readers_.picker();
  const bool is_scarce = peer.all && are_holders_scarce();
  std::optional<ChunkIndex> chunk;
  if (is_scarce)
    chunk = picker.pick_scarce(assembler_.unassigned(), allowed, peers_.availability(),
                               partial_count(), prng_);
  // A scarce holder is asked for what partial peers have too only if it would otherwise be idle.
  if (!chunk && !(is_scarce && assembler_.downloads().active_of(peer.session) > 0))
    chunk = picker.pick(assembler_.unassigned(), allowed, peers_.availability(), prng_);
  return chunk ? chunk : pick_endgame(now, peer);
}

std::optional<ChunkIndex> ChunkSelector::pick_in_order(TimePoint now, const SwarmPeer& peer) {
  const ChunkRun window = readers_.transient_window();
  const Bitfield& unassigned = assembler_.unassigned();
  for (auto i = unassigned.find(true, window.first); i; i = unassigned.find(true, *i + 1)) {
    const ChunkIndex chunk{static_cast<std::uint32_t>(*i)};
    if (*i >= window.end || overtaken_.contains(peer.session)) break;
    if (may_request(now, peer, chunk)) return chunk;
  }
  // The window is all assigned, and cannot move beyond its slowest chunk.
  if (!peer.rate.rate()) return std::nullopt;
  const auto overdue = pick_overdue(now, peer, window.end);
  if (!overdue) return std::nullopt;
  for (const SessionId source : assembler_.downloads().sources_of(*overdue))
    overtaken_.insert(source);
  overtaken_.erase(peer.session);
  return overdue;
}

std::optional<ChunkIndex> ChunkSelector::pick_blocking(TimePoint now, const SwarmPeer& peer) const {
  const bool has_capacity =
      peer.all && peers_.availability().complete() >= 2 && !are_holders_scarce();
  if (!has_capacity || (!peer.rate.rate() && !readers_.are_sparse())) return std::nullopt;
  // While several holders deliver slices, a chunk is late because they share this node's link.
  if (readers_.are_slicing() && assembler_.downloads().active_of(peer.session) > 0)
    return std::nullopt;
  const Duration wait =
      std::max(tuning_.endgame_wait_min,
               tuning_.hedge_factor * peer.rate.expected(blob_.layout().chunk_bytes()));
  for (const PlaybackWindow& window : readers_.picker().windows()) {
    const ChunkIndex chunk{window.first};
    if (assembler_.is_lagging(now, chunk, wait) && may_request(now, peer, chunk)) return chunk;
  }
  return std::nullopt;
}

std::optional<ChunkIndex> ChunkSelector::pick_endgame(TimePoint now, const SwarmPeer& peer) const {
  const Bitfield& have = blob_.have();
  if (have.size() - have.count() > tuning_.endgame_chunks_max || !assembler_.unassigned().none())
    return std::nullopt;
  return pick_overdue(now, peer, have.size());
}

std::optional<ChunkIndex> ChunkSelector::pick_overdue(TimePoint now, const SwarmPeer& peer,
                                                      std::size_t end) const {
  const Bitfield& have = blob_.have();
  const Downloads& downloads = assembler_.downloads();
  const Duration wait =
      std::max(tuning_.endgame_wait_min, 2 * peer.rate.expected(blob_.layout().chunk_bytes()));
  for (auto i = have.find(false); i && *i < end; i = have.find(false, *i + 1)) {
    const ChunkIndex chunk{static_cast<std::uint32_t>(*i)};
    if (!may_request(now, peer, chunk)) continue;
    if (arriving_.contains(chunk)) continue;
    if (downloads.live_sources_of(chunk) + (fetches_.covers(to_value(chunk)) ? 1 : 0) > 1) continue;
    TimePoint since = now;
    for (const SessionId source : downloads.sources_of(chunk)) {
      const Download& download = *assembler_.find(source, chunk);
      if (download.state == Download::State::active) since = std::min(since, download.started);
    }
    for (const auto& [id, fetch] : fetches_.all()) {
      if (*i >= fetch.next && *i < fetch.end) since = std::min(since, fetch.last_progress);
    }
    if (now - since >= wait) return chunk;
  }
  return std::nullopt;
}

}  // namespace waggle::transfer
