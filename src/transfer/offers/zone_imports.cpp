// The importer is ahead of its zone, so it usually gets the next lease too before others ask.
#include "transfer/offers/zone_imports.hpp"

#include "transfer/offers/link_rates.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

/// So far ahead of its readers a node leases imports. With less, the zones' importers all wait for
/// the same cells, and cannot exchange any.
constexpr std::uint64_t import_lead_pieces = 192;
/// The chunks after an overdue one would probably have to wait as long.
constexpr std::uint32_t overdue_lead_chunks = 3;

}  // namespace

// Slow nodes have scopes of their own, so that no faster node waits for their imports.
Leases::Blob ZoneImports::leased_blob(Scope scope) const {
  const std::uint64_t zone = mix_seed(node_.view().zone(node_.id()));
  const std::uint64_t slow = candidates_.board().own().is_slow ? 1 : 0;
  return {blob_.tag(), blob_.key().digest,
          mix_seed(zone + slow + (scope == Scope::overdue ? 2 : 0))};
}

void ZoneImports::for_each_run(const CellSet& cells, const auto& visit) const {
  const BlobLayout& layout = blob_.layout();
  for (auto first = cells.first_from(); first;) {
    ChunkRun run{to_value(chunk_of(layout, *first)), 0};
    for (run.end = run.first + 1; run.end - run.first < lease_chunks_max; ++run.end) {
      if (!cells.overlaps(cells_of(layout, run.end, run.end + 1))) break;
    }
    visit(run);
    first = cells.first_from(cells_of(layout, run.first, run.end).end);
  }
}

void ZoneImports::review_holders(TimePoint now, const PeerSet& peers) {
  has_near_holder_ = has_far_holder_ = false;
  has_old_peers_ = peers.has_old_peers();
  const StatusBoard& board = candidates_.board();
  for (const NodeId& holder : candidates_.holders()) {
    const SwarmPeer* peer = peers.find(holder);
    const bool has_offers =
        peer != nullptr && peer->counted ? peer->has_offers : !node_.view().has_relay_members();
    if (candidates_.is_far(holder) || !has_offers) {
      has_far_holder_ = has_far_holder_ || (peer != nullptr && peer->counted);
    } else if (!is_slower(board.of(holder), board.own()) && !candidates_.is_excluded(now, holder) &&
               !peer_cells_.is_mute(holder) &&
               (peer != nullptr || candidates_.find(holder)->retry_at <= now)) {
      has_near_holder_ = true;
    }
  }
}

void ZoneImports::acquire(TimePoint now, Scope scope, const CellSet& cells, CellSet& held) {
  const Leases::Blob blob = leased_blob(scope);
  for_each_run(cells, [&](ChunkRun run) {
    while (run.first < run.end && leases_.is_denied(blob.scoped_tag(), run.first)) ++run.first;
    const auto granted = run.first < run.end ? leases_.acquire(now, blob, run) : std::nullopt;
    is_waiting_ = is_waiting_ || granted != run;
    if (!granted) return;
    leases_.keep(now, blob, *granted);
    const CellRun leased = cells_of(blob_.layout(), granted->first, granted->end);
    held.add(leased);
    terms_.push_back({now + Leases::kept_for, scope, leased});
  });
}

void ZoneImports::release(TimePoint now, Scope scope, const CellSet& cells, CellSet& held) {
  for_each_run(cells, [&](ChunkRun run) {
    leases_.release(now, leased_blob(scope), run);
    held.remove(cells_of(blob_.layout(), run.first, run.end));
  });
}

void ZoneImports::lease_next(TimePoint now) {
  const BlobLayout& layout = blob_.layout();
  for_each_run(demand_.fetching() - fetched_,
               [&](ChunkRun run) { leases_.keep(now, leased_blob(Scope::regular), run); });
  fetched_ = demand_.fetching();
  const CellSet need =
      has_far_holder_ ? demand_.need() : demand_.need() & (peer_cells_.near() | peer_cells_.far());
  const std::uint64_t lead = std::max<std::uint64_t>(
      import_lead_pieces * piece_cells_for(candidates_.board().own(), layout),
      layout.chunk_bytes() / cell_bytes);
  // Earlier cells may have appeared since a lease began, and the zone should not wait for those.
  const CellSet distant = demand_.need() & CellSet({need.after(3 * lead), cells_max});
  const CellSet unwanted = regular_ - demand_.wanted() - demand_.secured();
  release(now, Scope::regular, unwanted | (regular_ & distant), regular_);
  if (has_near_holder_) return;
  const CellSet abroad =
      (has_far_holder_ ? need : need & peer_cells_.far()) - peer_cells_.near() - regular_;
  // Cells that the zone has are counted too: while they keep the link busy, nothing is imported.
  if (abroad.first_from().value_or(cells_max) >= need.after(lead)) return;
  acquire(now, Scope::regular, abroad & CellSet({0, need.after(2 * lead)}), regular_);
}

// If each node that waits imported the chunk itself, a narrow uplink would fill with duplicates.
void ZoneImports::lease_overdue(TimePoint now) {
  CellSet done = overdue_ - demand_.wanted() - demand_.secured();
  for_each_run(overdue_, [&](ChunkRun run) {
    for (std::uint32_t chunk = run.first; chunk < run.end; ++chunk) {
      if (blob_.has(ChunkIndex{chunk})) done.add(cells_of(blob_.layout(), chunk, chunk + 1));
    }
  });
  release(now, Scope::overdue, done, overdue_);
  CellSet overdue;
  for_each_run(demand_.overdue() & demand_.need(), [&](ChunkRun run) {
    overdue.add(cells_of(blob_.layout(), run.first, run.end + overdue_lead_chunks));
  });
  overdue = (overdue & demand_.need()) - regular_ - overdue_;
  acquire(now, Scope::overdue, has_far_holder_ ? overdue : overdue & peer_cells_.far(), overdue_);
}

bool ZoneImports::update(TimePoint now) {
  is_waiting_ = false;
  if (!candidates_.has_zones() && !has_old_peers_) return false;
  for (; !terms_.empty() && terms_.front().end <= now; terms_.pop_front())
    (terms_.front().scope == Scope::regular ? regular_ : overdue_).remove(terms_.front().cells);
  lease_next(now);
  if (!overdue_.empty() || !demand_.overdue().empty()) lease_overdue(now);
  const CellSet before = std::exchange(leased_, regular_ | overdue_);
  return leased_ != before;
}

}  // namespace waggle::transfer
