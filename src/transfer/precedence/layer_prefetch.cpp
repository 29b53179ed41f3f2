// The misses of all layers go to one OriginLink, because a start reads several layers in turn.
#include "transfer/precedence/layer_prefetch.hpp"

#include <algorithm>

namespace waggle::transfer {

void LayerPrefetch::reader_added(TimePoint now, ReaderId id) {
  const SwarmReader& reader = readers_.all().at(id);
  if (!readers_.have_container() || !reader.lazy) return;
  ++read_count_;
  last_read_ = now;
  if (reader.end == 0 || readers_.are_scanning() || readers_.has_range_of(reader)) return;
  misses_.try_emplace(id, now);
}

void LayerPrefetch::reader_removed(TimePoint now, ReaderId id) {
  last_read_ = now;
  if (const auto miss = misses_.extract(id))
    link_.container_misses(now, uses_origin(), now - miss.mapped());
}

LayerPrefetch::State LayerPrefetch::update(TimePoint now) {
  if (!misses_.empty()) link_.container_misses(now, uses_origin(), std::nullopt);
  if (read_count_ == 0 || !blob_.is_file_open() || blob_.is_proven() || upstream_.is_denied())
    return State::off;
  // A pull in this swarm completes the layer, and must not be limited like a prefetch.
  if (std::ranges::any_of(readers_.all(), [](const auto& entry) { return !entry.second.lazy; }))
    return State::off;
  const PrecedenceTuning::Misses& tuning = node_.config().tuning.precedence.misses;
  const bool is_idle = now - last_read_ >= tuning.quiet_after;
  if (readers_.are_scanning() && (!is_idle || readers_.is_any_blocked())) return State::scan;
  if (complete_.contains(blob_.key().digest)) return State::off;
  if (link_.is_downloaded_whole(now, blob_.key().digest)) return State::waiting;
  const std::uint64_t step_bytes = node_.config().extents_ahead_max * limits::extent_bytes;
  if (read_count_ < tuning.opening_reads && blob_.have_bytes() >= read_count_ * step_bytes)
    return State::off;
  if (uses_origin()) link_.prefetches(now);
  const bool is_due = is_idle || read_count_ > tuning.first_hold;
  return is_due && !link_.holds_layers(now, uses_origin()) ? State::background : State::waiting;
}

}  // namespace waggle::transfer
