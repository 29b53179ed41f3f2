// A statement is sent when readers want more or less, and not for each chunk that arrives.
#include "transfer/peers/range_announcer.hpp"

namespace waggle::transfer {

void RangeAnnouncer::announce() {
  if (blob_.uses_offers() || (told_.empty() && !readers_.are_partial())) return;
  const RelayRow& row = candidates_.refresh_row();
  if (readers_version_ == readers_.version() && row_version_ == row.version()) return;
  readers_version_ = readers_.version();
  row_version_ = row.version();
  const WantRangesMessage message = statement();
  for (const NodeId& other : row.others()) {
    const auto session = out_.sessions().newest(other);
    if (!session || !node_.view().knows_ranges(other)) continue;
    if (std::exchange(told_[other], readers_version_) != readers_version_)
      out_.send(*session, message);
  }
}

RangeAnnouncer::~RangeAnnouncer() {
  for (const auto& [other, version] : told_) {
    const auto session = out_.sessions().newest(other);
    if (session && !blob_.is_cached()) out_.send(*session, CloseMessage{blob_.tag()});
  }
}

// Chunks beyond the last run that fits are pulled.
WantRangesMessage RangeAnnouncer::statement() const {
  if (!readers_.are_partial()) return {blob_.tag(), std::nullopt};
  std::vector<ChunkRun> runs;
  for (auto chunk = readers_.next_accepted(0); chunk; chunk = readers_.next_accepted(*chunk + 1)) {
    if (!runs.empty() && runs.back().end == *chunk) {
      ++runs.back().end;
    } else if (runs.size() < WantRangesMessage::runs_max) {
      runs.push_back({*chunk, *chunk + 1});
    }
  }
  return {blob_.tag(), std::move(runs), readers_.are_in_order()};
}

}  // namespace waggle::transfer
