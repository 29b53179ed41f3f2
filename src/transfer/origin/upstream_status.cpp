// UpstreamStatus: what the origin's answers about one blob have shown, and the back-off after
// failures.
#include "transfer/origin/upstream_status.hpp"

#include "transfer/swarm/transient.hpp"

#include <algorithm>

namespace waggle::transfer {

UpstreamStatus::UpstreamStatus(const LocalNode& node, const BlobState& blob, OriginLedger& origins,
                               Prng& prng)
    : node_(node), blob_(blob), origins_(origins), prng_(prng), is_not_found_(is_forbidden()) {}

bool UpstreamStatus::is_forbidden() const {
  return (!node_.config().upstream_allowed && !blob_.is_provisional()) || is_transient(blob_.key());
}

void UpstreamStatus::answered(bool logged_in) {
  origins_.mark_up(blob_.server());
  has_answered_ = true;
  is_logged_in_ = logged_in;
}

void UpstreamStatus::delivered(std::uint64_t bytes) {
  origins_.add_bytes(blob_.server(), bytes);
  failures_ = 0;
}

void UpstreamStatus::failed(TimePoint now, std::optional<Duration> retry_after) {
  if (now >= paused_until_) {
    const Duration backoff = std::min(
        tuning().backoff_max,
        tuning().backoff_first * (std::int64_t{1} << std::min(failures_, tuning().doublings_max)));
    ++failures_;
    const double factor = 1 - tuning().jitter + 2 * tuning().jitter * prng_.unit();
    pause(now, from_seconds(to_seconds(backoff) * factor));
  }
  if (retry_after) pause(now, std::min(tuning().retry_after_max, *retry_after));
}

void UpstreamStatus::forget_denials() {
  is_unauthorized_ = has_given_up_ = false;
  is_not_found_ = is_forbidden();
}

}  // namespace waggle::transfer
