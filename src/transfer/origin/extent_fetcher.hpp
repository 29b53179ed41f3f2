// Turns granted extents into origin requests: cuts them into parts, and starts as many at once as
// the origin's window and the host's permits allow.
#pragma once

#include "base/time.hpp"
#include "transfer/multicast/multicast_channel.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_requests.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace waggle::transfer {

class ExtentFetcher {
 public:
  ExtentFetcher(const LocalNode& node, const BlobState& blob, PendingWork& work,
                const ReaderSet& readers, FetchTable& fetches, const UpstreamStatus& upstream,
                HeldClaims& held, const MulticastChannel& multicast, const ChunkSources& sources,
                OriginRequests& requests);

  void granted(TimePoint now, ExtentIndex extent, std::uint32_t attempt);
  /// A fetch that has delivered bytes finishes its current chunk.
  void revoked(TimePoint now, ExtentIndex extent);
  /// Starts the requests that are possible now. It is called after every input.
  void advance(TimePoint now);
  /// Reports the progress of the claims, and looks again for chunks that were expected from peers.
  void tick(TimePoint now, TimePoint last_from_peer);
  /// Cancels fetches that began before the file was open and ask for chunks that it holds.
  void skip_resumed_chunks(TimePoint now);
  /// Cancels fetches that skipped a chunk which will not come from peers after all, because it was
  /// wrong or only a banned node had it. Readers wait there, so it goes before the rest.
  void refetch_skipped(TimePoint now);

  /// How many more extents would keep the requests going that the origin's window has room for.
  [[nodiscard]] std::uint32_t extents_wanted(TimePoint now) const;
  [[nodiscard]] std::size_t unclaimed_alone() const { return tuning().unclaimed_alone; }

 private:
  struct Part {
    ExtentIndex extent{};
    ChunkRun chunks;
  };

  /// During recovery the owner of the whole claim fetches all extents in order, and the other nodes
  /// wait until it has proven the blob.
  void continue_whole(TimePoint now);
  /// Returns false if nothing can start now. @param room  requests that may start, at least 1
  bool start_next(TimePoint now, std::size_t room);
  /// Cancels requests that do more harm than good, as far as few bytes are lost.
  void shed_requests(TimePoint now);
  [[nodiscard]] bool is_needed(TimePoint now, std::uint32_t chunk) const;
  [[nodiscard]] std::optional<Part> next_part(TimePoint now) const;
  [[nodiscard]] std::uint32_t part_chunks() const;
  /// The chunks of this node's extents that are neither here nor requested.
  [[nodiscard]] std::uint64_t backlog_chunks() const;
  [[nodiscard]] std::size_t room(TimePoint now) const;
  [[nodiscard]] const SwarmTuning::Extents& tuning() const { return node_.tuning().extents; }

  const LocalNode& node_;
  const BlobState& blob_;
  PendingWork& work_;
  const ReaderSet& readers_;
  FetchTable& fetches_;
  const UpstreamStatus& upstream_;
  HeldClaims& held_;
  const MulticastChannel& multicast_;
  const ChunkSources& sources_;
  OriginRequests& requests_;

  std::uint64_t shed_bytes_ = 0;
  bool distrusts_peers_ = false;  ///< they offer chunks of the claimed extents, but send nothing
};

}  // namespace waggle::transfer
