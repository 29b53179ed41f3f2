// Starts and cancels one swarm's requests to the origin. It accounts for them in the origin's
// window, and holds their host permits and, when readers are lazy, their chunk leases.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/long_responses.hpp"
#include "transfer/origin/request_permits.hpp"
#include "transfer/origin/slice_pace.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/permits/leases.hpp"
#include "transfer/permits/origin_window.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/arriving_chunks.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

namespace waggle::transfer {

/// How the response of a fetch goes on beyond its chunks; see LongResponses.
struct ResponsePlan {
  std::uint32_t end = 0;  ///< the chunk at which it ends; 0: with the fetch
  bool is_lead = false;
  std::optional<FetchId> continues{};
  bool is_fed = false;  ///< see Exchange::feed: the window counts the request already
};

class OriginRequests {
 public:
  OriginRequests(const BlobState& blob, const PeerSet& peers, const ChunkSources& sources,
                 FetchTable& fetches, const UpstreamStatus& upstream, ChunkAssembler& assembler,
                 const ArrivingChunks& arriving, std::shared_ptr<OriginWindow> window,
                 Claims& claims, Leases& leases, OutputQueue& out,
                 const SwarmTuning::Slices& tuning);
  ~OriginRequests() { abandon_all(blob_.ended_at()); }
  OriginRequests(const OriginRequests&) = delete;
  OriginRequests& operator=(const OriginRequests&) = delete;

  /// @param is_slicing  a chunk that the origin has begun to send is not asked of slow holders too
  void note_lazy_reader(bool is_slicing) {
    had_lazy_reader_ = true;
    is_slicing_ = is_slicing;
  }
  [[nodiscard]] bool had_lazy_reader() const { return had_lazy_reader_; }
  /// True if the blob is fetched in short slices under chunk leases.
  [[nodiscard]] bool uses_leases() const {
    return (had_lazy_reader_ || sources_.partial_wanters().has_slice_readers()) &&
           !blob_.is_recovering() && !upstream_.lacks_ranges();
  }
  /// True if leases actually keep nodes from fetching the same chunk: their registrar answers.
  [[nodiscard]] bool are_leases_effective() const {
    return uses_leases() && !leases_.is_registrar_silent(blob_.key().digest);
  }
  /// Turns to one long request for the rest of the blob, if requests cost more than they gain.
  void choose_streaming(TimePoint now);
  /// See Exchange::use_one_request.
  void use_one_request() { uses_one_request_ = true; }
  [[nodiscard]] bool is_streaming() const { return has_quota_ || uses_one_request_; }
  [[nodiscard]] const SlicePace& pace() const { return pace_; }
  /// The most chunks that one request leases for readers of slices.
  [[nodiscard]] std::uint32_t shared_chunks() const;
  /// The length of a fetch's chunks in bytes. @pre fetch.end > 0
  [[nodiscard]] std::uint64_t bytes_of(const SwarmFetch& fetch) const;
  /// True if another node is fetching the chunk: its frames are coming in, or it holds the lease.
  [[nodiscard]] bool is_fetched_elsewhere(TimePoint now, std::uint32_t chunk) const;
  [[nodiscard]] bool is_lease_denied(std::uint32_t chunk) const {
    return leases_.is_denied(leased_blob().scoped_tag(), chunk);
  }

  [[nodiscard]] OriginWindow& window() const { return *window_; }
  [[nodiscard]] RequestPermits& permits() { return permits_; }
  [[nodiscard]] LongResponses& responses() { return responses_; }
  /// The requests that occupy a connection, without bypasses.
  [[nodiscard]] std::size_t open_count() const { return open_count_; }
  /// See OriginWindow::room.
  [[nodiscard]] std::size_t room(TimePoint now) const {
    return window_->room(now, blob_.layout().chunk_bytes(), assembler_.node_buffered_bytes());
  }
  /// See OriginWindow::set_starving.
  void set_starving(bool is_starving);

