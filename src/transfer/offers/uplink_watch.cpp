// One connection can stall for its own reasons, so it takes two, and no piece that leaves in time.
#include "transfer/offers/uplink_watch.hpp"

namespace waggle::transfer {
namespace {

/// A piece is late after four times the longest queue of a healthy sender.
constexpr int late_pieces = 48;
/// More than TCP's shortest retransmission timeout, which stalls connections on a sound link.
constexpr Duration collapse_time = std::chrono::milliseconds(400);

}  // namespace

void UplinkWatch::piece_left(TimePoint now, SessionId session, Duration length, Duration wait,
                             bool is_witness) {
  if (wait < late_pieces * length) return period_.reset();
  // The uplink may have been idle between the last piece and this one's TAKE.
  if (!period_ || now - wait > period_->last) {
    period_ = {now, now};
    return;
  }
  Period& period = *period_;
  period.last = now;
  period.sent += length;
  if (is_witness && !period.witness) period.witness = session;
  if (is_witness && period.witness != session) period.has_second_witness = true;
  if (!period.has_second_witness || now - period.began < collapse_time) return;
  const double share = to_seconds(period.sent) / to_seconds(now - period.began);
  if (4 * share < 1) share_ = share;
  period_.reset();
}

}  // namespace waggle::transfer
