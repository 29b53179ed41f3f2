// Fetches chunks from the origin outside any claim for readers that have waited too long.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_requests.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/swarm/transfer_progress.hpp"

#include <cstdint>
#include <optional>

namespace waggle::transfer {

class ReaderBypass {
 public:
  ReaderBypass(const BlobState& blob, ReaderSet& readers, const FetchTable& fetches,
               const UpstreamStatus& upstream, HeldClaims& held, const TransferProgress& progress,
               const ChunkSources& sources, OriginRequests& requests, OutputQueue& out,
               const SwarmTuning::Bypass& tuning);

  /// Checks all readers; due at every tick.
  void serve_all(TimePoint now);
  /// Checks the lazy readers, which cannot wait for a tick. @pre the file is open
  void serve_lazy(TimePoint now);

 private:
  void take_over_recovery(TimePoint now);
  void serve_unsized(TimePoint now);
  /// How long the reader waits for `chunk` before a bypass.
  [[nodiscard]] Duration patience_of(TimePoint now, const SwarmReader& reader,
                                     ChunkIndex chunk) const;
  /// True if a running fetch is about to deliver the chunk.
  /// @param began_after  if set, only bypasses and fetches that began later count
  [[nodiscard]] bool is_being_fetched(TimePoint now, const SwarmReader& reader, std::uint32_t chunk,
                                      std::optional<TimePoint> began_after) const;
  void serve(TimePoint now, ReaderId id, const SwarmReader& reader);
  /// How many chunks one request takes of the rest of a sparse reader's range.
  [[nodiscard]] std::uint32_t chunks_for(TimePoint now, const SwarmReader& reader) const;
  /// See StartFetch::focus.
  [[nodiscard]] std::uint64_t focus_of(TimePoint now, const SwarmReader& reader) const;

  const BlobState& blob_;
  ReaderSet& readers_;
  const FetchTable& fetches_;
  const UpstreamStatus& upstream_;
  HeldClaims& held_;
  const TransferProgress& progress_;
  const ChunkSources& sources_;
  OriginRequests& requests_;
  OutputQueue& out_;
  const SwarmTuning::Bypass& tuning_;
};

}  // namespace waggle::transfer
