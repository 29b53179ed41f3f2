// BlockGatherer: gathers a large chunk that a reader waits for from several peers at once, one
// block from each at a time.
#include "transfer/pull/block_gatherer.hpp"

#include "transfer/map_helpers.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/relay/stripe_layout.hpp"

#include <cstddef>
#include <utility>

namespace waggle::transfer {

BlockGatherer::BlockGatherer(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                             const CandidateSet& candidates, const PeerSet& peers,
                             ChunkAssembler& assembler, RelayTable& relays, const RelayTimer& timer,
                             const ChunkSources& sources, BlockRequests& blocks)
    : node_(node),
      blob_(blob),
      readers_(readers),
      candidates_(candidates),
      peers_(peers),
      assembler_(assembler),
      relays_(relays),
      timer_(timer),
      sources_(sources),
      blocks_(blocks) {}

bool BlockGatherer::gather(TimePoint now, const SwarmPeer& peer) {
  const bool is_link_full = timer_.saw_stripe_within(now, timer_.beat() / 2);
  // While many nodes pull a blob that nobody holds yet, every peer's uplink is full.
  const bool are_uplinks_full = !candidates_.has_holders() && !readers_.has_lazy();
  if (!is_link_full && !are_uplinks_full) return false;
  return request_block(now, peer) && is_link_full && readers_.has_waited(now, timer_.beat());
}

bool BlockGatherer::request_block(TimePoint now, const SwarmPeer& peer) {
  if (!node_.is_cluster_large() || !blob_.may_relay() || !relays_.buffers().failures().empty())
    return false;
  if (blob_.layout().chunk_bytes() < tuning().gathered_chunk_bytes_min) return false;
  for (const auto& [id, reader] : readers_.all()) {
    const auto next = readers_.next_chunk(reader);
    if (!next) continue;
    const ChunkIndex chunk = *next;
    const bool is_lagging = assembler_.is_lagging(now, chunk, tuning().lagging_after);
    const RelayedChunk* arriving = find_in(relays_.arriving(), chunk);
    if (arriving != nullptr) {
      // An overdue one got a few stripes long ago, when this node began to want the blob.
      if (!arriving->is_gathered &&
          !timer_.is_overdue(now, relays_.buffers().download(chunk)->started))
        continue;
    } else if (!assembler_.is_unassigned(chunk) && !is_lagging) {
      continue;
    }
    if (!sources_.may_request(now, peer, chunk)) continue;
    if (!peers_.availability().is_spreading(chunk)) return false;
    if (is_lagging) assembler_.cancel_all_sources(chunk);
    for (std::size_t block = 0; block < stripe_count(blob_.layout(), chunk); ++block) {
      if (arriving != nullptr &&
          arriving->received_of_block(block) == stripe_length(blob_.layout(), chunk, block))
        continue;
      if (blocks_.is_requested(chunk, block, now - tuning().block_hedged_after)) continue;
      if (!blocks_.request(now, peer, chunk, block)) return false;
      RelayedChunk& relayed = *relays_.find_arriving(chunk);
      if (!std::exchange(relayed.is_gathered, true)) relays_.touch(now, chunk, relayed);
      relayed.asked.insert(peer.session);
      return true;
    }
  }
  return true;
}

}  // namespace waggle::transfer
