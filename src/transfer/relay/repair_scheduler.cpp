// RepairScheduler: requests the stripes of arriving chunks that did not come, each chunk from one
// peer that has it.
#include "transfer/relay/repair_scheduler.hpp"

#include "base/limits.hpp"
#include "transfer/map_helpers.hpp"

#include <algorithm>
#include <cstddef>

namespace waggle::transfer {

RepairScheduler::RepairScheduler(const LocalNode& node, PeerSet& peers, RelayTable& relays,
                                 MidstateList& list, const RelayTimer& timer,
                                 const ChunkSources& sources, MulticastReceiver& multicast_receiver,
                                 SeedingPolicy& seeding, OutputQueue& out, Prng& prng)
    : node_(node),
      peers_(peers),
      relays_(relays),
      list_(list),
      timer_(timer),
      sources_(sources),
      multicast_receiver_(multicast_receiver),
      seeding_(seeding),
      out_(out),
      prng_(prng) {}

void RepairScheduler::schedule(TimePoint now) {
  const RelayedChunks& arriving = relays_.arriving();
  if (arriving.empty()) return;
  std::size_t running = count_values(
      arriving, [](const RelayedChunk& relayed) { return relayed.repair.has_value(); });
  const bool is_striped = peers_.availability().complete() > 0 && seeding_.is_striped();
  relays_.for_each_arriving([&](ChunkIndex chunk, RelayedChunk& relayed) {
    if (relayed.is_gathered && now - relayed.touched < timer_.beat() / 2) return;
    const bool is_starved = timer_.starves_reader(now, chunk);
    const std::size_t most =
        relayed.is_from_group() ? tuning().multicast_chunks_max : tuning().chunks_max;
    if (!is_starved && running >= most) return;
    const Duration grace = timer_.repair_grace(now, chunk, is_striped);
    const bool request_all_missing =
        is_starved || now - relayed.touched >= grace || timer_.is_multicast_over(now, relayed);
    if (relayed.repair || (!request_all_missing && !relayed.is_overdue())) return;
    if (relays_.buffers().download(chunk)->submitted) return;
    if (multicast_receiver_.request_lost(now, chunk, relayed)) return;
    start(now, chunk, relayed, request_all_missing);
    if (relayed.repair) ++running;
  });
}

bool RepairScheduler::block_received(TimePoint now, SessionId session, RelayedChunk& relayed) {
  if (!relayed.repair || relayed.repair->session != session) return false;
  relayed.repair->slots.give_back(1);
  relayed.repair->deadline = now + timeout(relayed);
  return true;
}

void RepairScheduler::expire(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed) {
  if (!relayed.repair || relayed.repair->deadline > now) return;
  peers_.mark_late(relayed.repair->session, now + tuning().late_for);
  relays_.cancel_repair(chunk, relayed);
}

// What is requested again too soon comes twice, and delays all other answers on the same links.
Duration RepairScheduler::timeout(const RelayedChunk& relayed) const {
  return std::max(node_.config().request_timeout_min,
                  std::min(timer_.lag(), tuning().timeout_max)) *
         (1U << std::min(relayed.late_repairs, tuning().doublings_max));
}

std::vector<const SwarmPeer*> RepairScheduler::find_sources(TimePoint now, ChunkIndex chunk) {
  std::vector<const SwarmPeer*> prompt, late, scarce;
  const bool is_striped = seeding_.is_striped();
  for (const auto& [node, peer] : peers_.all()) {
    if (!peer.is_in_reach || !peers_.can_supply(now, peer, chunk)) continue;
    if (peer.all && !list_.has_links()) list_.request(now, peer);
    const bool has_room =
        out_.sessions().find(peer.session)->asked_blocks.count() < limits::requests_per_peer_max;
    if (!has_room || peer.busy_until > now || !sources_.may_request(now, peer, chunk)) continue;
    (peer.all && is_striped ? scarce : peer.late_until <= now ? prompt : late).push_back(&peer);
  }
  if (!prompt.empty()) return prompt;
  // A chunk that only seeders have is taken in rotation, by the SeedStriper.
  if (!late.empty() || !peers_.availability().is_spreading(chunk)) return late;
  return scarce;
}

void RepairScheduler::start(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed,
                            bool request_all_missing) {
  std::vector<const SwarmPeer*> able = find_sources(now, chunk);
  // A second request would wait behind the first, and then bring the same blocks.
  std::erase_if(able,
                [&](const SwarmPeer* peer) { return relayed.awaited.contains(peer->session); });
  if (able.empty()) return;
  const bool by_multicast = relayed.is_from_group();  // what the group lost may be lost for all
  const auto& crec = relays_.buffers().download(chunk)->crec;
  const SwarmPeer* signer = crec ? peers_.find(crec->signer.node_id()) : nullptr;
  if (signer != nullptr && !by_multicast && able.size() > 1) {
    // The signer supplies only the blocks that a few nodes get on behalf of all others. Everything
    // that it fetches next waits for its uplink.
    if (std::erase(able, signer) > 0 && !request_all_missing) able = {signer};
  }
  const SessionId session = able[prng_.below(able.size())]->session;
  relays_.start_repair(now, chunk, {session, now + timeout(relayed)}, request_all_missing,
                       !list_.has_links());
}

}  // namespace waggle::transfer
