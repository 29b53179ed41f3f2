// The chunks of one swarm that travel as relayed stripes, with their forwarding state.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/swarm/arriving_chunks.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/proof.hpp"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::transfer {

using RelayedChunks = std::map<ChunkIndex, RelayedChunk>;

/// A chunk is `arriving` while its stripes come from peers, `departing` while this node fetches it
/// from the origin, and `stored` once it is verified but not yet sent to everybody.
class RelayTable {
 public:
  RelayTable(const LocalNode& node, const BlobState& blob, ArrivingChunks& buffers,
             OutputQueue& out, Prng& prng);

  [[nodiscard]] const ArrivingChunks& buffers() const { return buffers_; }
  [[nodiscard]] ArrivingChunks& buffers() { return buffers_; }
  /// Each is in buffers().
  [[nodiscard]] const RelayedChunks& arriving() const { return arriving_; }
  [[nodiscard]] const RelayedChunks& departing() const { return departing_; }
  [[nodiscard]] const RelayedChunks& stored() const { return stored_; }
  /// The chunk's entry, or nullptr.
  [[nodiscard]] RelayedChunk* find_arriving(ChunkIndex chunk) { return find_in(arriving_, chunk); }
  [[nodiscard]] RelayedChunk* find_departing(ChunkIndex chunk) {
    return find_in(departing_, chunk);
  }
  /// Calls `visit(chunk, entry)` in ascending order. It must not add or remove entries.
  void for_each_arriving(const auto& visit) {
    for (auto& [chunk, relayed] : arriving_) visit(chunk, relayed);
  }
  void for_each_departing(const auto& visit) {
    for (auto& [chunk, relayed] : departing_) visit(chunk, relayed);
  }
  /// True if the session has announced a stripe of an arriving chunk.
  [[nodiscard]] bool is_fed_by(SessionId session) const;
  /// The arriving chunk that the frame fits, if the session may send that stripe; else nullptr.
  [[nodiscard]] RelayedChunk* target_of(SessionId session, const BlockFrame& frame);
  /// The chunks whose bytes can be forwarded from their buffers, and optionally the stored ones. A
  /// chunk that is being verified is left out: it leaves from the store afterwards.
  [[nodiscard]] std::vector<std::pair<ChunkIndex, RelayedChunk*>> forwardable(bool with_stored);

  /// A random serial that is never no_bytes.
  [[nodiscard]] std::uint32_t new_serial() { return static_cast<std::uint32_t>(prng_.next()) | 1U; }
  /// An entry without bytes or branches; not yet in the table.
  [[nodiscard]] RelayedChunk new_entry(ChunkIndex chunk, std::uint32_t stripe_bytes = block_bytes);
  /// Returns false if the chunk is pull-only or there is no buffer for it. @pre it is not arriving
  bool begin_arriving(TimePoint now, ChunkIndex chunk, std::uint32_t stripe_bytes = block_bytes);
  /// As find_arriving(), after RelayedChunk::narrow().
  RelayedChunk* narrow(ChunkIndex chunk);
  /// A byte of an arriving chunk has come, or is about to.
  void touch(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed) {
    relayed.touched = now;
    buffers_.touch(now, chunk);
  }
  /// A stripe of an arriving chunk is complete. Returns true if it was the last one.
  bool complete_stripe(TimePoint now, ChunkIndex chunk, std::size_t index);
  /// Drops what an earlier claimant sent of the chunk. The node that took the extent over fetches
  /// it anew; the old bytes may be wrong, and their attestation may never come.
  void drop_earlier_attempt(ChunkIndex chunk, std::uint32_t attempt);
  /// Removes an arriving chunk and ends its repair. See ArrivingChunks::end.
  [[nodiscard]] std::optional<RelayedChunk> take_arriving(ChunkIndex chunk);

  RelayedChunk& begin_departing(ChunkIndex chunk, std::uint32_t stripe_bytes) {
    return departing_[chunk] = new_entry(chunk, stripe_bytes);
  }
  [[nodiscard]] std::optional<RelayedChunk> take_departing(ChunkIndex chunk);
  /// Forgets the departing chunks that no fetch will complete.
  void drop_unfetched(const FetchTable& fetches);
  /// A chunk that this node fetched is complete, and has a recipient.
  void note_departure(TimePoint now) { first_departed_ = first_departed_.value_or(now); }
  /// True for a moment after the first departure. Later a joiner's link has room only for fresh
  /// chunks.
  [[nodiscard]] bool serves_joiners(TimePoint now) const {
    return first_departed_ && now - *first_departed_ < tuning_.joiners_served_for;
  }

  /// True if this node has fetched the chunk, and its stripes are on their way to `hop` or wait
  /// here.
  [[nodiscard]] bool is_pushed(TimePoint now, ChunkIndex chunk, HopName hop) const;
  [[nodiscard]] bool can_store(const RelayedChunk& relayed) const;
  RelayedChunk& store(TimePoint now, ChunkIndex chunk, RelayedChunk relayed);
  /// Calls `retry(chunk, entry)` for each stored chunk. If its time is then over, calls
  /// `finish(chunk, entry)` and removes it.
  void sweep_stored(TimePoint now, const auto& retry, const auto& finish) {
    for (auto it = stored_.begin(); it != stored_.end();) {
      auto& [chunk, relayed] = *it;
      retry(chunk, relayed);
      const bool is_over = has_expired(now, relayed) && !relayed.waits_for_group();
      if (is_over) finish(chunk, relayed);
      it = is_over ? stored_.erase(it) : std::next(it);
    }
  }

  /// Keeps the branches of an attestation that has come before the first stripe, and on which no
  /// hop could be reached.
  void keep_early_branches(ChunkIndex chunk, std::vector<RelayBranch> unsent);
  /// Requests missing stripes of an arriving chunk. No repair starts if nothing can be requested.
  /// @param request_all_missing  else only the stripes that nobody will send unasked
  void start_repair(TimePoint now, ChunkIndex chunk, RelayedChunk::Repair repair,
                    bool request_all_missing, bool crec_wanted);
  /// The repair has missed its deadline.
  void cancel_repair(ChunkIndex chunk, RelayedChunk& relayed);
  void end_repairs(SessionId session);
  /// The caller drops the downloads.
  void reset();
  void check_invariants() const;

 private:
  [[nodiscard]] bool has_expired(TimePoint now, const RelayedChunk& stored) const;
  const BlobState& blob_;
  ArrivingChunks& buffers_;
  OutputQueue& out_;
  Prng& prng_;
  const SwarmTuning::Relay& tuning_;

  RelayedChunks arriving_;
  RelayedChunks departing_;
  RelayedChunks stored_;
  std::map<ChunkIndex, std::vector<RelayBranch>> early_branches_;
  std::optional<TimePoint> first_departed_;
};

}  // namespace waggle::transfer
