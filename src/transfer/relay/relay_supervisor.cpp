// RelaySupervisor: brings relayed chunks to an end, when they are verified or abandoned, and does
// the relay's periodic work.
#include "transfer/relay/relay_supervisor.hpp"

#include "transfer/map_helpers.hpp"
#include "transfer/relay/relay.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace waggle::transfer {

RelaySupervisor::RelaySupervisor(const BlobState& blob, FetchTable& fetches,
                                 ChunkAssembler& assembler, RelayTable& relays,
                                 StripeEvidence& evidence, ChunkVerifier& verifier,
                                 RelayTimer& timer, const ChunkSources& sources,
                                 VouchQueue& vouches, RelayForwarder& forwarder,
                                 RepairScheduler& repairs, OutputQueue& out,
                                 const SwarmTuning::Relay& tuning)
    : blob_(blob),
      fetches_(fetches),
      assembler_(assembler),
      relays_(relays),
      evidence_(evidence),
      verifier_(verifier),
      timer_(timer),
      sources_(sources),
      vouches_(vouches),
      forwarder_(forwarder),
      repairs_(repairs),
      out_(out),
      tuning_(tuning) {}

void RelaySupervisor::chunk_verified(TimePoint now, ChunkIndex chunk, SessionId source,
                                     const Download& download, std::span<const ChunkHash> blocks) {
  RelayedChunk* relayed = find_in(relays_.arriving(), chunk);
  if (relayed != nullptr && !blocks.empty()) relayed->blocks.assign(blocks.begin(), blocks.end());
  if (source == relay_source) vouches_.add(chunk, relays_.arriving().at(chunk));
  if (source == relay_source && !relays_.arriving().at(chunk).is_gathered)
    out_.stats().relayed_bytes += download.size;
  evidence_.set_truth(now, chunk, blocks, proven_link(download.proof));
}

void RelaySupervisor::retire(TimePoint now, ChunkIndex chunk) {
  verifier_.dispute_pending(chunk);
  timer_.chunk_finished(now, chunk);
  if (auto entry = relays_.arriving().extract(chunk)) {
    relays_.end_repair(entry.mapped());
    // If the relay's download is still there, other bytes than the forwarded ones were verified.
    const bool sent_verified_bytes = relays_.download(chunk) == nullptr;
    if (blob_.has(chunk) && !blob_.is_proven())
      forwarder_.finish_relayed(now, chunk, std::move(entry.mapped()), sent_verified_bytes);
  }
  relays_.forget_early_crec(chunk);
}

void RelaySupervisor::tick(TimePoint now) {
  std::erase_if(relays_.departing(),
                [&](const auto& entry) { return !fetches_.covers(to_value(entry.first)); });
  forwarder_.serve_joiners(now);
  if (!relays_.arriving().empty() || !relays_.departing().empty()) {
    for (const SessionId session : out_.sessions().rest_stalled(now))
      forwarder_.reroute(now, session, std::nullopt);
    expire(now);
    repairs_.schedule(now);
  }
  vouches_.flush();
}

void RelaySupervisor::reset() {
  relays_.reset();
  fetches_.reset_window();
  timer_.reset();
  forwarder_.reset();
}

void RelaySupervisor::expire(TimePoint now) {
  std::vector<ChunkIndex> abandoned;
  for (auto& [chunk, relayed] : relays_.arriving()) {
    if (relays_.download(chunk)->submitted) continue;
    if (now - relayed.touched >= tuning_.abandoned_after && !sources_.any_peer_has(now, chunk)) {
      abandoned.push_back(chunk);
    } else {
      repairs_.expire(now, chunk, relayed);
    }
  }
  for (const ChunkIndex chunk : abandoned) {
    retire(now, chunk);
    assembler_.drop(relay_source, chunk);
  }
}

}  // namespace waggle::transfer
