// SeedStriper: requests this node's share of the blocks from a scarce seeder, and the shares that
// other nodes fail to take (seeding_policy.hpp).
#include "transfer/pull/seed_striper.hpp"

#include "base/blob_layout.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/relay/stripe_layout.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <cstdint>

namespace waggle::transfer {

SeedStriper::SeedStriper(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                         const PeerSet& peers, ChunkAssembler& assembler,
                         const TransferProgress& progress, const RelayTable& relays,
                         const RelayTopology& topology, SeedingPolicy& seeding,
                         BlockRequests& blocks, Leases& leases, PendingWork& work, Prng& prng)
    : node_(node),
      blob_(blob),
      readers_(readers),
      peers_(peers),
      assembler_(assembler),
      progress_(progress),
      relays_(relays),
      topology_(topology),
      seeding_(seeding),
      blocks_(blocks),
      work_(work),
      prng_(prng),
      leased_(blob, leases) {}

bool SeedStriper::request_share(TimePoint now, const SwarmPeer& seeder) {
  if (seeding_.uses_leases()) return request_leased(now, seeder);
  cancel_whole_chunks(seeder);
  // The blocks that the first chunks need do not wait for the random one.
  const bool is_random_pending = random_block_at_ &&
                                 now - *random_block_at_ >= tuning().rotation_known_after &&
                                 blob_.have().none();
  const bool by_chunks = takes_chunks(seeder);
  const std::uint32_t width =
      by_chunks ? std::max(topology_.stripe_bytes(), tuning().whole_from_bytes) : block_bytes;
  // The depth goes by the rate of all shares together. A node whose own share comes slowly would
  // otherwise ask for less than the others, and stay slow.
  const Duration round = progress_.time_for(seeding_.taker_count() * width);
  const Duration each = round > Duration() ? round : seeder.rate.expected(width);
  const std::size_t depth =
      1 + (each > Duration() ? static_cast<std::size_t>(tuning().request_ahead / each) : 0);
  if (blocks_.count(seeder.session) >= depth + (is_random_pending ? 1 : 0)) return false;
  const auto next = next_block(now, seeder, by_chunks);
  if (!next) return false;
  if (by_chunks && !relays_.arriving().contains(next->first))
    return blocks_.request_chunk(now, seeder, next->first, width);
  return blocks_.request(now, seeder, next->first, next->second);
}

bool SeedStriper::request_leased(TimePoint now, const SwarmPeer& seeder) {
  leased_.set_scope(seeding_.lease_scope());
  leased_.renew(now, [this](ChunkIndex chunk) {
    return blob_.contains(chunk) && !blob_.has(chunk) && readers_.wants(chunk);
  });
  const BlobLayout& layout = blob_.layout();
  const auto ahead_bytes = static_cast<std::uint64_t>(
      seeder.rate.rate().value_or(0) * to_seconds(node_.tuning().pulls.pipeline_time));
  if (blocks_.count(seeder.session) >= std::max(ahead_bytes, limits::chunk_bytes_min) / block_bytes)
    return false;
  // Shares go in the blob's order, unless one of a client's parallel ranges has waited long.
  std::optional<ChunkRun> untaken;
  for (const auto& [id, reader] : readers_.all()) {
    const auto next = readers_.next_chunk(reader);
    if (!untaken && next && !blob_.has(*next) &&
        now - reader.verified_since >= tuning().silence_max && is_untaken(now, seeder, *next))
      untaken = {to_value(*next), to_value(*next) + 1};
  }
  for (auto i = readers_.next_wanted(0); i; i = readers_.next_wanted(*i + 1)) {
    const ChunkIndex chunk{*i};
    const RelayedChunk* relayed = find_in(relays_.arriving(), chunk);
    const bool is_own = leased_.contains(chunk) && !seeder.unprovable.test(*i) &&
                        (relayed != nullptr || assembler_.is_unassigned(chunk));
    for (std::size_t block = 0; is_own && block < stripe_count(layout, chunk); ++block) {
      const bool is_here = relayed != nullptr &&
                           relayed->received_of_block(block) == stripe_length(layout, chunk, block);
      if (is_here || blocks_.is_requested(chunk, block)) continue;
      return blocks_.request(now, seeder, chunk, block);
    }
    const bool extends = untaken && untaken->end == *i &&
                         (*i - untaken->first + 1) * layout.chunk_bytes() <=
                             std::min(ahead_bytes, limits::extent_bytes);
    if (is_own || (untaken && !extends) || !is_untaken(now, seeder, chunk)) continue;
    untaken = {untaken ? untaken->first : *i, *i + 1};
  }
  if (!untaken) return false;
  if (leased_.acquire(now, *untaken) || leased_.is_denied(ChunkIndex{untaken->first})) return true;
  work_.wake_peer(seeder.node);  // for the answer
  return false;
}

bool SeedStriper::is_untaken(TimePoint now, const SwarmPeer& seeder, ChunkIndex chunk) const {
  if (seeder.unprovable.test(to_value(chunk)) || relays_.buffers().is_pull_only(chunk) ||
      leased_.is_denied(chunk) || leased_.contains(chunk))
    return false;
  const RelayedChunk* relayed = find_in(relays_.arriving(), chunk);
  if (relayed == nullptr && !assembler_.is_unassigned(chunk)) return false;
  // A rotation fills the chunks that it has begun, unless its takers have changed to leases.
  const bool may_be_left = seeding_.do_all_lease() && !readers_.are_sparse();
  if (relayed != nullptr && !may_be_left && now - relayed->touched < tuning().silence_max)
    return false;
  if (seeding_.leaves_to_others(chunk) && stalled_for(now, chunk) < tuning().silence_max)
    return false;
  return !peers_.availability().is_spreading(chunk) ||
         (relayed == nullptr && stalled_for(now, chunk) >= tuning().silence_max);
}

// The takers need not agree on this. A chunk's first stripe shows how that chunk is divided, and a
// node that sees a wide one follows suit.
bool SeedStriper::takes_chunks(const SwarmPeer& seeder) {
  const std::uint64_t round_bytes = seeding_.taker_count() * blob_.layout().chunk_bytes();
  if (round_bytes > tuning().whole_round_bytes_max ||
      blob_.layout().size() < tuning().whole_rounds_min * round_bytes ||
      !assembler_.is_wide(seeder.session))
    return false;
  const auto is_wide = [](const auto& entry) { return entry.second.is_wide(); };
  is_fast_ = is_fast_ || std::ranges::any_of(relays_.arriving(), is_wide) ||
             (topology_.stripe_bytes() >= tuning().whole_from_bytes &&
              progress_.time_for(round_bytes) <= tuning().whole_round_max);
  return is_fast_ && seeding_.can_all_take_chunks();
}

bool SeedStriper::request_random_block(TimePoint now, const SwarmPeer& seeder) {
  const BlobLayout& layout = blob_.layout();
  if (random_block_at_ || is_transient(blob_.key()) || readers_.are_sparse() ||
      !blob_.may_relay() || layout.chunk_count() < tuning().random_start_chunks_min)
    return false;
  if (node_.is_cluster_large()) return false;  // there the node waits for the news instead
  if (!blob_.have().none() || !assembler_.downloads().empty()) return false;
  random_block_at_ = now;
  const std::uint64_t at =
      (tuning().random_start_offset + prng_.below(tuning().random_start_bytes)) % layout.size();
  return blocks_.request(now, seeder, layout.chunk_at(at), at % layout.chunk_bytes() / block_bytes);
}

// These were requested before the other wanters were known, and the share would wait behind them.
void SeedStriper::cancel_whole_chunks(const SwarmPeer& seeder) {
  for (const ChunkIndex chunk : assembler_.downloads().chunks_of(seeder.session)) {
    const Download& download = *assembler_.find(seeder.session, chunk);
    const bool is_half_here = 2 * download.received.count() >= download.received.size();
    if (download.state == Download::State::active && !is_half_here &&
        !relays_.buffers().is_pull_only(chunk))
      assembler_.cancel(seeder.session, chunk);
  }
}

// A seeder can be faster than the relay. Shares would then wait in the takers' queues for so long
// that the other nodes request them.
bool SeedStriper::is_too_far_ahead(std::size_t chunks) const {
  return chunks >= tuning().whole_rounds_ahead * seeding_.taker_count() &&
         progress_.time_for(chunks * blob_.layout().chunk_bytes()) > progress_.beat();
}

Duration SeedStriper::stalled_for(TimePoint now, ChunkIndex chunk) const {
  TimePoint since = own_share_done_at_.value_or(now);
  for (const auto& [id, reader] : readers_.all()) {
    if (!reader.is_ahead && readers_.next_chunk(reader) == chunk)
      since = std::min(since, reader.waiting_since);
  }
  if (const RelayedChunk* relayed = find_in(relays_.arriving(), chunk))
    since = std::max(since, relayed->touched);
  return now - since;
}

std::optional<std::pair<ChunkIndex, std::size_t>> SeedStriper::next_block(TimePoint now,
                                                                          const SwarmPeer& seeder,
                                                                          bool by_chunks) {
  const BlobLayout& layout = blob_.layout();
  const std::size_t takers = seeding_.taker_count();
  const std::size_t rank = seeding_.rank();
  const Duration step = seeding_.takeover_step(now);
  const bool is_quiet = seeding_.is_quiet(now);
  // A taker that runs ahead also fills the links of the few others, whose own shares then stall.
  const bool keeps_step = by_chunks || seeding_.takes_for_other_zones();
  std::optional<std::pair<ChunkIndex, std::size_t>> found;
  std::size_t found_place = SIZE_MAX;
  std::optional<std::size_t> first;
  for (auto i = readers_.next_wanted(0); i; i = readers_.next_wanted(*i + 1)) {
    const ChunkIndex chunk{*i};
    if (seeder.unprovable.test(*i)) continue;  // it rejected the chunk
    const RelayedChunk* relayed = find_in(relays_.arriving(), chunk);
    if (relayed == nullptr &&
        (!assembler_.is_unassigned(chunk) || relays_.buffers().is_pull_only(chunk)))
      continue;
    if (relayed != nullptr && relays_.buffers().download(chunk)->submitted) continue;
    first = first.value_or(*i);
    if (keeps_step && is_too_far_ahead(*i - *first)) break;
    // Other peers that have the chunk come before the seeder.
    const std::size_t handicap = peers_.availability().is_spreading(chunk) ? 1 : 0;
    const auto steps = static_cast<std::size_t>(stalled_for(now, chunk) / step);
    const bool is_whole = relayed != nullptr ? relayed->is_wide() : by_chunks;
    for (std::size_t block = 0; block < stripe_count(layout, chunk); ++block) {
      const std::uint64_t share = is_whole ? *i : stripe_number(layout, chunk, block);
      // How many nodes are in line for the block before this one.
      const std::size_t place = (rank + takers - share % takers) % takers + handicap;
      if (place > (is_quiet ? takers : steps) || place >= found_place) {
        if (is_whole) break;
        continue;
      }
      const std::uint32_t here = relayed != nullptr ? relayed->received_of_block(block) : 0;
      // A block that has begun is on its way, unless it has stalled.
      if (here == stripe_length(layout, chunk, block) || (here > 0 && steps == 0)) continue;
      if (blocks_.is_requested(chunk, block)) continue;
      found = std::pair(chunk, block);
      found_place = place;
      if (place > 0) continue;
      own_share_done_at_.reset();
      return found;
    }
  }
  if (!own_share_done_at_) own_share_done_at_ = now;
  return found;
}

}  // namespace waggle::transfer
