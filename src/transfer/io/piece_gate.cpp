// Bytes that wait for their connection count only for as long as the link would need for them, so
// a taker that is stuck does not hold up the others.
#include "transfer/io/piece_gate.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

/// With one, the link idles between wake-ups: 12 nodes take 1.22 times their bound instead of 1.13.
constexpr int gate_queue_pieces = 2;
/// Enough for the threads of a fast link, and for a late wake-up.
constexpr Duration gate_queue_min = std::chrono::milliseconds(2);

}  // namespace

TimePoint PieceGate::opens_at(TimePoint now, Duration length, const Waiting& waiting) {
  const Duration queue = std::max(gate_queue_pieces * length, gate_queue_min);
  WaitingBytes sum;
  std::erase_if(sessions_, [&](SessionId session) {
    const WaitingBytes own = waiting(session);
    sum.for_link += own.for_link;
    sum.for_connection += own.for_connection;
    return own.for_link + own.for_connection == 0;
  });
  const auto sent_at = [&](std::uint64_t bytes) {
    return now + from_seconds(static_cast<double>(bytes) * seconds_per_byte_);
  };
  free_at_ =
      std::clamp(free_at_, sent_at(sum.for_link), sent_at(sum.for_link + sum.for_connection));
  return free_at_ - queue <= now ? now : free_at_ - queue * 3 / 4;
}

void PieceGate::passed(TimePoint now, SessionId session, std::uint32_t bytes, Duration length) {
  free_at_ = std::max(free_at_, now) + length;
  seconds_per_byte_ = to_seconds(length) / bytes;
  if (std::ranges::find(sessions_, session) == sessions_.end()) sessions_.push_back(session);
}

}  // namespace waggle::transfer
