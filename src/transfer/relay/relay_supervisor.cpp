// RelaySupervisor: brings relayed chunks to an end, when they are verified or abandoned, and does
// the relay's periodic work.
#include "transfer/relay/relay_supervisor.hpp"

#include "base/assert.hpp"
#include "transfer/relay/relay.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace waggle::transfer {

RelaySupervisor::RelaySupervisor(const BlobState& blob, FetchTable& fetches, RelayTable& relays,
                                 ChunkVerifier& verifier, RelayTimer& timer,
                                 const ChunkSources& sources, VouchQueue& vouches,
                                 RelayForwarder& forwarder, RepairScheduler& repairs,
                                 OutputQueue& out)
    : blob_(blob),
      fetches_(fetches),
      relays_(relays),
      verifier_(verifier),
      timer_(timer),
      sources_(sources),
      vouches_(vouches),
      forwarder_(forwarder),
      repairs_(repairs),
      out_(out) {}

void RelaySupervisor::chunk_verified(ChunkIndex chunk, SessionId source, const Download& download,
                                     std::span<const ChunkHash> blocks) {
  RelayedChunk* relayed = relays_.find_arriving(chunk);
  if (relayed != nullptr && !blocks.empty()) relayed->blocks.assign(blocks.begin(), blocks.end());
  if (source != relay_source) return;
  if (blob_.uses_offers()) {
    out_.stats().relayed_bytes += download.size;
    return;
  }
  WAGGLE_ASSERT(relayed != nullptr);
  vouches_.add(chunk, *relayed);
  // A node that has sent all of a chunk counts this one among its busy takers until it hears so.
  for (const SessionId asked : relayed->asked) {
    if (out_.sessions().find(asked) != nullptr) out_.send(asked, HaveMessage{blob_.tag(), {chunk}});
  }
  if (!relayed->is_gathered) out_.stats().relayed_bytes += download.size;
}

void RelaySupervisor::retire(TimePoint now, ChunkIndex chunk) {
  verifier_.dispute_pending(chunk);
  timer_.chunk_finished(now, chunk);
  if (auto entry = relays_.take_arriving(chunk)) {
    // If the relay's download is still there, other bytes than the forwarded ones were verified.
    const bool sent_verified_bytes = relays_.buffers().download(chunk) == nullptr;
    if (blob_.has(chunk) && !blob_.is_proven())
      forwarder_.finish_relayed(now, chunk, std::move(*entry), sent_verified_bytes);
  }
}

void RelaySupervisor::tick(TimePoint now) {
  relays_.drop_unfetched(fetches_);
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
  relays_.for_each_arriving([&](ChunkIndex chunk, RelayedChunk& relayed) {
    if (relays_.buffers().download(chunk)->submitted) return;
    if (relays_.buffers().is_silent(now, chunk) && !sources_.any_peer_has(now, chunk)) {
      abandoned.push_back(chunk);
    } else {
      repairs_.expire(now, chunk, relayed);
    }
  });
  for (const ChunkIndex chunk : abandoned) {
    retire(now, chunk);
    relays_.buffers().drop_download(chunk);
  }
}

}  // namespace waggle::transfer
