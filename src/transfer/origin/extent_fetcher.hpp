// Turns granted extents into origin requests: cuts them into parts, and starts as many at once as
// the origin's window and the host's permits allow.
#pragma once

#include "base/time.hpp"
#include "transfer/links/link_keeper.hpp"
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
                HeldClaims& held, const ChunkSources& sources, OriginRequests& requests,
                const LinkKeeper& link);

  void granted(TimePoint now, ExtentIndex extent);
  /// A fetch that has delivered bytes finishes its current chunk.
  void revoked(TimePoint now, ExtentIndex extent);
  /// Starts the requests that are possible now. It is called after every input.
  void advance(TimePoint now);
  /// True if advance() may have left a part unrequested for lack of room, a permit or a lease.
  [[nodiscard]] bool is_waiting() const;
  /// Reports the progress of the claims, and looks again for chunks that were expected from peers.
  void tick(TimePoint now, TimePoint last_from_peer);
  /// See Exchange::feed.
  void feed(TimePoint now, ChunkRun chunks);
  /// Starts that fetch once the file is open. Due before any other request.
  void start_feed(TimePoint now);
  /// With a limit of one, each request is also for a single chunk.
  void limit_requests(std::size_t count) { requests_max_ = count; }
  /// Cancels fetches that began before the file was open and ask for chunks that it holds.
  void skip_resumed_chunks(TimePoint now);
  /// Cancels fetches that skipped a chunk which will not come from peers after all, because it was
  /// wrong or only a banned node had it. Readers wait there, so it goes before the rest.
  void refetch_skipped(TimePoint now);

  /// How many more extents would keep the requests going that the origin's window has room for.
  [[nodiscard]] std::uint32_t extents_wanted(TimePoint now) const;
  [[nodiscard]] std::size_t unclaimed_alone() const { return tuning().unclaimed_alone; }

 private:
  /// Takes on the extents in which readers of slices want chunks.
  void take_wanted_extents(TimePoint now);
  void end_unleased(TimePoint now);

  struct Part {
    ExtentIndex extent{};
    ChunkRun chunks;
    ResponsePlan plan{};
  };

  /// During recovery the owner of the whole claim fetches all extents in order, and the other nodes
  /// wait until it has proven the blob.
  void continue_whole(TimePoint now);
  /// Returns false if nothing can start now. @param room  requests that may start, at least 1
  bool start_next(TimePoint now, std::size_t room);
  /// Returns false if the part has to wait for a permit or lease. @param permits  to ask for
  bool start(TimePoint now, const Part& part, std::size_t permits);
  /// Goes on with the idle responses, which takes neither room nor a request, and drops the useless
  /// ones. Returns false while one waits for its permit or lease.
  bool continue_responses(TimePoint now);
  /// Cancels requests that do more harm than good, as far as few bytes are lost.
  void shed_requests(TimePoint now);
  /// @param for_tail  the caller continues the tail in which the chunk lies
  [[nodiscard]] bool is_needed(TimePoint now, std::uint32_t chunk, bool for_tail = false) const;
  [[nodiscard]] std::optional<Part> next_part(TimePoint now) const;
  /// Up to `length` needed chunks from the start of `run`, within one extent.
  [[nodiscard]] Part part_of(TimePoint now, ChunkRun run, std::uint32_t length,
                             bool for_tail = false) const;
  /// What the response brings next; nullopt if that is not needed.
  [[nodiscard]] std::optional<Part> next_part_of(TimePoint now,
                                                 const LongResponses::Response& response) const;
  [[nodiscard]] std::optional<Part> next_tail(TimePoint now) const;
  /// The size up to which a blob's next request becomes its lead; 0 if it does not.
  [[nodiscard]] std::uint64_t lead_bytes() const;
  /// True if the origin limits the lead, and little would be wasted by ending it early.
  [[nodiscard]] bool may_cut_lead() const;
  [[nodiscard]] bool prefers_parts_in_order(TimePoint now) const;
  /// True if the last extent should stay free for a node that may have a wider link.
  [[nodiscard]] bool invites_comparison(TimePoint now) const;
  [[nodiscard]] bool is_wanted() const;
  [[nodiscard]] std::uint32_t chunks_in(std::uint64_t bytes) const;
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
  const ChunkSources& sources_;
  OriginRequests& requests_;
  const LinkKeeper& link_;

  std::uint64_t shed_bytes_ = 0;
  std::size_t requests_max_ = SIZE_MAX;
  bool distrusts_peers_ = false;  ///< they offer chunks of the claimed extents, but send nothing
  std::optional<ChunkRun> feed_;
};

}  // namespace waggle::transfer
