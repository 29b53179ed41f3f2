// The kernel sends no notice when bytes leave, so the gate asks when they should have.
#include "transfer/io/piece_gate.hpp"

#include <boost/container/flat_map.hpp>

#include <algorithm>
#include <cstdlib>
#include <ranges>
#include "transfer/offers/knob.hpp"

namespace waggle::transfer {
namespace {
double knob(const char* n, double d) {
  const char* v = std::getenv(n);
  return v ? std::atof(v) : d;
}
const double k_pieces = knob("K_GATE", 1), k_stuck = knob("K_STUCK", 3);

/// Enough for the threads of a fast link, and for a late wake-up.
constexpr Duration gate_queue_min = std::chrono::milliseconds(2);

}  // namespace

Duration PieceGate::queued() const {
  Duration sum{};
  for (const Piece& piece : pieces_) sum += piece.length;
  return sum;
}

// What waits of a session are the last bytes that it was given.
void PieceGate::look(const Waiting& waiting) {
  boost::container::flat_map<SessionId, std::uint64_t> rest;
  for (Piece& piece : std::views::reverse(pieces_)) {
    if (!rest.contains(piece.session)) rest[piece.session] = waiting(piece.session);
    const std::uint64_t bytes = std::min(piece.bytes, rest[piece.session]);
    rest[piece.session] -= bytes;
    piece.length = from_seconds(to_seconds(piece.length) * static_cast<double>(bytes) /
                                static_cast<double>(piece.bytes));
    piece.bytes = bytes;
  }
  std::erase_if(pieces_, [](const Piece& piece) { return piece.bytes == 0; });
}

TimePoint PieceGate::opens_at(TimePoint now, Duration length, const Waiting& waiting) {
  const Duration limit = std::max(from_seconds(to_seconds(length) * k_pieces), gate_queue_min);
  std::erase_if(pieces_, [now](const Piece& piece) { return piece.stuck_at <= now; });
  if (queued() >= limit) look(waiting);
  return queued() < limit
             ? now
             : now + queued() - limit + from_seconds(to_seconds(limit) * KNOB(LAZY, 0.25));
}

// A piece that takes three times as long as it should waits for its connection or its taker.
void PieceGate::passed(TimePoint now, SessionId session, std::uint32_t bytes, Duration length) {
  pieces_.push_back(
      {session, bytes, length, now + from_seconds(k_stuck * to_seconds(queued() + length))});
}

}  // namespace waggle::transfer
