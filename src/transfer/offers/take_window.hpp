// How many pieces a node may have taken and not received. One window serves all its blobs.
#pragma once

#include "base/tally.hpp"
#include "base/time.hpp"
#include "transfer/offers/link_flow.hpp"

#include <array>
#include <cstdint>

namespace waggle::transfer {

/// Amounts are times on this node's link.
class TakeWindow {
 public:
  /// How much of the window a piece may use, in twelfths.
  enum class Part : std::uint8_t { spare = 4, later = 9, awaited = 12, first = 15, overdue = 18 };

  [[nodiscard]] bool has_room(Duration length, Part part) const;
  /// See TakeMessage::load.
  [[nodiscard]] std::uint8_t load(Duration length) const;
  /// A sender that brings no piece for so long is late.
  [[nodiscard]] Duration timeout() const;

  /// The share is to be kept until the piece has come or is given up.
  [[nodiscard]] Tally::Share take(Duration length) {
    return open_.take(static_cast<std::uint64_t>(length.count()));
  }
  /// @param taken  when its TAKE was sent
  void arrived(TimePoint now, TimePoint taken, Duration length, bool is_late);
  /// How much of the recent time the link has carried pieces: 0 to 1.
  [[nodiscard]] double busy_share(TimePoint now) const;
  /// A reader has waited for very long. While the link is full, cells that are not overdue get only
  /// a small part.
  void reserve(TimePoint until) { reserved_until_ = until; }
  [[nodiscard]] bool is_reserved(TimePoint now) const {
    return now < reserved_until_ && busy_share(now) > 0.75;
  }
  /// In ticks of Duration.
  [[nodiscard]] std::uint64_t open() const { return open_.count(); }

 private:
  [[nodiscard]] std::uint64_t size(Duration length) const;

  Tally open_;
  std::array<Duration, 32> delays_{};  ///< the latest
  std::size_t count_ = 0;
  Duration shortest_{}, mean_{};
  LinkFlow flow_;
  TimePoint reserved_until_{};
  TimePoint in_time_at_{};  ///< when the last piece came that was not late
};

}  // namespace waggle::transfer
