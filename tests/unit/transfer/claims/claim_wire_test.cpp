// The messages of claims: what survives the wire, golden bytes, limits.
#include "transfer/claims/claim_wire.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

TEST_SUITE("transfer/claim_wire") {
  TEST_CASE("every message survives, every truncation fails") {
    SwarmTag tag;
    tag.bytes.fill(std::byte{0xab});
    NodeId node;
    node.bytes.fill(std::byte{7});
    DoneWindow done(5, Bitfield(limits::claim_bitmap_bits));
    done.set(ExtentIndex{9});
    const std::vector<ClaimBody> bodies = {
        WantMessage{1, 2, 3, 4, done, {{ExtentIndex{5}, 6}}, 7, 8},
        ClaimMessage{1, 2, 3, 4, true},
        ClaimMessage{1, 2, 3, 4, false, true},
        ClaimMessage{1, 2, 3, 4, false, false, true},
        ConfirmMessage{1, 2, {{ExtentIndex{3}, 4}}},
        ProgressMessage{1, std::nullopt, true, {{{ExtentIndex{2}, 3}, 4}}},
        ReleaseMessage{1, {ExtentIndex{2}, ExtentIndex{3}}, ReleaseMessage::Reason::elsewhere},
        UnwantMessage{1, true},
        NewsMessage{1, 2, {short_name(node)}, {node, node}, 1},
        GrantMessage{1, {{ExtentIndex{2}, 3}}},
        VoteMessage{1, {{{ExtentIndex{2}, 3}, true}}},
        PermitAskMessage{1, 2, {tag, ExtentIndex{3}}, true},
        PermitAnswerMessage{1, {tag, ExtentIndex{3}}, true, {{7, 4s}}},
        PermitHoldMessage{
            1, 2, {{{tag, ExtentIndex{3}}, 4, PermitHoldMessage::State::slow}}, {{0, 5ms}}},
    };
    for (const auto& body : bodies) {
      const Bytes wire = encode_claim({tag, body});
      const auto back = decode_claim(wire);
      REQUIRE(back.has_value());
      CHECK(back->tag == tag);
      CHECK(back->body.index() == body.index());
      CHECK(encode_claim(*back) == wire);
      for (std::size_t size = 0; size < wire.size(); ++size) {
        CHECK_FALSE(decode_claim(ByteView(wire).first(size)).has_value());
      }
    }
  }

  TEST_CASE("golden bytes") {
    SwarmTag tag;
    tag.bytes.fill(std::byte{0x11});
    const std::string tag_hex = "c410" + std::string(32, '1');
    // [6 unwant, tag, incarnation 300, completed true]
    CHECK(to_hex(encode_claim({tag, UnwantMessage{300, true}})) == "9406" + tag_hex + "cd012cc3");
    // [2 claim, tag, request 1, incarnation 2, 3 bytes, count 4, false, not logged in, link full]
    CHECK(to_hex(encode_claim({tag, ClaimMessage{1, 2, 3, 4, false, false, true}})) ==
          "9902" + tag_hex + "01020304" + "c2c2c3");
    // [8 grant, tag, request 1, [[2, 3]]]
    CHECK(to_hex(encode_claim({tag, GrantMessage{1, {{ExtentIndex{2}, 3}}}})) ==
          "9408" + tag_hex + "01919202" + "03");
    const PermitId permit{tag, ExtentIndex{2}};
    // [10 permit_ask, tag, request 1, incarnation 5, blob, extent 2, reader true]
    CHECK(to_hex(encode_claim({tag, PermitAskMessage{1, 5, permit, true}})) ==
          "970a" + tag_hex + "0105" + tag_hex + "02c3");
    // [11 permit_answer, tag, request 1, blob, extent 2, granted false, [[credential 9, 300 ms]]]
    CHECK(to_hex(encode_claim({tag, PermitAnswerMessage{1, permit, false, {{9, 300ms}}}})) ==
          "970b" + tag_hex + "01" + tag_hex + "02c2919209cd012c");
    // [12 permit_hold, tag, incarnation 5, serial 6, [[blob, extent 2, 300 bytes, nearly done]],
    // []]
    CHECK(to_hex(encode_claim(
              {tag,
               PermitHoldMessage{
                   5, 6, {{permit, 300, PermitHoldMessage::State::nearly_done}}, {}}})) ==
          "960c" + tag_hex + "05069194" + tag_hex + "02cd012c0190");
  }

  TEST_CASE("limits plus one are refused") {
    SwarmTag tag;
    NewsMessage crowd{1, 2, std::vector<ShortName>(news_wanters_max + 1), {}};
    CHECK(decode_claim(encode_claim({tag, crowd})).error() == BaseError::limit_exceeded);
    GrantMessage many{1, std::vector<ExtentClaim>(claims_per_message_max + 1)};
    CHECK(decode_claim(encode_claim({tag, many})).error() == BaseError::limit_exceeded);
    GrantMessage far{1, {{ExtentIndex{1U << 20U}, 1}}};
    CHECK(decode_claim(encode_claim({tag, far})).error() == BaseError::limit_exceeded);
    PermitHoldMessage hold{1, 2, {}, std::vector<HostPause>(pauses_per_message_max + 1)};
    CHECK(decode_claim(encode_claim({tag, hold})).error() == BaseError::limit_exceeded);
    hold = {1, 2, std::vector<PermitHoldMessage::Item>(claims_per_message_max + 1), {}};
    CHECK(decode_claim(encode_claim({tag, hold})).error() == BaseError::limit_exceeded);
    hold = {1, 2, {}, {{0, limits::upstream_pause_max + 1ms}}};
    CHECK(decode_claim(encode_claim({tag, hold})).error() == BaseError::limit_exceeded);
    CHECK(decode_claim(*from_hex("9263c410" + std::string(32, '0'))).error() ==
          BaseError::unsupported);
  }

  TEST_CASE("the largest messages fit a datagram") {
    SwarmTag tag;
    NodeId node;
    node.bytes.fill(std::byte{0xff});
    DoneWindow done(60'000, Bitfield(limits::claim_bitmap_bits, true));
    const WantMessage want{
        UINT64_MAX,
        UINT64_MAX,
        UINT64_MAX,
        UINT64_MAX >> 25U,
        done,
        std::vector<ExtentClaim>(claims_per_message_max, {ExtentIndex{65'000}, UINT32_MAX}),
        UINT64_MAX,
        UINT32_MAX};
    CHECK(encode_claim({tag, want}).size() <= 1200);
    const NewsMessage news{UINT64_MAX, UINT64_MAX >> 25U,
                           std::vector<ShortName>(news_wanters_max, short_name(node)),
                           std::vector<NodeId>(news_holders_max, node)};
    CHECK(encode_claim({tag, news}).size() <= 1200);
    const PermitHoldMessage hold{
        UINT64_MAX, UINT64_MAX,
        std::vector<PermitHoldMessage::Item>(
            claims_per_message_max,
            {{tag, ExtentIndex{65'000}}, UINT64_MAX >> 25U, PermitHoldMessage::State::ended}),
        std::vector<HostPause>(pauses_per_message_max, {UINT64_MAX, limits::upstream_pause_max})};
    CHECK(encode_claim({tag, hold}).size() <= 1200);
  }
}
