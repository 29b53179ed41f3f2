// Stripes of several blocks at a node between wide and narrow sessions.
#include "transfer/chunk.hpp"
#include "unit/transfer/relay/relay_hop.hpp"

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

namespace {

constexpr SessionId wide_in{11}, wide_out{12}, wide_other{13};
constexpr std::uint32_t width = 256 * KiB;  // all of chunk 0

struct WideHop : Hop {
  WideHop() {
    for (const SessionId session : {wide_in, wide_out, wide_other}) {
      exchange->session_opened(now, session, peer(session), true);
      tell(session, OpenMessage{key.tag(), key.digest, key.origin, layout.size(), {}});
    }
    static_cast<void>(left());
  }
  static NodeId peer(SessionId session) {
    return identity_of(static_cast<std::uint32_t>(to_value(session))).node_id();
  }
  void announce_wide(SessionId from, const NodeId& next) {
    tell(from,
         RelayMessage{
             key.tag(), ChunkIndex{0}, 0, layout.size(), 7, {short_name(next)}, 1, false, width});
  }
  std::optional<BlockBuffer> give(SessionId from, std::uint32_t offset, std::uint32_t length) {
    return exchange->block_received(now, from, {key.tag(), ChunkIndex{0}, offset, length, true});
  }
};

}  // namespace

TEST_SUITE("transfer/wide_stripes") {
  TEST_CASE("a wide stripe goes on with one announcement and one frame") {
    WideHop hop;
    hop.announce_wide(wide_in, WideHop::peer(wide_out));
    REQUIRE(hop.give(wide_in, 0, width));
    CHECK(hop.left() == Left{"12 R", "12 B0"});
    hop.tell_crec();
    CHECK(hop.left() == Left{"V"});
  }

  TEST_CASE("a narrow session gets it as the stripes of one block that it knows") {
    WideHop hop;
    hop.announce_wide(wide_in, hop.bob.node_id());
    REQUIRE(hop.give(wide_in, 0, width));
    CHECK(hop.left() == Left{"2 R", "2 R", "2 R", "2 R", "2 B0", "2 B64", "2 B128", "2 B192"});
  }

  TEST_CASE("of a wide frame, the blocks that a narrow sender has brought are refused") {
    WideHop hop;
    hop.announce_wide(wide_in, WideHop::peer(wide_out));
    hop.tell(from_ann,
             RelayMessage{hop.key.tag(), ChunkIndex{0}, 64 * KiB, hop.layout.size(), 9, {}});
    REQUIRE(hop.give(from_ann, 64 * KiB, 64 * KiB));
    const auto buffer = hop.give(wide_in, 0, width);
    REQUIRE(buffer);
    CHECK(buffer->refused == 0b0010);
    static_cast<void>(hop.left());
    hop.tell_crec();
    CHECK(hop.left() == Left{"V"});
  }

  TEST_CASE("a second sender completes a wide stripe that the first has begun") {
    WideHop hop;
    hop.announce_wide(wide_in, WideHop::peer(wide_out));
    hop.announce_wide(wide_other, WideHop::peer(wide_out));
    REQUIRE(hop.give(wide_in, 0, 128 * KiB));
    const auto buffer = hop.give(wide_other, 0, width);
    REQUIRE(buffer);
    CHECK(buffer->refused == 0b0011);
    std::uint32_t sent = 0;
    while (const auto output = hop.exchange->poll_output()) {
      const auto* block = std::get_if<SendBlock>(&*output);
      if (block != nullptr) CHECK(block->offset == std::exchange(sent, sent + block->length));
    }
    CHECK(sent == width);
  }

  TEST_CASE("a stripe that starts again with a longer frame gives its new bytes") {
    for (const std::uint32_t known : {frame_bytes, block_bytes + frame_bytes}) {
      CAPTURE(known);
      WideHop hop;
      hop.announce_wide(wide_in, WideHop::peer(wide_out));
      for (std::uint32_t at = 0; at < known; at += frame_bytes)
        REQUIRE(hop.give(wide_in, at, frame_bytes));
      hop.announce_wide(wide_other, WideHop::peer(wide_out));
      CHECK(hop.give(wide_other, 0, width).value_or(BlockBuffer{}).skip == known);
      static_cast<void>(hop.left());
      hop.tell_crec();
      CHECK(hop.left() == Left{"V"});
    }
  }

  TEST_CASE("a wide frame that nobody announced, or that passes the chunk's end, is dropped") {
    WideHop hop;
    hop.announce_wide(wide_in, WideHop::peer(wide_out));
    CHECK_FALSE(hop.give(wide_other, 0, width));
    CHECK_FALSE(hop.give(wide_in, width, width));
  }

  TEST_CASE("a narrow session cannot announce a wide stripe") {
    WideHop hop;
    hop.announce_wide(from_ann, WideHop::peer(wide_out));
    CHECK_FALSE(hop.give(from_ann, 0, 64 * KiB));
  }

  TEST_CASE("a frame behind a gap is not mistaken for the one 32 frames later") {
    constexpr std::uint32_t length = 64 * frame_bytes;
    RelayStripe stripe;
    REQUIRE(stripe.keep_ahead(frame_bytes, frame_bytes, length));
    CHECK_FALSE(stripe.keep_ahead(34 * frame_bytes, frame_bytes, length));
    stripe.extend(frame_bytes, length);
    CHECK(stripe.received == 2 * frame_bytes);
    CHECK(stripe.gap_end(length) == length);
    stripe.extend(33 * frame_bytes, length);
    CHECK(stripe.received == 33 * frame_bytes);
  }
}
