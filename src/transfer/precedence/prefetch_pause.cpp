// A paused node needs nothing of its peers. If it fetches, they pause too, or they would take over.
#include "transfer/precedence/prefetch_pause.hpp"

#include <algorithm>

namespace waggle::transfer {

void PrefetchPause::tick(TimePoint now, bool is_fetching) {
  if (readers_.empty() || blob_.is_proven()) return;
  if (!readers_.have_container() && !readers_.are_partial() && !blob_.is_provisional())
    origin_link_.downloads_whole(now, blob_.key().digest);
  if (readers_.are_all_prefetch()) {
    if (is_fetching) origin_link_.prefetches(now);
    if (!downlink_.update_pause(now) && !origin_link_.pauses(now, is_fetching)) return;
    paused_until_ = now + tuning_.notice_time;
    if (is_fetching) tell_wanters(PrecedenceMessage::Kind::yield);
    return;
  }
  if (now < paused_until_) tell_wanters(PrecedenceMessage::Kind::need);
  if (!blob_.is_file_open() || readers_.missing_bytes() < tuning_.reader_bytes_min) return;
  // A pause outlasts the last wait by two notices, and the link should not be idle that long.
  const Duration left = progress_.time_for(readers_.missing_bytes());
  if (left > Duration() && left < 2 * tuning_.notice_time) return;
  downlink_.reader_waits(now);
  if (is_fetching) origin_link_.reader_waits(now);
}

void PrefetchPause::handle(TimePoint now, PrecedenceMessage::Kind kind) {
  const TimePoint until = now + tuning_.notice_time;
  if (kind == PrecedenceMessage::Kind::need) {
    needed_until_ = until;
  } else if (budget_.take(now, until - std::max(now, paused_until_), tuning_.pause_max)) {
    paused_until_ = until;
  }
}

void PrefetchPause::tell_wanters(PrecedenceMessage::Kind kind) {
  const Bytes message = PrecedenceMessage{kind, blob_.tag()}.encode();
  std::size_t count = 0;
  for (const auto& [node, candidate] : candidates_.all()) {
    if (!candidate.holder && ++count <= limits::small_cluster_max)
      out_.emit(SendClaim{node, message});
  }
}

}  // namespace waggle::transfer
