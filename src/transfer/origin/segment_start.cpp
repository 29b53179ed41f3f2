// A segment leaves the queue when it has room, a client gets there, or another node fetches it.
#include "transfer/origin/segment_start.hpp"

namespace waggle::transfer {

void SegmentStart::size_heard(TimePoint now, std::uint64_t size) {
  if (blob_.size() || size != size_) return;
  if (readers_.are_partial()) blob_.plan_first_copy(true);
  lifecycle_.confirm_size(now, size_);
}

void SegmentStart::begin_own(TimePoint now) {
  if (blob_.size()) return;
  blob_.plan_first_copy(readers_.are_partial());
  lifecycle_.confirm_size(now, size_);
}

void SegmentStart::advance(TimePoint now) {
  if (readers_.empty()) return;
  if (upstream_.is_queued()) {
    report();
    const bool is_prefetch = readers_.are_all_prefetch();
    const bool yields = window_.has_quota(now) || (is_prefetch && window_.does_reader_wait(now));
    if (readers_.are_all_ahead() && !blob_.size() &&
        (yields ||
         !window_.segments().admits(blob_.id(), window_.room(now, limits::chunk_bytes_min)))) {
      if (!is_prefetch) window_.reader_waits(now);
      return;
    }
    upstream_.set_queued(false);
    work_.claims_changed();
  }
  const bool needs_bypass =
      !readers_.are_all_ahead() && readers_.has_waited(now, readers_.patience());
  if (readers_.has_lazy() || !held_.to_fetch().empty() || needs_bypass) begin_own(now);
}

bool SegmentStart::is_worth_finishing() const {
  if (blob_.have_bytes() == size_) return true;
  return fetches_.is_fetching() && (peers_.ready_count() > 0 || 2 * blob_.have_bytes() >= size_);
}

SegmentQueue::State SegmentStart::state() const {
  using State = SegmentQueue::State;
  if (readers_.empty() || (blob_.size() && !readers_.next_wanted(0))) return State::none;
  if (upstream_.is_queued())
    return readers_.are_all_prefetch() ? State::queued_prefetch : State::queued;
  if (!fetches_.is_fetching()) return State::awaited;
  return peers_.ready_count() > 0 && 2 * blob_.have_bytes() >= size_ ? State::ending : State::none;
}

}  // namespace waggle::transfer
