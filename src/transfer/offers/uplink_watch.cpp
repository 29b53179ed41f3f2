// One connection can stall for its own reasons, so it takes two, and no piece that leaves in time.
#include "transfer/offers/uplink_watch.hpp"

namespace waggle::transfer {
namespace {

/// A piece is late after four times the longest queue of a healthy sender.
constexpr int late_pieces = 48;
/// More than TCP's shortest retransmission timeout, which stalls connections on a sound link.
constexpr Duration collapse_time = std::chrono::milliseconds(400);

}  // namespace

void UplinkWatch::piece_left(TimePoint now, const UploadWindow::Piece& piece, bool is_witness) {
  if (std::exchange(is_restarted_, false)) counts_from_ = now;
  if (piece.queued < counts_from_ || now - piece.queued < late_pieces * piece.length)
    return period_.reset();
  // The uplink may have been idle between the last piece and this one's TAKE.
  if (!period_ || piece.queued > period_->last) {
    period_ = {now, now};
    return;
  }
  Period& period = *period_;
  period.last = now;
  period.bytes += piece.bytes;
  if (is_witness && !period.witness) period.witness = piece.session;
  if (is_witness && period.witness != piece.session) period.has_second_witness = true;
  if (now - period.began < collapse_time) return;
  if (!period.has_second_witness) {
    is_doubted_ = is_doubted_ || period.witness;
    return;
  }
  rate_ = static_cast<double>(period.bytes) / to_seconds(now - period.began);
  period_.reset();
}

}  // namespace waggle::transfer
