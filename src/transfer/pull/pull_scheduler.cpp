// PullScheduler: keeps the request pipeline of each peer full, with whole chunks, seeder shares or
// gathered blocks.
#include "transfer/pull/pull_scheduler.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "transfer/swarm/transient.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace waggle::transfer {

PullScheduler::PullScheduler(const BlobState& blob, PendingWork& work, const ReaderSet& readers,
                             PeerSet& peers, ChunkAssembler& assembler,
                             const TransferProgress& progress, MidstateList& list,
                             SeedingPolicy& seeding, RepairScheduler& repairs, SeedStriper& striper,
                             BlockGatherer& gatherer, ChunkSelector& selector, OutputQueue& out,
                             Prng& prng)
    : blob_(blob),
      work_(work),
      readers_(readers),
      peers_(peers),
      assembler_(assembler),
      progress_(progress),
      list_(list),
      seeding_(seeding),
      repairs_(repairs),
      striper_(striper),
      gatherer_(gatherer),
      selector_(selector),
      out_(out),
      prng_(prng) {}

void PullScheduler::run(TimePoint now) {
  if (work_.take_all_peers_woken()) {
    for (const auto& [node, peer] : peers_.all()) work_.wake_peer(node);
  }
  std::vector<NodeId> woken = work_.take_woken_peers();
  // Where only a few chunks may be requested, the nodes should not all ask the same peer first.
  prng_.shuffle(std::span(woken));
  for (const NodeId& node : woken) {
    if (SwarmPeer* peer = peers_.find(node)) fill_pipeline(now, node, *peer);
  }
}

void PullScheduler::fill_pipeline(TimePoint now, const NodeId& node, SwarmPeer& peer) {
  if (!peer.counted || peer.busy_until > now || peer.late_until > now) return;
  const Session* session = out_.sessions().find(peer.session);
  WAGGLE_ASSERT(session != nullptr);
  // Requests leave in batches, which costs both ends fewer packets and wake-ups. The free slots are
  // also the chance of a blob that has nothing under way on this session.
  if (session->asked_blocks > limits::requests_per_peer_max / 4 * 3 &&
      assembler_.downloads().active_of(peer.session) > 0)
    return work_.wake_peer(node);
  while (session->asked_blocks < limits::requests_per_peer_max) {
    if (const auto block = assembler_.next_request(peer.session)) {
      out_.send_request(
          now, peer.session,
          {blob_.tag(), block->chunk, block->offset, block->length, !list_.has_links()});
    } else if (readers_.empty() || !assign_work(now, node, peer)) {
      break;
    }
  }
}

bool PullScheduler::assign_work(TimePoint now, const NodeId& node, SwarmPeer& peer) {
  if (peer.all && seeding_.spares_holders(now)) return false;
  const bool takes_share = peer.all && seeding_.takes_share();
  const auto pull_only = takes_share ? selector_.pick_pull_only(now, node, peer) : std::nullopt;
  const bool is_sole_seeder = peer.all && peers_.availability().complete() == 1;
  if (is_sole_seeder && !is_transient(blob_.key()) && striper_.request_random_block(now, peer))
    return false;
  if (takes_share && !pull_only) return striper_.request_share(now, peer);
  if (!takes_share && striper_.has_requests(peer)) return false;
  selector_.begin(now);
  if (gatherer_.gather(now, node, peer) || !selector_.has_room(now, peer)) return false;
  if (peer.all && !list_.has_links()) list_.request(now, peer);
  const auto chunk = pull_only ? pull_only : selector_.pick(now, node, peer);
  if (!chunk) {
    repairs_.schedule_if_alone(now);
    return false;
  }
  const std::uint64_t queued =
      assembler_.downloads().bytes_of(peer.session) + blob_.layout().chunk_size(*chunk);
  const TimePoint deadline = now + progress_.request_timeout(peer.rate, queued);
  if (!assembler_.is_unassigned(*chunk)) ++out_.stats().hedges_peer;
  assembler_.start(now, peer.session, node, *chunk, deadline).from_complete = peer.all;
  assembler_.mark_assigned(*chunk);
  return true;
}

}  // namespace waggle::transfer
