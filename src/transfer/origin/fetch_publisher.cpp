// FetchPublisher: starts the relay of the chunks that this node fetches from the origin, while
// their bytes are still coming.
#include "transfer/origin/fetch_publisher.hpp"

#include "transfer/relay/relay.hpp"
#include "transfer/relay/stripe_layout.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace waggle::transfer {

FetchPublisher::FetchPublisher(const BlobState& blob, CandidateSet& candidates, FetchTable& fetches,
                               const HeldClaims& held, TransferProgress& progress,
                               RelayTable& relays, const ChunkSources& sources,
                               RelayTopology& topology, RelayForwarder& forwarder,
                               FetcherProbe& probe)
    : blob_(blob),
      candidates_(candidates),
      fetches_(fetches),
      held_(held),
      progress_(progress),
      relays_(relays),
      sources_(sources),
      topology_(topology),
      forwarder_(forwarder),
      probe_(probe) {}

void FetchPublisher::bytes_fetched(TimePoint now, FetchId id, ChunkIndex chunk,
                                   std::uint32_t filled) {
  const SwarmFetch* fetch = fetches_.find_running(id);
  if (fetch == nullptr || !blob_.may_relay() || !blob_.contains(chunk) || blob_.has(chunk)) return;
  const bool is_new = !relays_.departing().contains(chunk);
  if (is_new) {
    if (!is_published(now, fetch->kind, chunk) || probe_.holds_back(now, *fetch, chunk, filled))
      return;
    RelayedChunk& added = relays_.begin_departing(
        chunk, topology_.may_multicast() ? block_bytes : topology_.stripe_bytes());
    if (const auto* attempt = held_.attempt(fetch->extent))
      added.attempt = std::min(*attempt, relay_attempts_max);
  }
  // The first bytes come before the first news of other wanters.
  if (is_new || candidates_.row().size() == 0) candidates_.refresh_row();
  if (candidates_.row().size() == 0) return;
  RelayedChunk& relayed = *relays_.find_departing(chunk);
  for (std::size_t i = 0; i < relayed.stripes.size() && relayed.stripe_offset(i) < filled; ++i) {
    RelayStripe& stripe = relayed.stripes[i];
    const auto received = std::min(relayed.stripe_length(i), filled - relayed.stripe_offset(i));
    if (received <= stripe.received) continue;
    progress_.add_received(now, received - stripe.received);
    stripe.received = received;
    if (stripe.branches.empty())
      topology_.start(now, stripe, stripe_number(blob_.layout(), chunk, i, relayed.stripe_bytes),
                      topology_.wanters_of(chunk));
    forwarder_.forward(now, chunk, i, relayed);
  }
}

bool FetchPublisher::is_published(TimePoint now, FetchKind kind, ChunkIndex chunk) const {
  return kind != FetchKind::bypass || relays_.departing().contains(chunk) ||
         (!relays_.arriving().contains(chunk) && !sources_.any_peer_has(now, chunk));
}

void FetchPublisher::chunk_stored(TimePoint now, ChunkIndex chunk, SessionId source,
                                  std::span<const ChunkHash> blocks) {
  auto departed = relays_.take_departing(chunk);
  if (!departed && source != fetch_source) return;
  // The chunk that proves the blob is published too, or its receivers would wait for the commit.
  if (blob_.is_ended() || !blob_.may_relay()) return;
  // There is no entry if the chunk came before the file was open.
  RelayedChunk relayed = departed ? std::move(*departed) : relays_.new_entry(chunk);
  fetches_.window().departed(now, chunk, blob_.layout().chunk_bytes());
  relayed.blocks.assign(blocks.begin(), blocks.end());
  const bool sent_verified_bytes = relayed.source == source;
  forwarder_.finish_own(now, chunk, std::move(relayed), sent_verified_bytes);
}

}  // namespace waggle::transfer
