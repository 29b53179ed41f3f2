// Decides when a provisional swarm may turn to the origin, and when it needs its file.
#pragma once

#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/origin_requests.hpp"
#include "transfer/swarm/blob_lifecycle.hpp"

namespace waggle::transfer {

/// The size is known from the start, but it is kept from the swarm's other parts until bytes are
/// due. A segment that is only listened for thus takes no room in the cache.
class SegmentStart {
 public:
  SegmentStart(BlobState& blob, PendingWork& work, const ReaderSet& readers, const PeerSet& peers,
               const FetchTable& fetches, UpstreamStatus& upstream, const HeldClaims& held,
               OriginWindow& window, BlobLifecycle& lifecycle)
      : blob_(blob),
        work_(work),
        readers_(readers),
        peers_(peers),
        fetches_(fetches),
        upstream_(upstream),
        held_(held),
        window_(window),
        lifecycle_(lifecycle) {}
  ~SegmentStart() { window_.segments().set(blob_.id(), SegmentQueue::State::none); }
  SegmentStart(const SegmentStart&) = delete;
  SegmentStart& operator=(const SegmentStart&) = delete;

  void expect_size(std::uint64_t size) {
    size_ = size;
    upstream_.set_queued(true);
  }
  /// Another node states a size, so it has begun to fetch.
  void size_heard(TimePoint now, std::uint64_t size);
  /// Opens the file for this node's own fetch, unless there is one.
  void begin_own(TimePoint now);
  /// Due before the swarm starts any request.
  void advance(TimePoint now);
  /// Due afterwards.
  void report() { window_.segments().set(blob_.id(), state()); }
  /// True if a segment that was only read ahead should be finished without its reader.
  [[nodiscard]] bool is_worth_finishing() const;

 private:
  [[nodiscard]] SegmentQueue::State state() const;

  BlobState& blob_;
  PendingWork& work_;
  const ReaderSet& readers_;
  const PeerSet& peers_;
  const FetchTable& fetches_;
  UpstreamStatus& upstream_;
  const HeldClaims& held_;
  OriginWindow& window_;
  BlobLifecycle& lifecycle_;
  std::uint64_t size_ = 0;
};

}  // namespace waggle::transfer
