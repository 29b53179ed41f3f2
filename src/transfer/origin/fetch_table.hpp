// The origin requests that one swarm has under way.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/claims/claim_wire.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/origin/swarm_routes.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"

#include <cstdint>
#include <map>
#include <optional>

namespace waggle::transfer {

enum class FetchKind : std::uint8_t {
  claimed,    ///< a registrar granted the extent
  unclaimed,  ///< no registrar can be reached
  bypass,     ///< a few chunks for a reader that has waited too long
  whole,      ///< this node fetches the whole blob after a digest mismatch
};

/// One request to the origin.
struct SwarmFetch {
  FetchKind kind{};
  ExtentIndex extent{};
  std::uint32_t first = 0, next = 0, end = 0;  ///< chunks; `end` is 0 while the size is unknown
  bool cancel_at_chunk = false;  ///< to be canceled when its current chunk is complete
  bool is_cut = false;           ///< `end` lies before the end of its response
  bool canceled = false;
  bool has_bytes = false;
  bool is_read = false;        ///< all its bytes have arrived, so its connection is free
  bool is_leased = false;      ///< a short request of a swarm with lazy readers
  std::uint64_t received = 0;  ///< body bytes
  TimePoint renewed{};         ///< when its lease was last granted or renewed
  TimePoint last_progress{};
  TimePoint began{};
  std::optional<Duration> answered_in{};  ///< time to the response head
  std::uint64_t unsized_bytes = 0;        ///< what it asked for while the size was unknown
  std::optional<PermitId> permit{};
  bool is_streamed = false;            ///< no further request is to run beside it
  bool is_lead = false;                ///< see LongResponses
  std::optional<FetchId> continues{};  ///< see StartFetch
  bool is_last_resort = false;  ///< it began although its first chunk was left to a faster peer
  bool is_hedge = false;        ///< it races slow holders, which are still asked for its chunks

  /// True while it occupies a connection.
  [[nodiscard]] bool is_open() const { return !canceled && !is_read; }
};

class FetchTable {
 public:
  FetchTable(const LocalNode& node, const BlobState& blob, SwarmRoutes& routes)
      : node_(node), blob_(blob), routes_(routes) {}

  /// Returns the fetch's id, under which the driver's reports reach this swarm.
  FetchId add(const SwarmFetch& fetch);
  /// Returns the removed fetch, if it was known.
  std::optional<SwarmFetch> remove(FetchId id);
  void clear();

  // The transitions of a fetch that is in the table.
  void head_arrived(TimePoint now, FetchId id);
  /// Returns the previous number of body bytes.
  std::uint64_t bytes_arrived(TimePoint now, FetchId id, std::uint64_t bytes);
  void chunk_stored(TimePoint now, FetchId id, ChunkIndex chunk);
  /// The response of a fetch that began without the size shows where it ends.
  void set_end(FetchId id, std::uint32_t end) { fetches_.at(id).end = end; }
  void cut(FetchId id, std::uint32_t end) {
    set_end(id, end);
    fetches_.at(id).is_cut = true;
  }
  /// The origin has ignored the range.
  void cover_blob(FetchId id);
  void lease_renewed(TimePoint now, FetchId id) { fetches_.at(id).renewed = now; }
  void end_lease(FetchId id) { fetches_.at(id).is_leased = false; }
  void end_hedge(FetchId id) { fetches_.at(id).is_hedge = false; }
  void mark_read(FetchId id) { fetches_.at(id).is_read = true; }
  /// A response without ranges goes on, because the next reader would have to begin it again.
  void cancel_all_at_chunk() {
    for (auto& [id, fetch] : fetches_) fetch.cancel_at_chunk |= fetch.kind != FetchKind::whole;
  }
  void cancel_at_chunk(FetchId id) { fetches_.at(id).cancel_at_chunk = true; }
  void mark_canceled(FetchId id) { fetches_.at(id).canceled = true; }
  /// @param to_tail  when the lead's fetch will meet a tail; nullopt if there is none ahead
  /// @param is_behind  more bytes wait in its socket
  void lead_advanced(TimePoint now, FetchId id, std::optional<Duration> to_tail, bool is_behind);

  /// Includes canceled fetches whose end the driver has not reported yet.
  [[nodiscard]] const std::map<FetchId, SwarmFetch>& all() const { return fetches_; }
  [[nodiscard]] bool empty() const { return fetches_.empty(); }
  [[nodiscard]] const SwarmFetch* find(FetchId id) const { return find_in(fetches_, id); }
  /// nullptr if the fetch is unknown or canceled.
  [[nodiscard]] const SwarmFetch* find_running(FetchId id) const;
  /// True if a running fetch is still to deliver the chunk.
  [[nodiscard]] bool covers(std::uint32_t chunk, bool counts_hedges = true) const;
  [[nodiscard]] bool is_fetching() const;
  /// True if a request is not answered yet.
  [[nodiscard]] bool awaits_head() const;
  /// True if a request for the extent occupies a connection.
  [[nodiscard]] bool is_open(ExtentIndex extent) const;
  /// Bypasses do not count.
  [[nodiscard]] bool is_fetching(ExtentIndex extent) const;
  /// True for a lead that will soon meet a tail. What then waits in its socket has been sent twice,
  /// so it never pauses.
  [[nodiscard]] bool is_draining(FetchId id) const { return draining_ == id; }
  /// True while bytes wait in the socket of that lead.
  [[nodiscard]] bool has_backlog(TimePoint now) const { return now < backlog_until_; }
  /// True if the fetch may pause for such a backlog. First bytes and lazy readers do not.
  [[nodiscard]] bool may_yield(FetchId id) const;

 private:
  const LocalNode& node_;
  const BlobState& blob_;
  SwarmRoutes& routes_;

  std::map<FetchId, SwarmFetch> fetches_;
  std::optional<FetchId> draining_;
  TimePoint backlog_until_{};
};

}  // namespace waggle::transfer
