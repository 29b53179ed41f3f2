// Golden vectors, truncation and limits of the session messages (docs/internals/wire-session.md).
#include "transfer/session/session_message.hpp"

#include "base/blob_layout.hpp"
#include "base/limits.hpp"
#include "base/msg.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/verify/proof.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace waggle;
using namespace waggle::transfer;

namespace {

constexpr const char* tag_hex = "000102030405060708090a0b0c0d0e0f";
const std::string tag_msg = std::string("c410") + tag_hex;

SwarmTag tag() {
  SwarmTag out;
  for (std::size_t i = 0; i < 16; ++i) out.bytes[i] = static_cast<std::byte>(i);
  return out;
}
template <std::size_t N>
std::array<std::byte, N> filled(unsigned value) {
  std::array<std::byte, N> out{};
  out.fill(static_cast<std::byte>(value));
  return out;
}
std::string times(const std::string& text, int count) {
  std::string out;
  for (int i = 0; i < count; ++i) out += text;
  return out;
}

/// The bytes are exactly `hex`, they decode to themselves, and every truncation fails.
void check_golden(const SessionMessage& message, const std::string& hex) {
  const Bytes bytes = encode(message);
  CHECK(to_hex(bytes) == hex);
  const auto decoded = decode_session_message(bytes);
  REQUIRE(decoded.has_value());
  CHECK(decoded->index() == message.index());
  CHECK(to_hex(encode(*decoded)) == hex);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK_FALSE(decode_session_message(ByteView(bytes).first(size)).has_value());
  }
  Bytes longer = bytes;
  longer.push_back(std::byte{0});
  CHECK_FALSE(decode_session_message(longer).has_value());
}

bool decodes(const SessionMessage& message) {
  return decode_session_message(encode(message)).has_value();
}

Result<SessionMessage> decode_hex(const std::string& hex) {
  return decode_session_message(from_hex(hex).value());
}

}  // namespace

