// Messages between wanters and registrars.
#include "node/core/claim_bundles.hpp"
#include "target.hpp"
#include "transfer/claims/claim_wire.hpp"
#include "transfer/links/node_status.hpp"
#include "transfer/permits/peer_paces.hpp"
#include "transfer/precedence/precedence_message.hpp"

namespace waggle::fuzz {
namespace {

using namespace waggle::transfer;

void run(ByteView bytes) {
  if (const auto pace = PaceMessage::decode(bytes))
    expect(pace->origin.size() <= limits::origin_bytes_max, "an origin keeps its limit");
  if (const auto notice = PrecedenceMessage::decode(bytes))
    expect(PrecedenceMessage::decode(notice->encode()).has_value(), "a notice encodes again");
  if (const auto notice = OriginNotice::decode(bytes))
    expect(OriginNotice::decode(notice->encode()).has_value(), "an origin notice encodes again");
  if (const auto status = NodeStatus::decode(bytes))
    expect(NodeStatus::decode(status->encode()) == status, "a status encodes again");
  for (const ByteView message : node::ClaimBundles::split(bytes))
    expect(message.end() <= bytes.end(), "a message lies within its bundle");
  const auto packet = decode_claim(bytes);
  if (!packet) return;
  const Bytes again = encode_claim(*packet);
  const auto twice = decode_claim(again);
  expect(twice.has_value(), "what is encoded decodes");
  expect(twice->tag == packet->tag && twice->body.index() == packet->body.index() &&
             encode_claim(*twice) == again,
         "decode and encode are inverse");
  if (const auto* want = std::get_if<WantMessage>(&packet->body)) {
    expect(want->done.bits().size() == limits::claim_bitmap_bits, "the window has its size");
    expect(want->claims.size() <= claims_per_message_max, "claims keep their limit");
    for (std::uint32_t i = 0; i < 70'000; i += 511) (void)want->done.test(ExtentIndex{i});
  }
  if (const auto* news = std::get_if<NewsMessage>(&packet->body)) {
    expect(news->wanters.size() <= news_wanters_max && news->holders.size() <= news_holders_max,
           "news keep their limits");
  }
}

std::vector<Bytes> seeds() {
  SwarmTag tag;
  tag.bytes.fill(std::byte{7});
  Bitfield done(limits::claim_bitmap_bits);
  done.set(3);
  NodeId node;
  node.bytes.fill(std::byte{9});
  const ExtentClaim claim{ExtentIndex{2}, 1};
  const std::vector<ClaimBody> bodies = {
      WantMessage{1, 2, 3, 1U << 30U, DoneWindow(5, done), {claim}},
      WantMessage{1, 2, 3, std::nullopt, {}, {}},
      ClaimMessage{1, 2, 3, 4, true},
      ConfirmMessage{1, 2, {claim}},
      ProgressMessage{1, 1U << 30U, true, {{claim, 100}}},
      ReleaseMessage{1, {ExtentIndex{2}}, ReleaseMessage::Reason::done},
      UnwantMessage{1, true},
      NewsMessage{1, 1U << 30U, {short_name(node), short_name(node)}, {node}},
      GrantMessage{1, {claim}},
      VoteMessage{1, {{claim, true}}},
  };
  std::vector<Bytes> out;
  for (const auto& body : bodies) out.push_back(encode_claim({tag, body}));
  for (const auto kind : {PaceMessage::Kind::ask, PaceMessage::Kind::answer})
    out.push_back(PaceMessage{kind, "https://registry.test:443"}.encode());
  out.push_back(PrecedenceMessage{}.encode());
  out.push_back(OriginNotice{}.encode());
  out.push_back(NodeStatus{1, true}.encode());
  return out;
}

const Target target("claim_wire", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
