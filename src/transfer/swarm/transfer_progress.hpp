// When one swarm last made progress, and how fast its bytes arrive.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/pull/rate_meter.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/reader_set.hpp"

#include <algorithm>
#include <cstdint>

namespace waggle::transfer {

/// Blocks count as progress before they are verified; roll_back() takes that credit away when their
/// chunk turns out wrong.
class TransferProgress {
 public:
  TransferProgress(const LocalNode& node, const BlobState& blob, ReaderSet& readers,
                   const FetchTable& fetches, const ChunkAssembler& assembler, TimePoint now);

  /// The first reader has come: all waits start here.
  void restart(TimePoint now);
  void recovery_began(TimePoint now) { recovery_since_ = now; }
  void origin_responded(TimePoint now) { any_ = {now, now}; }
  /// A new route to the origin gets the full timeout.
  void origin_retried(TimePoint now) { any_.latest = now; }
  void peer_completed(TimePoint now) { peer_ = {now, now}; }
  void list_part_arrived(TimePoint now) { peer_.latest = now; }
  /// Unverified bytes have come from a peer.
  void peer_bytes_arrived(TimePoint now) { any_.latest = peer_.latest = now; }
  /// The same, and the readers that wait for the chunk count them too.
  void block_arrived(TimePoint now, ChunkIndex chunk);
  void chunk_stored(TimePoint now, ChunkIndex chunk, ChunkSource source);
  /// A chunk was wrong: as if nothing had come since the last verified one.
  void roll_back();
  void add_received(TimePoint now, std::uint64_t bytes) { arrival_.add(now, bytes); }

  /// The last sign of life from any source.
  [[nodiscard]] TimePoint last() const { return any_.latest; }
  /// The last block, state or list from a peer.
  [[nodiscard]] TimePoint last_from_peer() const { return peer_.latest; }
  /// The last verified progress from a peer, or the start of recovery if that is later.
  [[nodiscard]] TimePoint last_in_recovery() const {
    return std::max(recovery_since_, peer_.verified);
  }
  /// Bytes of the blob that have come from anywhere since the swarm began.
  [[nodiscard]] std::uint64_t received_bytes() const { return arrival_.total(); }
  /// How long `bytes` take at the recent arrival rate; zero while that is unknown.
  [[nodiscard]] Duration time_for(std::uint64_t bytes) const { return arrival_.expected(bytes); }
  /// The unit of the waits that shrink on faster links: see SwarmTuning::Beat.
  [[nodiscard]] Duration beat() const;
  /// The timeout for `bytes` from a peer with this rate. It also covers everything requested from
  /// anybody at the overall arrival rate, because this node's own link may be the bottleneck.
  [[nodiscard]] Duration request_timeout(const RateMeter& rate, std::uint64_t bytes) const;
  /// The same for one more chunk behind those that the session is asked for.
  [[nodiscard]] Duration chunk_timeout(const RateMeter& rate, SessionId session,
                                       ChunkIndex chunk) const {
    return request_timeout(
        rate, assembler_.downloads().bytes_of(session) + blob_.layout().chunk_size(chunk));
  }
  /// True if a download or an origin fetch exists.
  [[nodiscard]] bool is_under_way() const {
    return !assembler_.downloads().empty() || !fetches_.empty();
  }
  /// True while the swarm needs its periodic tick.
  [[nodiscard]] bool is_active() const {
    return !blob_.is_committed() && (!readers_.empty() || is_under_way());
  }

 private:
  struct Times {
    TimePoint latest{};
    TimePoint verified{};  ///< without unverified blocks
  };

  const LocalNode& node_;
  const BlobState& blob_;
  ReaderSet& readers_;
  const FetchTable& fetches_;
  const ChunkAssembler& assembler_;

  Times any_;
  Times peer_;
  FlowMeter arrival_;
  TimePoint recovery_since_{};
};

}  // namespace waggle::transfer
