// Starts and cancels one swarm's requests to the origin, and holds the chunk leases that cover them
// when readers are lazy.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/slice_pace.hpp"
#include "transfer/origin/swarm_routes.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/permits/leases.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <cstdint>
#include <optional>

namespace waggle::transfer {

class OriginRequests {
 public:
  OriginRequests(const BlobState& blob, const PeerSet& peers, FetchTable& fetches,
                 const UpstreamStatus& upstream, ChunkAssembler& assembler,
                 const RelayTable& relays, Leases& leases, SwarmRoutes& routes, OutputQueue& out,
                 const SwarmTuning::Slices& tuning);

  void note_lazy_reader() { had_lazy_reader_ = true; }
  [[nodiscard]] bool had_lazy_reader() const { return had_lazy_reader_; }
  /// True if the blob is fetched in short slices under chunk leases.
  [[nodiscard]] bool uses_leases() const {
    return had_lazy_reader_ && !blob_.is_recovering() && !upstream_.lacks_ranges();
  }
  /// True if leases actually keep nodes from fetching the same chunk: their registrar answers.
  [[nodiscard]] bool are_leases_effective() const {
    return uses_leases() && !leases_.is_registrar_silent(blob_.key().digest);
  }
  [[nodiscard]] const SlicePace& pace() const { return pace_; }
  /// The length of a fetch's chunks in bytes. @pre fetch.end > 0
  [[nodiscard]] std::uint64_t bytes_of(const SwarmFetch& fetch) const;
  /// True if another node is fetching the chunk: its frames are coming in, or it holds the lease.
  [[nodiscard]] bool is_fetched_elsewhere(TimePoint now, std::uint32_t chunk) const;
  [[nodiscard]] bool is_lease_denied(std::uint32_t chunk) const {
    return leases_.is_denied(blob_.tag(), chunk);
  }

  /// Requests the chunks [first, end).
  void start(TimePoint now, FetchKind kind, ExtentIndex extent, std::uint32_t first,
             std::uint32_t end);
  /// Requests the start of a blob whose size is unknown.
  void start_unsized(TimePoint now, FetchKind kind);
  /// The fetch stays in the table until the driver reports its end.
  void cancel(FetchId id);
  /// Cancels and forgets all fetches, so that whatever they still deliver is ignored.
  void abandon_all();
  /// All bytes of the fetch have arrived.
  void mark_read(TimePoint now, SwarmFetch& fetch);
  /// Removes a fetch that has ended and frees its undelivered chunks. Returns it, if it was known.
  std::optional<SwarmFetch> remove(TimePoint now, FetchId id);
  /// See Leases::acquire. Also empty while peers may yet turn out to have or to relay the chunks.
  [[nodiscard]] std::optional<ChunkRun> lease(TimePoint now, ChunkRun run);
  void renew_leases(TimePoint now);
  /// Limits the leased request that learned the size to the whole chunks that it asked for.
  void bound_first_slice(TimePoint now, FetchId id);

 private:
  [[nodiscard]] Leases::Blob leased_blob() const { return {blob_.tag(), blob_.key().digest}; }

  const BlobState& blob_;
  const PeerSet& peers_;
  FetchTable& fetches_;
  const UpstreamStatus& upstream_;
  ChunkAssembler& assembler_;
  const RelayTable& relays_;
  Leases& leases_;
  SwarmRoutes& routes_;
  OutputQueue& out_;
  const SwarmTuning::Slices& tuning_;

  SlicePace pace_;
  bool had_lazy_reader_ = false;
};

}  // namespace waggle::transfer
