// The importer is ahead of its zone, so it usually gets the next lease too before others ask.
#include "transfer/offers/zone_imports.hpp"

#include "transfer/offers/link_rates.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

/// So far ahead of its readers a node leases imports. With less, the zones' importers all wait for
/// the same cells, and cannot exchange any.
constexpr std::uint64_t import_lead_pieces = 192;

}  // namespace

// Slow nodes have a scope of their own, so that no faster node waits for their imports.
Leases::Blob ZoneImports::leased_blob() const {
  const std::uint64_t zone = mix_seed(node_.view().zone(node_.id()));
  return {blob_.tag(), blob_.key().digest,
          mix_seed(zone + (candidates_.board().own().is_slow ? 1 : 0))};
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
  const StatusBoard& board = candidates_.board();
  for (const NodeId& holder : candidates_.holders()) {
    const SwarmPeer* peer = peers.find(holder);
    if (candidates_.is_far(holder)) {
      has_far_holder_ = has_far_holder_ || (peer != nullptr && peer->counted);
    } else if (!is_slower(board.of(holder), board.own()) && !candidates_.is_excluded(now, holder) &&
               !peer_cells_.is_mute(holder) &&
               (peer != nullptr || candidates_.find(holder)->retry_at <= now)) {
      has_near_holder_ = true;
    }
  }
}

bool ZoneImports::update(TimePoint now) {
  is_waiting_ = false;
  if (!candidates_.has_zones()) return false;
  const BlobLayout& layout = blob_.layout();
  const CellSet before = leased_;
  for_each_run(demand_.fetching() - fetched_,
               [&](ChunkRun run) { leases_.keep(now, leased_blob(), run); });
  fetched_ = demand_.fetching();
  const CellSet need =
      has_far_holder_ ? demand_.need() : demand_.need() & (peer_cells_.near() | peer_cells_.far());
  const std::uint64_t lead = std::max<std::uint64_t>(
      import_lead_pieces * piece_cells_for(candidates_.board().own(), layout),
      layout.chunk_bytes() / cell_bytes);
  // Earlier cells may have appeared since a lease began, and the zone should not wait for those.
  const CellSet distant = demand_.need() & CellSet({need.after(3 * lead), cells_max});
  const CellSet unwanted = (leased_ - demand_.wanted() - demand_.secured()) | (leased_ & distant);
  for_each_run(unwanted, [&](ChunkRun run) {
    leases_.release(now, leased_blob(), run);
    leased_.remove(cells_of(layout, run.first, run.end));
  });
  if (has_near_holder_) return leased_ != before;

  CellSet abroad =
      (has_far_holder_ ? need : need & peer_cells_.far()) - peer_cells_.near() - leased_;
  // Cells that the zone has are counted too: while they keep the link busy, nothing is imported.
  if (abroad.first_from().value_or(cells_max) >= need.after(lead)) return leased_ != before;
  abroad = abroad & CellSet({0, need.after(2 * lead)});
  for_each_run(abroad, [&](ChunkRun run) {
    while (run.first < run.end && leases_.is_denied(leased_blob().scoped_tag(), run.first))
      ++run.first;
    const auto granted =
        run.first < run.end ? leases_.acquire(now, leased_blob(), run) : std::nullopt;
    is_waiting_ = is_waiting_ || granted != run;
    if (!granted) return;
    leases_.keep(now, leased_blob(), *granted);
    leased_.add(cells_of(layout, granted->first, granted->end));
  });
  return leased_ != before;
}

}  // namespace waggle::transfer
