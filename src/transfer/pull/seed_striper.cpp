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
                         SeedingPolicy& seeding, BlockRequests& blocks, Prng& prng)
    : node_(node),
      blob_(blob),
      readers_(readers),
      peers_(peers),
      assembler_(assembler),
      progress_(progress),
      relays_(relays),
      seeding_(seeding),
      blocks_(blocks),
      prng_(prng) {}

bool SeedStriper::request_share(TimePoint now, const SwarmPeer& seeder) {
  cancel_whole_chunks(seeder);
  // The blocks that the first chunks need do not wait for the random one.
  const bool is_random_pending = random_block_at_ &&
                                 now - *random_block_at_ >= tuning().rotation_known_after &&
                                 blob_.have().none();
  // The depth goes by the rate of all shares together. A node whose own share comes slowly would
  // otherwise ask for less than the others, and stay slow.
  const Duration round = progress_.time_for(seeding_.taker_count() * block_bytes);
  const Duration each = round > Duration() ? round : seeder.rate.expected(block_bytes);
  const std::size_t depth =
      1 + (each > Duration() ? static_cast<std::size_t>(tuning().request_ahead / each) : 0);
  if (blocks_.count(seeder.session) >= depth + (is_random_pending ? 1 : 0)) return false;
  const auto next = next_block(now, seeder);
  return next && blocks_.request(now, seeder, next->first, next->second);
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
    if (download.state == Download::State::active && !is_half_here && !relays_.is_pull_only(chunk))
      assembler_.cancel(seeder.session, chunk);
  }
}

Duration SeedStriper::stalled_for(TimePoint now, ChunkIndex chunk) const {
  TimePoint since = own_share_done_at_.value_or(now);
  for (const auto& [id, reader] : readers_.all()) {
    if (readers_.next_chunk(reader) == chunk) since = std::min(since, reader.waiting_since);
  }
  if (const RelayedChunk* relayed = find_in(relays_.arriving(), chunk))
    since = std::max(since, relayed->touched);
  return now - since;
}

std::optional<std::pair<ChunkIndex, std::size_t>> SeedStriper::next_block(TimePoint now,
                                                                          const SwarmPeer& seeder) {
  const BlobLayout& layout = blob_.layout();
  const std::size_t takers = seeding_.taker_count();
  const std::size_t rank = seeding_.rank();
  const Duration step = seeding_.takeover_step(now);
  const bool is_quiet = seeding_.is_quiet(now);
  std::optional<std::pair<ChunkIndex, std::size_t>> found;
  std::size_t found_place = SIZE_MAX;
  for (auto i = blob_.have().find(false); i; i = blob_.have().find(false, *i + 1)) {
    const ChunkIndex chunk{static_cast<std::uint32_t>(*i)};
    if (seeder.unprovable.test(*i)) continue;  // it rejected the chunk
    const RelayedChunk* relayed = find_in(relays_.arriving(), chunk);
    if (relayed == nullptr && (!assembler_.is_unassigned(chunk) || relays_.is_pull_only(chunk)))
      continue;
    if (relayed != nullptr && relays_.download(chunk)->submitted) continue;
    // Other peers that have the chunk come before the seeder.
    const std::size_t handicap = peers_.availability().is_spreading(chunk) ? 1 : 0;
    const auto steps = static_cast<std::size_t>(stalled_for(now, chunk) / step);
    for (std::size_t block = 0; block < stripe_count(layout, chunk); ++block) {
      // How many nodes are in line for the block before this one.
      const std::size_t place =
          (rank + takers - stripe_number(layout, chunk, block) % takers) % takers + handicap;
      if (place > (is_quiet ? takers : steps) || place >= found_place) continue;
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