  /// @param permit  one of permits(); it ends with the request
  /// @param focus  see StartFetch
  void start(TimePoint now, FetchKind kind, ExtentIndex extent, ChunkRun chunks,
             const std::optional<PermitId>& permit = std::nullopt, std::uint64_t focus = 0,
             ResponsePlan plan = {});
  /// Requests the start of a blob whose size is unknown.
  /// @param lowest_offset  of the readers
  /// @param lead_bytes  the response is the lead of a blob of up to this size
  void start_unsized(TimePoint now, FetchKind kind,
                     const std::optional<PermitId>& permit = std::nullopt,
                     std::uint64_t lowest_offset = 0, std::uint64_t lead_bytes = 0);
  /// The response header has come, and the blob's size is known.
  void answered(TimePoint now, FetchId id, bool is_continued);
  /// Marks the answered fetch's chunks as assigned. One of the whole blob replaces the others.
  void assign_chunks(TimePoint now, FetchId id, bool is_whole);
  /// Frees the chunks that the fetch has skipped.
  void chunk_stored(TimePoint now, FetchId id, ChunkIndex chunk);
  /// `bytes` of the body have come so far. Returns true if there is room for another request now.
  /// @pre the fetch is running
  bool received(TimePoint now, FetchId id, std::uint64_t bytes, bool is_behind);
  /// Tells the host's registrars that the permits are in use.
  void report_permits(TimePoint now);
  /// The fetch stays in the table until the driver reports its end.
  void cancel(TimePoint now, FetchId id);
  /// The fetch is canceled when it gets to `end`, and the later chunks are free at once.
  /// @pre it is open, and `end` lies after the chunk that it is reading
  void cut(TimePoint now, FetchId id, std::uint32_t end);
  void cancel_if(TimePoint now, const auto& matches) {
    for (const auto& [id, fetch] : fetches_.all()) {
      if (!fetch.canceled && matches(fetch)) cancel(now, id);
    }
  }
  /// Cancels and forgets all fetches, so that whatever they still deliver is ignored. Returns all
  /// permits, leases and places in the window.
  void abandon_all(TimePoint now);
  /// Removes a fetch that has ended and frees its undelivered chunks. Returns it, if it was known.
  std::optional<SwarmFetch> remove(TimePoint now, FetchId id);
  /// True while new peers have not said yet which chunks they have.
  [[nodiscard]] bool awaits_peers(TimePoint now) const;
  /// See Leases::acquire. Also empty while peers may yet turn out to have or to fetch the chunks.
  [[nodiscard]] std::optional<ChunkRun> lease(TimePoint now, ChunkRun run);
  void renew_leases(TimePoint now);

 private:
  [[nodiscard]] Leases::Blob leased_blob() const {
    return {blob_.tag(), blob_.key().digest, sources_.origin_scope()};
  }
  [[nodiscard]] OriginWindow::Request describe(const SwarmFetch& fetch) const;
  /// Slices fill the links, so answers take longer than a container would wait.
  [[nodiscard]] bool is_among_slices() const {
    return is_slicing_ || (!had_lazy_reader_ && sources_.partial_wanters().has_slice_readers());
  }
  /// True if readers of ranges on other nodes should wait for the fetch.
  [[nodiscard]] bool holds_leases(const SwarmFetch& fetch) const;
  /// The chunk at which one long request ends that has come to `from`.
  [[nodiscard]] std::uint32_t stream_end(std::uint32_t from) const;
  /// @param command  its range, focus and stream_end
  void open(TimePoint now, SwarmFetch fetch, StartFetch command, const ResponsePlan& plan);
  /// nullopt if no tail lies ahead of the lead's fetch.
  [[nodiscard]] std::optional<Duration> time_to_tail(const SwarmFetch& lead) const;
  /// Frees the place and the permit of a fetch that is about to stop being open.
  void close(TimePoint now, FetchId id, const SwarmFetch& fetch);

  const BlobState& blob_;
  const PeerSet& peers_;
  const ChunkSources& sources_;
  FetchTable& fetches_;
  const UpstreamStatus& upstream_;
  ChunkAssembler& assembler_;
  const ArrivingChunks& arriving_;
  const std::shared_ptr<OriginWindow> window_;
  Leases& leases_;
  OutputQueue& out_;
  const SwarmTuning::Slices& tuning_;

  RequestPermits permits_;
  SlicePace pace_;
  LongResponses responses_{out_};
  std::uint64_t unsized_lead_bytes_ = 0;  ///< what the lead asked for without knowing the size
  std::uint32_t last_tail_ = 0;  ///< the first chunk of the tail that is nearest to the lead
  std::size_t open_count_ = 0;
  bool is_starving_ = false;
  bool had_lazy_reader_ = false;
  bool is_slicing_ = false;
  bool has_quota_ = false;  ///< as of choose_streaming()
  bool uses_one_request_ = false;
};

}  // namespace waggle::transfer