TEST_SUITE("transfer/session_message") {
  TEST_CASE("golden vectors of the scheduler's messages") {
    const CellSet words({64, 192});
    const std::string words_hex = "c4020105";
    const CellSet ragged({1, 3});
    const std::string ragged_hex = "c40a00020600000000000000";
    check_golden(
        NeedMessage{
            .tag = tag(), .need = words, .overdue = ragged, .piece_cells = 4, .is_partial = true},
        "9f14" + tag_msg + words_hex + "c400c400c400" + ragged_hex + "c4000400c3c2c2c200");
    check_golden(NeedMessage{.tag = tag(),
                             .need = {},
                             .priority = NeedPriority::prefetch,
                             .is_listening = true,
                             .accused = 0x01020304},
                 "9f14" + tag_msg + times("c400", 6) + "0102c2c2c2c3ce01020304");
    check_golden(CastMessage{tag(), 1024 * 1024, words},
                 "9418" + tag_msg + "ce00100000" + words_hex);
    CHECK(decodes(CastMessage{tag(), limits::blob_bytes_max, {}}));
    CHECK_FALSE(decodes(CastMessage{tag(), limits::blob_bytes_max + 1, {}}));
    check_golden(OfferMessage{tag(), 9, words, {{{64, 68}, 2}}, ragged},
                 "9615" + tag_msg + "09" + words_hex + "93400402" + ragged_hex);
    check_golden(TakeMessage{tag(), 9, {64, 68}, false, ragged, 5},
                 "9816" + tag_msg + "094004c2" + ragged_hex + "05");
    CHECK_FALSE(decodes(TakeMessage{.tag = tag(), .load = TakeMessage::load_max + 1}));
    check_golden(WithdrawMessage{tag(), {64, 68}}, "9417" + tag_msg + "4004");
    CHECK_FALSE(decodes(NeedMessage{.tag = tag(), .need = words, .piece_cells = 3}));
    CHECK_FALSE(decodes(WithdrawMessage{tag(), {0, piece_cells_max + 1}}));
    CHECK_FALSE(decodes(WithdrawMessage{tag(), {cells_max - 1, cells_max + 1}}));
  }

  TEST_CASE("golden vectors") {
    Bitfield map(4);
    map.set(0);
    map.set(3);
    check_golden(StateMessage{tag(), std::nullopt, {}}, "9401" + tag_msg + "c0c0");
    check_golden(StateMessage{tag(), 1024 * 1024, {.all = true, .chunks = {}}},
                 "9401" + tag_msg + "ce00100000c3");
    check_golden(StateMessage{tag(), 1024 * 1024, {.all = false, .chunks = map}},
                 "9401" + tag_msg + "ce00100000c40190");
    check_golden(HaveMessage{tag(), {ChunkIndex{1}, ChunkIndex{300}}},
                 "9302" + tag_msg + "9201cd012c");
    check_golden(RequestMessage{tag(), ChunkIndex{2}, 65536, 65536, true},
                 "9603" + tag_msg + "02ce00010000ce00010000c3");
    check_golden(CancelMessage{tag(), ChunkIndex{2}}, "9304" + tag_msg + "02");
    check_golden(RejectMessage{tag(), ChunkIndex{2}, RejectReason::no_proof},
                 "9405" + tag_msg + "0203");
    check_golden(RejectMessage{tag(), std::nullopt, RejectReason::not_found},
                 "9405" + tag_msg + "c000");
    check_golden(BusyMessage{tag(), 250}, "9306" + tag_msg + "ccfa");
    check_golden(CrecMessage{tag(),
                             ChunkIndex{1},
                             1024 * 1024,
                             filled<32>(0x11),
                             NodePublicKey{filled<32>(0x22)},
                             Signature{filled<64>(0x33)},
                             {}},
                 "9907" + tag_msg + "01ce00100000c420" + times("11", 32) + "c420" +
                     times("22", 32) + "c440" + times("33", 64) + "c400c0");
    check_golden(CrecMessage{.tag = tag(),
                             .chunk = ChunkIndex{3},
                             .size = 1024 * 1024,
                             .hash = filled<32>(0x11),
                             .signer = NodePublicKey{filled<32>(0x22)},
                             .signature = Signature{filled<64>(0x33)},
                             .link = LinkProof{{filled<32>(0x44)}, {}, true}},
                 "9907" + tag_msg + "03ce00100000c420" + times("11", 32) + "c420" +
                     times("22", 32) + "c440" + times("33", 64) + "c420" + times("44", 32) + "c0");
    check_golden(HeadMessage{tag(), 1024 * 1024, filled<32>(0x11), NodePublicKey{filled<32>(0x22)},
                             Signature{filled<64>(0x33)}},
                 "970e" + tag_msg + "ce00100000c420" + times("11", 32) + "c420" + times("22", 32) +
                     "c440" + times("33", 64) + "90");
    check_golden(FollowMessage{tag(), 300}, "930f" + tag_msg + "cd012c");
    check_golden(WantRangesMessage{tag(), std::nullopt}, "9413" + tag_msg + "c2c0");
    check_golden(WantRangesMessage{tag(), {{{0, 4}, {9, 300}}}, true},
                 "9413" + tag_msg + "c394000409cd012c");
    check_golden(ReachedMessage{tag(), 5, {Midstate{filled<32>(0x44)}}},
                 "9410" + tag_msg + "05c420" + times("44", 32));
    check_golden(GetMidstatesMessage{tag()}, "9208" + tag_msg);
    check_golden(MidstatesMessage{tag(),
                                  1024 * 1024,
                                  1,
                                  3,
                                  {Midstate{filled<32>(0x44)}},
                                  NodePublicKey{filled<32>(0x22)},
                                  Signature{filled<64>(0x33)}},
                 "9809" + tag_msg + "ce001000000103c420" + times("44", 32) + "c420" +
                     times("22", 32) + "c440" + times("33", 64));
    check_golden(CloseMessage{tag()}, "920a" + tag_msg);
    check_golden(VouchMessage{tag(), ChunkIndex{2}, filled<32>(0x55)},
                 "940b" + tag_msg + "02c420" + times("55", 32));
  }

  TEST_CASE("RELAY, RELAY_VOUCH, HEAR and LOST of release 0.5.0 decode as retired") {
    const std::string longest_hops = "dc03ff" + times("cedeadbeef", 1023);
    const std::vector<std::string> messages{
        "980c" + tag_msg + "01ce00010000ce001000000991cedeadbeef01",
        "980c" + tag_msg + "01ce00010000ce0010000009" + longest_hops + "01",
        "980c" + tag_msg + "01ce00010000ce0010000009c001",
        "990c" + tag_msg + "0100ce0010000009c00104",
        "960d" + tag_msg + "010905cedeadbeef",
        "9211" + tag_msg,
        "9412" + tag_msg + "029200ccff"};
    for (const std::string& hex : messages) {
      CAPTURE(hex.substr(0, 4));
      CHECK(std::get<RetiredMessage>(decode_hex(hex).value()).tag == tag());
      CHECK_FALSE(decode_hex(hex.substr(0, hex.size() - 2)).has_value());
    }
  }

  TEST_CASE("a CREC or HEAD of release 0.5.0 decodes without its list of hops") {
    const std::string signed_by = "c420" + times("22", 32) + "c440" + times("33", 64);
    const auto relayed_crec = [&](int blocks, const std::string& hops) {
      const std::string length = to_hex(Bytes{static_cast<std::byte>(32 * blocks)});
      return decode_hex("9907" + tag_msg + "01ce00100000c4" + length + times("11", 32 * blocks) +
                        signed_by + "c440" + times("44", 32) + times("55", 32) + hops);
    };
    const std::string head_hex = "970e" + tag_msg + "ce00100000c420" + times("11", 32) + signed_by;
    const std::vector<std::string> lists{"90", "9207cedeadbeef", "dc03ff" + times("07", 1023)};
    for (const std::string& hops : lists) {
      const auto crec = std::get<CrecMessage>(relayed_crec(4, hops).value());
      CHECK(crec.hash == chunk_hash(std::vector<ChunkHash>(4, filled<32>(0x11))));
      CHECK(crec.link == LinkProof{{filled<32>(0x44)}, {filled<32>(0x55)}});
      CHECK(to_hex(encode(decode_hex(head_hex + hops).value())) == head_hex + "90");
    }
    for (const int blocks : {0, 3, 5}) CHECK_FALSE(relayed_crec(blocks, "90").has_value());
  }

  TEST_CASE("OPEN carries digest and origin, and its tag must be theirs") {
    const SwarmKey key{sha256_of(as_bytes("abc")), "https://r:443"};
    const OpenMessage open{key.tag(), key.digest, key.origin, 3, {.all = true, .chunks = {}}};
    check_golden(open, "9600c410" + to_hex(key.tag().bytes) +
                           "c42101ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
                           "ad68747470733a2f2f723a34343303c3");
    OpenMessage forged = open;
    forged.origin = "https://s:443";
    CHECK(decode_session_message(encode(forged)).error() == BaseError::malformed);
  }

  TEST_CASE("limits: the limit passes, one more does not") {
    CHECK(decodes(StateMessage{tag(), limits::blob_bytes_max, {}}));
    CHECK_FALSE(decodes(StateMessage{tag(), limits::blob_bytes_max + 1, {}}));
    const ChunkIndex last{limits::chunks_per_blob_max - 1};
    CHECK(decodes(CancelMessage{tag(), last}));
    CHECK_FALSE(decodes(CancelMessage{tag(), ChunkIndex{limits::chunks_per_blob_max}}));
    CHECK(decodes(VouchMessage{tag(), last, {}}));
    CHECK_FALSE(decodes(VouchMessage{tag(), ChunkIndex{limits::chunks_per_blob_max}, {}}));
    CHECK(decodes(HaveMessage{tag(), std::vector<ChunkIndex>(have_chunks_max)}));
    CHECK_FALSE(decodes(HaveMessage{tag(), std::vector<ChunkIndex>(have_chunks_max + 1)}));
    CHECK_FALSE(decodes(HaveMessage{tag(), {}}));
    CHECK(decodes(RequestMessage{tag(), last, 0, limits::wide_frame_bytes_max, false}));
    CHECK_FALSE(decodes(RequestMessage{tag(), last, 0, limits::wide_frame_bytes_max + 1, false}));
    CHECK_FALSE(decodes(RequestMessage{tag(), last, 0, 0, false}));
    CHECK_FALSE(decodes(RequestMessage{tag(), last, limits::chunk_bytes_max, 1, false}));
    CHECK(decodes(HeadMessage{tag(), 1024 * 1024, {}, {}, {}}));
    CHECK_FALSE(decodes(HeadMessage{tag(), 1024 * 1024 - 1, {}, {}, {}}));  // one chunk
    CHECK(decodes(FollowMessage{tag(), limits::chunks_per_blob_max}));
    CHECK_FALSE(decodes(FollowMessage{tag(), limits::chunks_per_blob_max + 1}));
    CHECK_FALSE(decodes(WantRangesMessage{tag(), {{{0, 4}, {3, 5}}}}));
    CHECK_FALSE(decodes(WantRangesMessage{tag(), {{{0, 4}, {5, 5}}}}));
    const std::vector<Midstate> states(midstates_per_part_max);
    CHECK(decodes(ReachedMessage{tag(), limits::chunks_per_blob_max - 1, states}));
    CHECK_FALSE(decodes(ReachedMessage{tag(), limits::chunks_per_blob_max, {}}));
    CHECK_FALSE(
        decodes(ReachedMessage{tag(), 0, std::vector<Midstate>(midstates_per_part_max + 1)}));
    CHECK(decodes(BusyMessage{tag(), 60'000}));
    CHECK_FALSE(decodes(BusyMessage{tag(), 60'001}));
    CHECK_FALSE(decodes(RejectMessage{tag(), std::nullopt, static_cast<RejectReason>(5)}));
    const SwarmKey key{sha256_of(as_bytes("abc")), std::string(limits::origin_bytes_max, 'o')};
    CHECK(decodes(OpenMessage{key.tag(), key.digest, key.origin, {}, {}}));
    const SwarmKey longer{key.digest, key.origin + "o"};
    CHECK_FALSE(decodes(OpenMessage{longer.tag(), longer.digest, longer.origin, {}, {}}));
  }

  TEST_CASE("a map fits its size, and without a size there is none") {
    Bitfield map(5, true);
    CHECK(decodes(StateMessage{tag(), 1025 * 1024, {.all = false, .chunks = map}}));
    CHECK_FALSE(decodes(StateMessage{tag(), 1024 * 1024, {.all = false, .chunks = map}}));
    CHECK_FALSE(decodes(StateMessage{tag(), 100 * limits::MiB, {.all = false, .chunks = map}}));
    CHECK_FALSE(decodes(StateMessage{tag(), std::nullopt, {.all = true, .chunks = {}}}));
    CHECK_FALSE(decodes(StateMessage{tag(), std::nullopt, {.all = false, .chunks = map}}));
  }

  TEST_CASE("parts of a list lie inside it and it fits the size") {
    const auto part = [](std::uint32_t first, std::uint32_t total, std::size_t count) {
      return decodes(MidstatesMessage{.tag = tag(),
                                      .size = limits::MiB,
                                      .first = first,
                                      .total = total,
                                      .part = std::vector<Midstate>(count),
                                      .prover = {},
                                      .signature = {}});
    };
    CHECK(part(0, 3, 3));
    CHECK(part(3, 3, 0));
    CHECK_FALSE(part(1, 3, 3));
    CHECK_FALSE(part(0, 4, 4));
    const BlobLayout huge(limits::blob_bytes_max);
    const auto many = [&](std::size_t count) {
      return decodes(MidstatesMessage{.tag = tag(),
                                      .size = huge.size(),
                                      .first = 0,
                                      .total = huge.chunk_count() - 1,
                                      .part = std::vector<Midstate>(count),
                                      .prover = {},
                                      .signature = {}});
    };
    CHECK(many(midstates_per_part_max));
    CHECK_FALSE(many(midstates_per_part_max + 1));
  }

  TEST_CASE("unknown kinds, other shapes and over-long frames are refused") {
    CHECK_FALSE(decode_session_message(*from_hex("9219" + tag_msg)).has_value());
    CHECK_FALSE(decode_session_message(*from_hex("9308" + tag_msg + "00")).has_value());
    CHECK_FALSE(decode_session_message(*from_hex("80")).has_value());
    CHECK_FALSE(decode_session_message({}).has_value());
    CHECK(decode_session_message(Bytes(limits::control_frame_bytes_max + 1)).error() ==
          BaseError::limit_exceeded);
  }
}
