// The chunk is one that the readers want, so only the origin may send it twice.
#include "transfer/origin/link_probe.hpp"

namespace waggle::transfer {
namespace {

/// Pieces of the chunks before this one may be on their way already.
constexpr std::uint32_t probe_distance = 3;

}  // namespace

void LinkProbe::advance(TimePoint now) {
  if (!blob_.may_offer() || !blob_.is_file_open() || !keeper_.is_rate_open()) return;
  const OriginWindow& window = requests_.window();
  if (const auto rate = window.measured_rate()) return keeper_.link_carries(now, *rate);
  if (has_probed_ || !upstream_.is_usable(now) || upstream_.lacks_ranges() ||
      window.has_quota(now) || !fetches_.empty() || readers_.empty())
    return;
  auto chunk = readers_.next_wanted(0);
  for (std::uint32_t i = 0; chunk && i < probe_distance; ++i)
    chunk = readers_.next_wanted(*chunk + 1);
  if (!chunk || arriving_.contains(ChunkIndex{*chunk})) return;
  if (!sources_.do_holders_serve(now) && !sources_.is_expected_by_peers(ChunkIndex{*chunk})) return;
  has_probed_ = true;
  requests_.start(now, FetchKind::bypass, blob_.layout().extent_of(ChunkIndex{*chunk}),
                  {*chunk, *chunk + 1});
}

}  // namespace waggle::transfer
