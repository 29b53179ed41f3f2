// PullScheduler: keeps the request pipeline of each peer full, with whole chunks, seeder shares or
// gathered blocks.
#include "transfer/pull/pull_scheduler.hpp"

#include "base/limits.hpp"

#include <optional>

namespace waggle::transfer {

PullScheduler::PullScheduler(PendingWork& work, const PeerSet& peers, ChunkAssembler& assembler,
                             const TransferProgress& progress, MidstateList& list,
                             SeedingPolicy& seeding, RepairScheduler& repairs, SeedStriper& striper,
                             BlockGatherer& gatherer, ChunkSelector& selector, ZoneBorder& border)
    : work_(work),
      peers_(peers),
      assembler_(assembler),
      progress_(progress),
      list_(list),
      seeding_(seeding),
      repairs_(repairs),
      striper_(striper),
      gatherer_(gatherer),
      selector_(selector),
      border_(border) {}

void PullScheduler::run(TimePoint now, bool has_readers) {
  if (work_.take_all_peers_woken()) {
    for (const auto& [node, peer] : peers_.all()) work_.wake_peer(node);
  }
  for (const NodeId& node : work_.take_woken_peers()) {
    const SwarmPeer* peer = peers_.find(node);
    if (peer == nullptr || !peer->counted || peer->busy_until > now || peer->late_until > now)
      continue;
    if (assembler_.awaits_batch(peer->session)) {
      work_.wake_peer(node);
      continue;
    }
    while (assembler_.send_requests(now, peer->session, !list_.has_links())) {
      if (!has_readers || !assign_work(now, *peer)) break;
    }
  }
}

bool PullScheduler::is_saturated() const {
  const NodeStatus& own = seeding_.own_status();
  if (peers_.outgoing_max() == limits::swarm_peers_out && !own.is_slow) return false;
  std::uint64_t bytes = 0;
  for (const auto& [key, download] : assembler_.downloads().all()) {
    if (key.first != relay_source && download.state == Download::State::active)
      bytes += download.size;
  }
  // More requests than a slow link carries would wait until they time out.
  if (own.is_slow && bytes > 0 && assembler_.node_buffered_bytes() > own.rate) return true;
  return bytes > limits::MiB && progress_.time_for(bytes) > progress_.beat();
}

bool PullScheduler::assign_work(TimePoint now, const SwarmPeer& peer) {
  if (!peer.is_in_reach) return probe(now, peer);
  if (peer.all && seeding_.spares_holders(now)) return false;
  if (peer.all && !list_.has_links()) list_.request(now, peer);
  if (peer.is_spared || (peer.all && seeding_.leaves_to_others(now, peer))) return false;
  const bool takes_share = peer.all && seeding_.takes_share();
  const auto pull_only = takes_share ? selector_.pick_pull_only(now, peer) : std::nullopt;
  const bool is_sole_seeder =
      peer.all && !seeding_.is_following() && peers_.availability().complete() == 1;
  if (is_sole_seeder && striper_.request_random_block(now, peer)) return false;
  if (takes_share && !pull_only) return striper_.request_share(now, peer);
  if (!takes_share && striper_.has_requests(peer)) return false;
  selector_.begin(now);
  if (gatherer_.gather(now, peer) || !selector_.has_room(now, peer) || is_saturated()) return false;
  const auto chunk = pull_only ? pull_only : selector_.pick(now, peer);
  if (!chunk) {
    // No other node fills the chunk of the random first block, so it is completed last.
    if (seeding_.taker_count() == 1) repairs_.schedule(now);
    return false;
  }
  start_download(now, peer, *chunk);
  return true;
}

bool PullScheduler::probe(TimePoint now, const SwarmPeer& peer) {
  const auto chunk = border_.may_probe(now, peer) ? selector_.pick_last(now, peer) : std::nullopt;
  if (!chunk) return false;
  border_.probe_sent(now, peer, *chunk);
  start_download(now, peer, *chunk);
  return true;
}

void PullScheduler::start_download(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk) {
  const TimePoint deadline = now + progress_.chunk_timeout(peer.rate, peer.session, chunk);
  Download& download = assembler_.start(now, peer.session, peer.node, chunk, deadline);
  download.from_complete = peer.all;
  if (assembler_.is_wide(peer.session)) download.set_unit(selector_.request_bytes(peer));
}

}  // namespace waggle::transfer
