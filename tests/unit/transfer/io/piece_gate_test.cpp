// When the next piece may go to the kernel. The pieces last far longer than the gate's thresholds.
#include "transfer/io/piece_gate.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

struct PieceGateRig {
  static constexpr std::uint32_t piece_bytes = 65'536;
  static constexpr Duration piece_time = 50ms;

  /// Passes 100 pieces, each as soon as it may. Returns how long that took, in pieces' times.
  /// @param drain_time  in which the kernel sends one piece
  /// @param queue  where the pieces wait until then
  double pass_pieces(Duration drain_time,
                     std::uint64_t WaitingBytes::*queue = &WaitingBytes::for_link) {
    const TimePoint start = now;
    TimePoint drained_at = now;
    const auto waiting = [&](SessionId) {
      WaitingBytes bytes;
      bytes.*queue = static_cast<std::uint64_t>(
          piece_bytes * to_seconds(std::max(drained_at, now) - now) / to_seconds(drain_time));
      return bytes;
    };
    for (int passed = 0; passed < 100;) {
      const TimePoint at = gate.opens_at(now, piece_time, waiting);
      REQUIRE(at >= now);
      if (at > now) {
        now = at;
        continue;
      }
      gate.passed(now, SessionId{1}, piece_bytes, piece_time);
      drained_at = std::max(drained_at, now) + drain_time;
      ++passed;
    }
    return to_seconds(now - start) / to_seconds(piece_time);
  }

  TimePoint now{1000s};
  PieceGate gate;
};

}  // namespace

TEST_SUITE("transfer/piece_gate") {
  TEST_CASE_FIXTURE(PieceGateRig, "the first piece passes at once, and so does one after a pause") {
    const auto stuck = [](SessionId) { return WaitingBytes{.for_connection = 1U << 30U}; };
    CHECK(gate.opens_at(now, piece_time, stuck) == now);
    gate.passed(now, SessionId{1}, piece_bytes, piece_time);
    now += 10 * piece_time;
    CHECK(gate.opens_at(now, piece_time, stuck) == now);
  }

  TEST_CASE_FIXTURE(PieceGateRig, "pieces pass at about the stated rate if they leave at it") {
    CHECK(pass_pieces(piece_time) == doctest::Approx(100).epsilon(0.2));
  }

  TEST_CASE_FIXTURE(PieceGateRig, "pieces pass sooner if the kernel sends them sooner") {
    CHECK(pass_pieces(piece_time / 10) < 80);
  }

  TEST_CASE_FIXTURE(PieceGateRig, "bytes that are stuck in a socket do not close the gate") {
    CHECK(pass_pieces(1h, &WaitingBytes::for_connection) < 120);
  }

  TEST_CASE_FIXTURE(PieceGateRig, "pieces pass later if the link is slower than stated") {
    CHECK(pass_pieces(2 * piece_time) == doctest::Approx(200).epsilon(0.1));
  }
}
