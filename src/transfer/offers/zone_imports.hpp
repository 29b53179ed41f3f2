// The chunks that this node takes from other zones, or from nodes of older releases. A lease makes
// one node of a zone the importer of a chunk, as it does for the origin.
#pragma once

#include "transfer/offers/demand.hpp"
#include "transfer/offers/peer_cells.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/permits/leases.hpp"

#include <deque>

namespace waggle::transfer {

class ZoneImports {
 public:
  ZoneImports(const LocalNode& node, const BlobState& blob, const CandidateSet& candidates,
              const PeerCells& peer_cells, const Demand& demand, Leases& leases)
      : node_(node),
        blob_(blob),
        candidates_(candidates),
        peer_cells_(peer_cells),
        demand_(demand),
        leases_(leases) {}

  /// Asks for the leases of the next chunks that only other zones have. Returns true if leased()
  /// has changed.
  bool update(TimePoint now);
  /// Due after the holders have changed.
  void review_holders(TimePoint now, const PeerSet& peers);
  void reset() {
    regular_ = overdue_ = leased_ = fetched_ = {};
    terms_.clear();
  }

  [[nodiscard]] const CellSet& leased() const { return leased_; }
  /// True if a lease is asked for or denied, so that update() is due after a lease message.
  [[nodiscard]] bool is_waiting() const { return is_waiting_; }

 private:
  /// A chunk that is overdue may have a second importer in the zone.
  enum class Scope : std::uint8_t { regular, overdue };
  /// After its end another node may get the lease, so this one has to ask again.
  struct Term {
    TimePoint end{};
    Scope scope{};
    CellRun cells;
  };

  [[nodiscard]] Leases::Blob leased_blob(Scope scope) const;
  /// Both work on whole chunks, and keep `held` up to date.
  void acquire(TimePoint now, Scope scope, const CellSet& cells, CellSet& held);
  void release(TimePoint now, Scope scope, const CellSet& cells, CellSet& held);
  void lease_next(TimePoint now);
  void lease_overdue(TimePoint now);
  /// Calls `visit` with the chunks of these cells, in runs that fit a lease.
  void for_each_run(const CellSet& cells, const auto& visit) const;

  const LocalNode& node_;
  const BlobState& blob_;
  const CandidateSet& candidates_;
  const PeerCells& peer_cells_;
  const Demand& demand_;
  Leases& leases_;

  CellSet regular_, overdue_;  ///< by scope
  CellSet leased_;             ///< in either
  CellSet fetched_;  ///< from the origin; they are leased so that nobody imports them again
  std::deque<Term> terms_;
  bool has_near_holder_ = false, has_far_holder_ = false, has_old_peers_ = false;
  bool is_waiting_ = false;
};

}  // namespace waggle::transfer
