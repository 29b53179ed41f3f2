// Answers whether peers can supply a chunk, and whether a given peer may be asked for it.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/offers/peer_cells.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/arriving_chunks.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/blame_ledger.hpp"
#include "transfer/verify/midstate_list.hpp"

namespace waggle::transfer {

class ChunkSources {
 public:
  ChunkSources(const CandidateSet& candidates, const PeerSet& peers, const PeerCells& cells,
               const ChunkAssembler& assembler, const TransferProgress& progress,
               const ArrivingChunks& arriving, const BlameLedger& blame, const MidstateList& list,
               const SwarmTuning::Sources& tuning);

  /// Slow holders are still asked for chunks, but nothing waits for them.
  void set_holders_slow(bool are_slow) { are_holders_slow_ = are_slow; }
  /// See Downlink::is_busy. A silence of the holders is then borne for longer.
  void set_link_busy(bool is_busy) { is_link_busy_ = is_busy; }
  /// True for a slow node whose link is full. Its silent swarms wait for their turn.
  void set_link_full(bool is_full) { is_link_full_ = is_full; }
  [[nodiscard]] bool is_link_full() const { return is_link_full_; }
  [[nodiscard]] bool are_holders_slow() const { return are_holders_slow_; }

  /// True if a peer claims the chunk and could be asked for it. Without a midstate list a complete
  /// peer cannot be asked, and its claim proves nothing.
  [[nodiscard]] bool any_peer_has(TimePoint now, ChunkIndex chunk) const;
  /// True if the chunk need not be fetched from the origin.
  [[nodiscard]] bool will_come(TimePoint now, ChunkIndex chunk) const;
  /// True if the chunk is missing, is not on its way, and no peer has it.
  [[nodiscard]] bool needs_origin(TimePoint now, ChunkIndex chunk) const {
    return (assembler_.is_unassigned(chunk) ||
            (are_holders_slow_ && assembler_.is_pulled_only(chunk))) &&
           !any_peer_has(now, chunk) && !is_expected_by_peers(chunk);
  }
  /// True if peers have said that they have the chunk or are getting it, and will offer it.
  [[nodiscard]] bool is_expected_by_peers(ChunkIndex chunk) const {
    return cells_.covers(chunk) && !arriving_.failures().contains(chunk);
  }
  /// True if some of the chunk is left to a faster peer.
  [[nodiscard]] bool is_ceded(ChunkIndex chunk) const { return cells_.cedes(chunk); }
  /// The distinct bytes that peers have said they lack.
  [[nodiscard]] std::uint64_t wanted_bytes() const { return cells_.wanted().count() * cell_bytes; }
  /// True if the peer has the chunk with a proof, and is not under suspicion.
  [[nodiscard]] bool may_request(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk) const;
  /// True if holders are known and all of them refuse, have stalled or are slow, so the origin may
  /// be asked.
  [[nodiscard]] bool have_holders_failed(TimePoint now) const;
  /// True if a holder can still be expected to send, however slowly. It may not have answered yet.
  [[nodiscard]] bool may_holders_send(TimePoint now) const;
  /// True if holders are known and have not failed.
  [[nodiscard]] bool do_holders_serve(TimePoint now) const {
    return candidates_.has_holders() && !have_holders_failed(now);
  }
  /// True if the swarm's bytes probably wait behind those of other swarms.
  [[nodiscard]] bool is_behind_others(TimePoint now) const {
    return is_link_busy_ || is_link_full_ || does_holder_answer(now);
  }
  [[nodiscard]] const PartialWanters& partial_wanters() const { return candidates_.partial(); }
  /// See Leases::Blob::scope: fenced zones each fetch from the origin.
  [[nodiscard]] std::uint64_t origin_scope() const { return candidates_.origin_scope(); }
  [[nodiscard]] bool has_news() const { return candidates_.has_news(); }
  /// The other nodes that want the blob.
  [[nodiscard]] std::size_t wanter_count() const { return candidates_.wanter_count(); }

 private:
  /// True if a holder is sending this node what it has requested, of any blob.
  [[nodiscard]] bool does_holder_answer(TimePoint now) const;

  const CandidateSet& candidates_;
  const PeerSet& peers_;
  const PeerCells& cells_;
  const ChunkAssembler& assembler_;
  const TransferProgress& progress_;
  const ArrivingChunks& arriving_;
  const BlameLedger& blame_;
  const MidstateList& list_;
  const SwarmTuning::Sources& tuning_;
  bool are_holders_slow_ = false;
  bool is_link_busy_ = false, is_link_full_ = false;
};

}  // namespace waggle::transfer
