// Reader counts by digest.
#include "node/blobs/read_activity.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

ReadActivity::Reading::Reading(ReadActivity& activity, const Digest& digest)
    : activity_(activity), digest_(digest) {
  activity_.begin(digest_);
}

ReadActivity::Reading::~Reading() { activity_.end(digest_); }

ReadActivity::ReadActivity(std::function<TimePoint()> now) : now_(std::move(now)) {}

bool ReadActivity::is_active(const Digest& digest) const {
  const auto blob = blobs_.find(digest);
  return blob != blobs_.end() && blob->second.is_active(now_());
}

void ReadActivity::begin(const Digest& digest) {
  ++reader_count_;
  ++blobs_[digest].reader_count;
}

void ReadActivity::end(const Digest& digest) {
  const TimePoint now = now_();
  --reader_count_;
  Blob& blob = blobs_[digest];
  --blob.reader_count;
  blob.last_closed = now;
  if (blobs_.size() <= sweep_above_) return;
  std::erase_if(blobs_, [now](const auto& entry) { return !entry.second.is_active(now); });
  sweep_above_ = std::max(blobs_max, 2 * blobs_.size());
}

}  // namespace waggle::node
