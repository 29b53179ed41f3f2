// The window follows the shortest recent delay. The mean includes the queue that the window causes.
#include "transfer/offers/take_window.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

/// Beyond those of the shortest delay: a piece waits in its sender's queue.
constexpr int window_pieces = 12;
constexpr int delay_pieces_max = 32;
constexpr Duration take_timeout_min = std::chrono::milliseconds(40);

}  // namespace

bool TakeWindow::has_room(Duration length, bool is_awaited) const {
  const Duration window = std::min(shortest_, delay_pieces_max * length) + window_pieces * length;
  return Duration(static_cast<Duration::rep>(open())) + length <=
         (is_awaited ? window : window * 3 / 4);
}

Duration TakeWindow::timeout() const { return take_timeout_min + 3 * mean_; }

void TakeWindow::arrived(Duration delay) {
  delays_.at(count_++ % delays_.size()) = delay;
  shortest_ =
      *std::min_element(delays_.begin(), delays_.begin() + std::min(count_, delays_.size()));
  mean_ += (delay - mean_) / static_cast<Duration::rep>(std::min<std::size_t>(count_, 8));
}

}  // namespace waggle::transfer
