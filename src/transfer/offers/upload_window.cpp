// Control messages overtake pieces, so an offer's round trip does not include this node's queue.
#include "transfer/offers/upload_window.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

/// Beyond those of a round trip. Answers come in bursts, so a sender must be able to hold about as
/// many pieces as a taker has open. With half of that, a rollout takes an eighth longer.
constexpr int queued_pieces = 11;
constexpr int queued_pieces_max = 12;
/// So much of a round trip may be spent in queues. More would be this node's own queue, beyond the
/// driver's sight, which a wider window would only lengthen.
constexpr int trip_pieces_max = 24;
/// The pace of offers, and for how many pieces' time an unused part of it is saved.
constexpr int offers_per_piece = 2;
constexpr int burst_pieces = 3;
/// Declined offers widen the window, at most to twice its size.
constexpr double taken_share_min = 0.5;
constexpr Duration offer_timeout_min = std::chrono::milliseconds(30);
/// The round trip is a mean over all takers, and a busy one's answer waits behind its own pieces.
constexpr int timeout_trips = 8;
constexpr Duration guessed_round_trip_max = std::chrono::milliseconds(100);

}  // namespace

bool UploadWindow::has_room(Duration length) const {
  const Duration delay = std::min(round_trip_, path_delay_ + trip_pieces_max * length);
  const double seconds =
      to_seconds(delay) * flow_.window_gain() / std::max(taken_share_, taken_share_min) / slowdown_;
  return waiting_ < queued_pieces_max * length &&
         open_ + waiting_ < from_seconds(seconds + queued_pieces * to_seconds(length));
}

Duration UploadWindow::answer_timeout() const {
  return offer_timeout_min + timeout_trips * round_trip_;
}

std::optional<TimePoint> UploadWindow::deadline() const {
  if (waiting_ == Duration()) return std::nullopt;
  return moved_ + from_seconds(to_seconds(waiting_) * slowdown_) + std::chrono::milliseconds(1);
}

Duration UploadWindow::offer_gap(Duration length) const {
  return std::chrono::duration_cast<Duration>(length / offers_per_piece / flow_.window_gain());
}

void UploadWindow::offered(TimePoint now, Duration length) {
  open_ += length;
  next_offer_at_ = std::max(next_offer_at_, now - burst_pieces * length) + offer_gap(length);
}

void UploadWindow::answered(Duration length, std::optional<RoundTrip> round_trip, bool is_taken) {
  open_ -= length;
  if (!round_trip) return;
  round_trip_ += (round_trip->latest - round_trip_) / 8;
  path_delay_ += (round_trip->shortest - path_delay_) / 8;
  taken_share_ += ((is_taken ? 1 : 0) - taken_share_) / 16;
}

void UploadWindow::lengthen_round_trip() {
  round_trip_ = std::max(round_trip_, std::min(answer_timeout() / 2, guessed_round_trip_max));
}

void UploadWindow::queued(TimePoint now, SessionId session, std::uint32_t bytes, Duration length) {
  if (waiting_ == Duration()) moved_ = now;
  unsent_.push_back({session, bytes, length, now});
  waiting_ += length;
}

void UploadWindow::set_stuck(Piece& piece) {
  if (!std::exchange(piece.is_stuck, true)) waiting_ -= piece.length;
}

std::optional<UploadWindow::Piece> UploadWindow::sent(TimePoint now, SessionId session) {
  const auto piece = std::ranges::find(unsent_, session, &Piece::session);
  if (piece == unsent_.end()) return std::nullopt;
  const double took = to_seconds(now - std::max(moved_, piece->queued)) / to_seconds(piece->length);
  slowdown_ = std::max(1.0, slowdown_ + (std::min(took, 4 * slowdown_) - slowdown_) / 8);
  moved_ = now;
  flow_.add(now, piece->length);
  std::for_each(unsent_.begin(), std::next(piece), [this](Piece& each) { set_stuck(each); });
  const Piece left = *piece;
  unsent_.erase(piece);
  // The pace must not leave a link idle that is faster than its stated rate.
  if (unsent_.empty()) next_offer_at_ -= offer_gap(left.length);
  return left;
}

void UploadWindow::session_closed(SessionId session) {
  for (Piece& piece : unsent_) {
    if (piece.session == session) set_stuck(piece);
  }
  std::erase_if(unsent_, [&](const Piece& piece) { return piece.session == session; });
}

void UploadWindow::handle_timeout(TimePoint now) {
  if (deadline().value_or(TimePoint::max()) > now) return;
  for (Piece& piece : unsent_) set_stuck(piece);
}

}  // namespace waggle::transfer
