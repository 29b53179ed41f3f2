// RepairScheduler: requests the stripes of arriving chunks that did not come, each chunk from one
// peer that has it.
#include "transfer/relay/repair_scheduler.hpp"

#include "base/limits.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/relay/stripe_layout.hpp"

#include <algorithm>
#include <cstddef>

namespace waggle::transfer {

RepairScheduler::RepairScheduler(const LocalNode& node, const BlobState& blob,
                                 const ReaderSet& readers, const CandidateSet& candidates,
                                 PeerSet& peers, RelayTable& relays, MidstateList& list,
                                 const RelayTimer& timer, const ChunkSources& sources,
                                 MulticastReceiver& multicast_receiver, SeedingPolicy& seeding,
                                 const PeerBans& bans, OutputQueue& out, Prng& prng)
    : node_(node),
      blob_(blob),
      readers_(readers),
      candidates_(candidates),
      peers_(peers),
      relays_(relays),
      list_(list),
      timer_(timer),
      sources_(sources),
      multicast_receiver_(multicast_receiver),
      seeding_(seeding),
      bans_(bans),
      out_(out),
      prng_(prng),
      tuning_(node.tuning().repair) {}

void RepairScheduler::schedule(TimePoint now) {
  RelayedChunks& arriving = relays_.arriving();
  if (arriving.empty()) return;
  std::size_t running = count_values(
      arriving, [](const RelayedChunk& relayed) { return relayed.repair.has_value(); });
  const bool is_striped = peers_.availability().complete() > 0 && seeding_.is_striped();
  for (auto& [chunk, relayed] : arriving) {
    if (relayed.is_gathered && now - relayed.touched < timer_.beat() / 2) continue;
    const bool is_starved = timer_.starves_reader(now, chunk);
    const std::size_t most =
        relayed.is_from_group() ? tuning_.multicast_chunks_max : tuning_.chunks_max;
    if (!is_starved && running >= most) continue;
    // The blocks of a chunk that is striped from a seeder begin at different moments.
    const bool is_urgent = readers_.awaits(chunk) && !is_striped;
    const Duration grace =
        is_urgent ? std::min(timer_.beat(), timer_.grace(now)) : timer_.grace(now);
    const bool request_all_missing =
        is_starved || now - relayed.touched >= grace || timer_.is_multicast_over(now, relayed);
    if (relayed.repair || (!request_all_missing && !relayed.is_overdue())) continue;
    if (relays_.download(chunk)->submitted) continue;
    if (multicast_receiver_.request_lost(now, chunk, relayed)) continue;
    start(now, chunk, relayed, request_all_missing);
    if (relayed.repair) ++running;
  }
}

void RepairScheduler::schedule_if_alone(TimePoint now) {
  if (candidates_.row().size() == 0) schedule(now);
}

bool RepairScheduler::block_received(TimePoint now, SessionId session, RelayedChunk& relayed) {
  if (!relayed.repair || relayed.repair->session != session) return false;
  out_.free_request_slots(session, 1);
  if (relayed.repair->waiting > 0) --relayed.repair->waiting;
  relayed.repair->deadline = now + timeout(relayed);
  return true;
}

void RepairScheduler::expire(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed) {
  if (!relayed.repair || relayed.repair->deadline > now) return;
  peers_.mark_late(relayed.repair->session, now + tuning_.late_for);
  out_.send(relayed.repair->session, CancelMessage{blob_.tag(), chunk});
  ++relayed.late_repairs;
  relays_.end_repair(relayed);
}

// What is requested again too soon comes twice, and delays all other answers on the same links.
Duration RepairScheduler::timeout(const RelayedChunk& relayed) const {
  return std::max(node_.config().request_timeout_min, std::min(timer_.lag(), tuning_.timeout_max)) *
         (1U << std::min(relayed.late_repairs, tuning_.doublings_max));
}

std::vector<const SwarmPeer*> RepairScheduler::find_sources(TimePoint now, ChunkIndex chunk) {
  std::vector<const SwarmPeer*> prompt, late, scarce;
  const bool is_striped = seeding_.is_striped();
  for (const auto& [node, peer] : peers_.all()) {
    if (!peer.has(chunk) || bans_.is_banned(now, node)) continue;
    if (peer.all && !list_.has_links()) list_.request(now, peer);
    const bool has_room =
        out_.sessions().find(peer.session)->asked_blocks < limits::requests_per_peer_max;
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
  if (able.empty()) return;
  const bool by_multicast = relayed.is_from_group();  // what the group lost may be lost for all
  const auto& crec = relays_.download(chunk)->crec;
  const SwarmPeer* signer = crec ? peers_.find(crec->signer.node_id()) : nullptr;
  if (signer != nullptr && !by_multicast && able.size() > 1) {
    // The signer supplies only the blocks that a few nodes get on behalf of all others. Everything
    // that it fetches next waits for its uplink.
    if (std::erase(able, signer) > 0 && !request_all_missing) able = {signer};
  }
  const SessionId session = able[prng_.below(able.size())]->session;
  RelayedChunk::Repair repair{session, 0, now + timeout(relayed)};
  repair.waiting = send_requests(now, session, chunk, relayed, request_all_missing);
  if (repair.waiting == 0) return;
  out_.stats().relay_repairs += repair.waiting;
  relayed.repair = repair;
  relayed.asked.insert(session);
}

std::uint32_t RepairScheduler::send_requests(TimePoint now, SessionId session, ChunkIndex chunk,
                                             const RelayedChunk& relayed,
                                             bool request_all_missing) {
  const Download& download = *relays_.download(chunk);
  std::uint32_t sent = 0;
  for (std::size_t i = 0; i < relayed.stripes.size(); ++i) {
    const RelayStripe& stripe = relayed.stripes[i];
    // A request at offset 0 brings the attestation. If only that is missing, one byte is enough.
    const bool for_proof = i == 0 && !list_.has_links() && !download.crec;
    if (download.received.test(i) && !for_proof) continue;
    if (!request_all_missing && !stripe.is_missed()) continue;
    if (out_.sessions().find(session)->asked_blocks >= limits::requests_per_peer_max) break;
    const std::uint32_t length = stripe_length(blob_.layout(), chunk, i);
    const bool is_rest_expected = !request_all_missing && !stripe.is_overdue;
    const std::uint32_t from = for_proof ? 0 : stripe.received;
    const std::uint32_t to =
        for_proof && download.received.test(0)
            ? 1
            : std::min(stripe.gap_end(length), is_rest_expected ? stripe.lost_until : length);
    out_.send_request(now, session,
                      {blob_.tag(), chunk, static_cast<std::uint32_t>(i) * block_bytes + from,
                       to - from, !list_.has_links()});
    ++sent;
  }
  return sent;
}

}  // namespace waggle::transfer
