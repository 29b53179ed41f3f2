// How many offers a node may have open. One window serves all its blobs.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/offers/link_flow.hpp"

#include <cstdint>
#include <deque>
#include <optional>

namespace waggle::transfer {

/// The uplink should never be idle, and a piece should not wait long for it. So the open offers
/// cover one round trip, and a few more pieces may wait. Amounts are times on this node's link.
class UploadWindow {
 public:
  /// Of the offers on one session.
  struct RoundTrip {
    Duration latest{}, shortest{};
  };
  struct Piece {
    SessionId session{};
    std::uint32_t bytes = 0;
    Duration length{};
    TimePoint queued{};
    /// A later piece has overtaken it, so it waits for its connection and not for the uplink.
    bool is_stuck = false;
  };

  /// @param length  of the piece that would be offered
  [[nodiscard]] bool has_room(Duration length) const;
  /// After this time an offer counts as unanswered.
  [[nodiscard]] Duration answer_timeout() const;
  /// When the pieces that wait count as stuck, if none has left by then.
  [[nodiscard]] std::optional<TimePoint> deadline() const;

  /// Offers are paced. A burst would fill the takers' windows, and most of it would be declined.
  [[nodiscard]] TimePoint next_offer_at() const { return next_offer_at_; }

  void offered(TimePoint now, Duration length);
  /// @param round_trip  empty if the offer has timed out, or went to a slower node
  void answered(Duration length, std::optional<RoundTrip> round_trip, bool is_taken);
  /// No offer has been answered in time, so the round trip may be longer than it seemed.
  void lengthen_round_trip();
  void queued(TimePoint now, SessionId session, std::uint32_t bytes, Duration length);
  /// The session's oldest piece has left for its socket. Returns it, if there is one.
  std::optional<Piece> sent(TimePoint now, SessionId session);
  void session_closed(SessionId session);
  void handle_timeout(TimePoint now);

 private:
  [[nodiscard]] Duration offer_gap(Duration length) const;
  void set_stuck(Piece& piece);

  std::deque<Piece> unsent_;
  Duration open_{};
  Duration waiting_{};  ///< of the pieces that are not stuck
  Duration round_trip_{};
  Duration path_delay_{};  ///< its part that is no queue
  double taken_share_ = 1;
  double slowdown_ = 1;  ///< pieces take so many times longer to leave than the stated rate says
  LinkFlow flow_;
  TimePoint moved_{};
  TimePoint next_offer_at_{};
};

}  // namespace waggle::transfer
