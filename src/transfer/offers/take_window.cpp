// The window follows the shortest recent delay. The mean includes the queue that the window causes.
#include "transfer/offers/take_window.hpp"

#include "transfer/offers/offer_messages.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

/// Beyond those of the shortest delay: a piece waits in its sender's queue.
constexpr int window_pieces = 12;
constexpr int delay_pieces_max = 32;
/// While pieces take longer than this, the window shrinks to what arrives in that time.
constexpr Duration queue_max = std::chrono::milliseconds(250);
constexpr int window_pieces_min = 3;
constexpr Duration take_timeout_min = std::chrono::milliseconds(40);

}  // namespace

std::uint64_t TakeWindow::size(Duration length) const {
  const Duration delay = std::min(shortest_, delay_pieces_max * length);
  Duration size =
      std::chrono::duration_cast<Duration>(delay * flow_.window_gain()) + window_pieces * length;
  // On a path that is far narrower than the link, the window would be a queue of seconds.
  if (const Duration queue = std::max(queue_max, 3 * size); mean_ > queue)
    size = std::clamp(from_seconds(flow_.latest_busy_share() * to_seconds(queue)),
                      window_pieces_min * length, size);
  return std::max<std::uint64_t>(1, size.count());
}

bool TakeWindow::has_room(Duration length, Part part) const {
  const auto twelfths = static_cast<std::uint64_t>(part);
  return open() + static_cast<std::uint64_t>(length.count()) <= size(length) * twelfths / 12;
}

std::uint8_t TakeWindow::load(Duration length) const {
  constexpr std::uint64_t full = TakeMessage::load_max;
  return static_cast<std::uint8_t>(std::min(full, full * open() / size(length)));
}

Duration TakeWindow::timeout() const { return take_timeout_min + 3 * mean_; }

double TakeWindow::busy_share(TimePoint now) const { return flow_.busy_share(now); }

// A late piece shows a stalled connection if others came meanwhile, and else too short a timeout.
void TakeWindow::arrived(TimePoint now, TimePoint taken, Duration length, bool is_late) {
  flow_.add(now, length);
  if (is_late && in_time_at_ > taken) return;
  if (!is_late) in_time_at_ = now;
  const Duration delay = now - taken;
  delays_.at(count_++ % delays_.size()) = delay;
  shortest_ =
      *std::min_element(delays_.begin(), delays_.begin() + std::min(count_, delays_.size()));
  mean_ += (delay - mean_) / static_cast<Duration::rep>(std::min<std::size_t>(count_, 8));
}

}  // namespace waggle::transfer
