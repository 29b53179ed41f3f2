// ChunkSelector: decides whether a peer is asked for one more whole chunk, and for which.
#include "transfer/pull/chunk_selector.hpp"

#include "base/bitfield.hpp"
#include "base/limits.hpp"
#include "transfer/pull/chunk_picker.hpp"
#include "transfer/pull/downloads.hpp"
#include "transfer/relay/stripe_layout.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

ChunkSelector::ChunkSelector(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                             const PeerSet& peers, const FetchTable& fetches,
                             const ChunkAssembler& assembler, const ArrivingChunks& arriving,
                             const RelayTimer& timer, const ChunkSources& sources, Prng& prng)
    : blob_(blob),
      readers_(readers),
      peers_(peers),
      fetches_(fetches),
      assembler_(assembler),
      arriving_(arriving),
      timer_(timer),
      sources_(sources),
      prng_(prng),
      tuning_(node.tuning().pulls) {}

void ChunkSelector::begin(TimePoint now) {
  if (!pulling_since_) pulling_since_ = now;
}

bool ChunkSelector::has_room(TimePoint now, const SwarmPeer& peer) const {
  const std::uint64_t chunk_bytes = blob_.layout().chunk_bytes();
  // A sole seeder is asked for one chunk at a time at first, until the other wanters are known.
  const bool is_early = peer.all && peers_.availability().complete() == 1 &&
                        now - *pulling_since_ < timer_.beat() / 3;
  // Requests to a node ahead wait in its full downlink. With few suppliers, nothing hides that
  // delay.
  constexpr std::size_t few_suppliers = 3;
  const auto supplies = [](const SwarmPeer& other) {
    return other.order == WaveOrder::earlier && !other.is_spared;
  };
  const bool is_ahead = supplies(peer) && count_values(peers_.all(), supplies) <= few_suppliers;
  const Duration time =
      is_ahead ? std::max(tuning_.pipeline_time, timer_.beat() * 2 / 5) : tuning_.pipeline_time;
  const auto by_rate =
      static_cast<std::size_t>(peer.rate.rate().value_or(0) * to_seconds(time)) / chunk_bytes;
  const std::size_t least = peer.all || is_ahead ? tuning_.seeder_pipeline_chunks : 1;
  const std::size_t depth = is_early || peers_.is_slow(peer) ? 1 : std::max(least, by_rate);
  const Downloads& downloads = assembler_.downloads();
  return downloads.active_of(peer.session) < depth &&
         downloads.bytes_of(peer.session) + chunk_bytes <= tuning_.peer_bytes_max &&
         assembler_.node_buffered_bytes() + chunk_bytes <= tuning_.buffer_bytes_max;
}

std::uint32_t ChunkSelector::request_bytes(const SwarmPeer& peer) const {
  const double bytes = peer.rate.rate().value_or(0) * to_seconds(tuning_.pipeline_time / 4);
  return width_within(static_cast<std::uint64_t>(bytes));
}

std::optional<ChunkIndex> ChunkSelector::pick(TimePoint now, const SwarmPeer& peer) {
  if (is_transient(blob_.key())) return pick_in_order(now, peer);
  if (const auto blocking = pick_blocking(now, peer)) return blocking;
  const auto allowed = [&](ChunkIndex chunk) {
    return readers_.wants(chunk) && sources_.may_request(now, peer, chunk);
  };
  const ChunkPicker& picker = readers_.picker();
  std::optional<ChunkIndex> chunk;
  const bool is_scarce = peer.all && peers_.are_seeders_scarce();
  if (is_scarce)
    chunk = picker.pick_scarce(assembler_.unassigned(), allowed, peers_.availability(),
                               peers_.partial_count(), prng_);
  // A scarce seeder is asked for what partial peers have too only if it would otherwise be idle.
  if (!chunk && !(is_scarce && assembler_.downloads().active_of(peer.session) > 0)) {
    chunk = picker.pick(assembler_.unassigned(), allowed, peers_.availability(), prng_);
  }
  return chunk ? chunk : pick_endgame(now, peer);
}

std::optional<ChunkIndex> ChunkSelector::pick_last(TimePoint now, const SwarmPeer& peer) const {
  const ChunkRun run = is_transient(blob_.key()) ? readers_.transient_window()
                                                 : ChunkRun{0, blob_.layout().chunk_count()};
  for (std::uint32_t i = run.end; i-- > run.first;) {
    const ChunkIndex chunk{i};
    if (assembler_.is_unassigned(chunk) && readers_.wants(chunk) &&
        sources_.may_request(now, peer, chunk))
      return chunk;
  }
  return std::nullopt;
}

std::optional<ChunkIndex> ChunkSelector::pick_in_order(TimePoint now, const SwarmPeer& peer) {
  const ChunkRun window = readers_.transient_window();
  const Bitfield& unassigned = assembler_.unassigned();
  for (auto i = unassigned.find(true, window.first); i; i = unassigned.find(true, *i + 1)) {
    const ChunkIndex chunk{static_cast<std::uint32_t>(*i)};
    if (*i >= window.end || overtaken_.contains(peer.session)) break;
    if (sources_.may_request(now, peer, chunk)) return chunk;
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

// On a link that other blobs share, a second request would wait as long as the first.
Duration ChunkSelector::hedge_wait_min() const {
  return std::max(tuning_.endgame_wait_min, timer_.quiet_time());
}

std::optional<ChunkIndex> ChunkSelector::pick_blocking(TimePoint now, const SwarmPeer& peer) const {
  const bool has_capacity =
      peer.all ? peers_.availability().complete() >= 2 && !peers_.are_seeders_scarce()
               : peer.order == WaveOrder::earlier && !timer_.is_link_shared();
  if (!has_capacity || (!peer.rate.rate() && !readers_.are_sparse())) return std::nullopt;
  // While several holders deliver slices, a chunk is late because they share this node's link.
  if (readers_.are_slicing() && assembler_.downloads().active_of(peer.session) > 0)
    return std::nullopt;
  const Duration wait = std::max(
      hedge_wait_min(), tuning_.hedge_factor * peer.rate.expected(blob_.layout().chunk_bytes()));
  for (const PlaybackWindow& window : readers_.picker().windows()) {
    const ChunkIndex chunk{window.first};
    if (assembler_.is_lagging(now, chunk, wait) && sources_.may_request(now, peer, chunk))
      return chunk;
  }
  return std::nullopt;
}

std::optional<ChunkIndex> ChunkSelector::pick_pull_only(TimePoint now,
                                                        const SwarmPeer& peer) const {
  for (const auto& [chunk, failures] : arriving_.failures()) {
    if (arriving_.is_pull_only(chunk) && !peers_.availability().is_spreading(chunk) &&
        assembler_.is_unassigned(chunk) && sources_.may_request(now, peer, chunk))
      return chunk;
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
      std::max(hedge_wait_min(), 2 * peer.rate.expected(blob_.layout().chunk_bytes()));
  for (auto i = have.find(false); i && *i < end; i = have.find(false, *i + 1)) {
    const ChunkIndex chunk{static_cast<std::uint32_t>(*i)};
    if (!sources_.may_request(now, peer, chunk)) continue;
    if (arriving_.contains(chunk)) continue;  // its gaps are repaired block by block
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
