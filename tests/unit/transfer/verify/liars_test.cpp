// Whom wrong bytes convict: the sender by its own word at once, nobody by another's.
#include "unit/transfer/exchange_net.hpp"
#include "unit/transfer/fixed_view.hpp"

#include "base/limits.hpp"
#include "transfer/claims/claim_table.hpp"
#include "transfer/claims/claim_wire.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/session/session_message.hpp"
#include "transfer/verify/proof.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;
using limits::KiB;
using limits::MiB;

namespace {

constexpr SessionId to_ann{1};
constexpr SessionId to_bob{2};
constexpr ChunkIndex head{0};

/// One exchange that reads a blob of eight chunks; Ann has chunk 0, Bob has all. It claims nothing:
/// only a rescue takes it upstream. The peers make no offers unless a test says so, and whole
/// chunks are requested from them.
struct Bench {
  Bench() {
    view.members = {self.node_id()};
    view.size = 2 * MiB;
    ExchangeConfig config;
    config.tuning.swarm.extents.appetite_max = 0;
    exchange = std::make_unique<Exchange>(config, self, view, now);
    swarm = *exchange->open(now, key);
    exchange->add_reader(now, swarm, ReaderId{1}, 0);
    exchange->blob_opened(now, swarm, std::vector<StoredChunk>{});
    list.resize(layout.chunk_count() - 1);
    for (std::size_t i = 0; i < list.size(); ++i) list[i].bytes[0] = std::byte(i + 1);
  }
  void ann_opens() {
    Bitfield map(layout.chunk_count());
    map.set(0);
    open(to_ann, ann, {.all = false, .chunks = map});
  }
  void ann_opens_with_all() { open(to_ann, ann, {.all = true, .chunks = {}}); }
  void bob_opens() { open(to_bob, bob, {.all = true, .chunks = {}}); }
  void open(SessionId session, const Identity& node, const HaveMap& have) {
    exchange->session_opened(now, session, node.node_id(), false, has_offers);
    tell(session, OpenMessage{key.tag(), key.digest, key.origin, layout.size(), have});
  }
  void tell(SessionId session, const SessionMessage& message) {
    exchange->handle_control(now, session, encode(message));
  }
  /// The list as `prover` signs it, from Bob.
  void bob_sends_list(const Identity& prover) {
    const auto signature = ListSignature::make(prover, "waggle", key.digest, layout.size(), list);
    tell(to_bob,
         MidstatesMessage{key.tag(), layout.size(), 0, static_cast<std::uint32_t>(list.size()),
                          list, signature.prover, signature.signature});
  }
  void send_chunk(SessionId session, ChunkIndex chunk = head) {
    for (std::uint32_t at = 0; at < layout.chunk_bytes(); at += limits::block_bytes) {
      (void)exchange->block_received(now, session, {key.tag(), chunk, at, limits::block_bytes});
    }
  }
  /// The peer offers chunk 0 as verified, until all of it is taken and sent.
  void offer_chunk(SessionId session, const std::optional<CrecMessage>& crec) {
    const CellSet cells(cells_of(layout, head));
    for (std::uint32_t left = cells.count(); left > 0;) {
      tell(session, OfferMessage{key.tag(), left, cells, {}, cells});
      const auto outputs = drain();
      CellRun piece;
      for (const ExchangeOutput& output : outputs) {
        const auto* sent = std::get_if<SendControl>(&output);
        if (sent == nullptr) continue;
        const SessionMessage message = decode_session_message(sent->message).value();
        if (const auto* take = std::get_if<TakeMessage>(&message)) piece = take->piece;
      }
      REQUIRE_FALSE(piece.empty());
      left -= piece.size();
      if (left == 0 && crec) tell(session, *crec);
      REQUIRE(exchange->block_received(
          now, session,
          {key.tag(), head, piece.first * cell_bytes, piece.size() * cell_bytes, true}));
    }
  }
  /// The chunk's blocks have hashes that fit no proof.
  void fail_offered_chunk() {
    exchange->chunk_verified(now, swarm, head, piece_source, ChunkVerdict::mismatch,
                             blocks_of(layout, head, {9}));
  }
  void answer(SessionId session, ChunkVerdict verdict, ChunkIndex chunk = head) {
    exchange->chunk_verified(now, swarm, chunk, session, verdict);
  }
  std::vector<ExchangeOutput> drain() {
    std::vector<ExchangeOutput> outputs;
    while (auto output = exchange->poll_output()) outputs.push_back(std::move(*output));
    return outputs;
  }
  template <typename Output>
  std::size_t count() {
    const auto outputs = drain();
    return static_cast<std::size_t>(std::count_if(
        outputs.begin(), outputs.end(),
        [](const ExchangeOutput& output) { return std::holds_alternative<Output>(output); }));
  }
  /// Blocks asked of peers since the last drain.
  std::size_t requests() {
    std::size_t found = 0;
    for (const ExchangeOutput& output : drain()) {
      const auto* sent = std::get_if<SendControl>(&output);
      if (sent == nullptr) continue;
      const auto message = decode_session_message(sent->message);
      if (message && std::holds_alternative<RequestMessage>(*message)) ++found;
    }
    return found;
  }
  void sleep_until(Duration since_start) {
    const TimePoint end = TimePoint{} + since_start;
    while (const auto next = exchange->poll_timeout()) {
      if (*next > end) break;
      now = std::max(*next, now + 1us);
      exchange->handle_timeout(now);
    }
    now = end;
  }
  [[nodiscard]] std::vector<NodeId> banned() const { return exchange->banned(now); }

  TimePoint now{};
  Identity self = identity_of(1), ann = identity_of(2), bob = identity_of(3), eve = identity_of(4);
  SwarmKey key{sha256_of(as_bytes("content")), "https://r:443"};
  BlobLayout layout{2 * MiB};
  std::vector<Midstate> list;
  FixedView view;
  std::unique_ptr<Exchange> exchange;
  SwarmId swarm{};
  bool has_offers = false;
};

CrecMessage crec_by(const Bench& bench, const Identity& signer, ChunkIndex chunk = head,
                    const std::optional<LinkProof>& link = std::nullopt) {
  const CrecSubject subject{"waggle", bench.key.origin, bench.key.digest, bench.layout.size(),
                            chunk};
  ChunkHash hash{};
  hash[0] = std::byte{7};
  const Crec crec = Crec::make(signer, subject, hash, link);
  return {.tag = bench.key.tag(),
          .chunk = chunk,
          .size = bench.layout.size(),
          .hash = crec.hash,
          .signer = crec.signer,
          .signature = crec.signature,
          .link = link};
}

}  // namespace

TEST_SUITE("transfer/liars") {
  TEST_CASE("bytes that fail the CREC they came with ban their sender, not the CREC's signer") {
    Bench bench;
    bench.ann_opens();
    bench.tell(to_ann, crec_by(bench, bench.eve));
    bench.send_chunk(to_ann);
    CHECK(bench.count<VerifyChunk>() == 1);
    bench.answer(to_ann, ChunkVerdict::mismatch);
    CHECK(bench.banned() == std::vector{bench.ann.node_id()});
    bench.exchange->check_invariants();
  }

  TEST_CASE("so do the pieces of one sender that has offered them as verified") {
    Bench bench;
    bench.has_offers = true;
    bench.ann_opens();
    bench.offer_chunk(to_ann, crec_by(bench, bench.eve));
    CHECK(bench.count<VerifyChunk>() == 1);
    bench.fail_offered_chunk();
    CHECK(bench.banned() == std::vector{bench.ann.node_id()});
    bench.exchange->check_invariants();
  }

  TEST_CASE("a holder's pieces that fail a list ban it only if it has signed that list") {
    for (const bool has_signed : {true, false}) {
      CAPTURE(has_signed);
      Bench bench;
      bench.has_offers = true;
      bench.bob_opens();
      bench.bob_sends_list(has_signed ? bench.bob : bench.eve);
      bench.offer_chunk(to_bob, std::nullopt);
      CHECK(bench.count<VerifyChunk>() == 1);
      bench.fail_offered_chunk();
      CHECK(bench.banned() == std::vector<NodeId>(has_signed ? 1 : 0, bench.bob.node_id()));
      bench.exchange->check_invariants();
    }
  }

  TEST_CASE("a hash and a link that contradict each other ban their signer") {
    Bench bench;
    bench.ann_opens();
    bench.tell(to_ann, crec_by(bench, bench.eve, head, LinkProof{sha256_initial_midstate(), {}}));
    bench.send_chunk(to_ann);
    CHECK(bench.count<VerifyChunk>() == 1);
    bench.answer(to_ann, ChunkVerdict::contradiction);
    CHECK(bench.banned() == std::vector{bench.eve.node_id()});
    bench.exchange->check_invariants();
  }

  TEST_CASE("the link of a CREC counts where it follows from what is proven here") {
    const auto follows = [](Bench& bench, std::uint32_t chunk, const LinkProof& link) {
      bench.tell(to_ann, crec_by(bench, bench.eve, ChunkIndex{chunk}, link));
      bench.send_chunk(to_ann, ChunkIndex{chunk});
      for (const ExchangeOutput& output : bench.drain()) {
        const auto* verify = std::get_if<VerifyChunk>(&output);
        if (verify == nullptr) continue;
        bench.answer(to_ann, ChunkVerdict::ok, verify->chunk);
        return std::get<CrecProof>(verify->proof).follows;
      }
      FAIL("nothing to verify");
      return false;
    };
    const Midstate initial = sha256_initial_midstate();
    const Midstate after_first{{std::byte{1}}};
    const Midstate after_second{{std::byte{2}}};
    for (const bool is_true : {true, false}) {
      Bench bench;
      Bitfield map(bench.layout.chunk_count());
      for (const std::size_t i : {0, 1, 2, 3}) map.set(i);
      bench.open(to_ann, bench.ann, {.all = false, .chunks = map});
      CHECK(follows(bench, 0, {is_true ? initial : after_first, after_first}) == is_true);
      CHECK_FALSE(follows(bench, 2, {after_second, {}}));  // what is before it is not here
      CHECK(follows(bench, 1, {after_first, after_second}) == is_true);
      CHECK_FALSE(follows(bench, 3, {after_first, {}}));
    }
  }

  TEST_CASE("wrong bytes are no progress: the reader is rescued as if they had not come") {
    Bench bench;
    bench.ann_opens();
    bench.sleep_until(900ms);
    bench.tell(to_ann, crec_by(bench, bench.ann));
    for (std::uint32_t at = 0; at + limits::block_bytes < bench.layout.chunk_bytes();
         at += limits::block_bytes) {
      bench.sleep_until(900ms + at / limits::block_bytes * 500ms);
      (void)bench.exchange->block_received(bench.now, to_ann,
                                           {bench.key.tag(), head, at, limits::block_bytes});
    }
    bench.sleep_until(2500ms);
    (void)bench.exchange->block_received(
        bench.now, to_ann, {bench.key.tag(), head, 3 * limits::block_bytes, limits::block_bytes});
    CHECK(bench.count<VerifyChunk>() == 1);
    bench.answer(to_ann, ChunkVerdict::mismatch);
    CHECK(bench.count<StartFetch>() == 0);
    bench.sleep_until(4s);
    CHECK(bench.count<StartFetch>() == 1);
  }

  TEST_CASE("bytes that fail a list which their sender signed ban it at once") {
    Bench bench;
    bench.bob_opens();
    bench.bob_sends_list(bench.bob);
    bench.send_chunk(to_bob);
    CHECK(bench.count<VerifyChunk>() == 1);
    bench.answer(to_bob, ChunkVerdict::mismatch);
    CHECK(bench.banned() == std::vector{bench.bob.node_id()});
  }

  TEST_CASE("bytes that fail another's list ban nobody, and their sender is left alone") {
    Bench bench;
    bench.bob_opens();
    bench.bob_sends_list(bench.eve);
    (void)bench.count<SendControl>();
    bench.send_chunk(to_bob);
    CHECK(bench.count<VerifyChunk>() == 1);
    bench.answer(to_bob, ChunkVerdict::mismatch);
    CHECK(bench.banned().empty());
    bench.sleep_until(500ms);
    bench.exchange->check_invariants();
  }

  TEST_CASE("who vouched for a chunk by the very list that it fails is banned at once") {
    for (const bool vouches : {true, false}) {
      CAPTURE(vouches);
      Bench bench;
      bench.bob_opens();
      bench.bob_sends_list(bench.eve);
      bench.tell(to_bob, BusyMessage{bench.key.tag(), 60'000});  // Ann is the one to ask
      bench.ann_opens();
      if (vouches) {
        bench.tell(to_ann, VouchMessage{bench.key.tag(), head, list_hash(bench.list)});
      }
      bench.send_chunk(to_ann);
      CHECK(bench.count<VerifyChunk>() == 1);
      bench.answer(to_ann, ChunkVerdict::mismatch);
      CHECK(bench.banned().size() == (vouches ? 1 : 0));
    }
  }

  TEST_CASE("the only holder's wrong bytes cost one chunk, the rest comes from upstream once") {
    for (const bool is_list_forged : {false, true}) {
      CAPTURE(is_list_forged);
      Net net({.nodes = 4});
      const Blob blob = net.make_blob(40 * MiB);
      net.give(0, blob);
      if (is_list_forged) {
        net.make_list_liar(0);
      } else {
        net.make_liar(0, 9);
      }
      for (std::size_t n = 1; n < 4; ++n) net.pull(n, blob);
      CHECK(net.run_until([&] { return net.all_complete(blob, 1); }, 5s));
      CHECK(net.origin().bytes_out <= blob.size + limits::extent_bytes);
      for (std::size_t n = 1; n < 4; ++n) {
        CHECK(net.exchange(n).banned(net.now()) == std::vector{net.identity(0).node_id()});
      }
    }
  }

  TEST_CASE("a digest whose liar is convicted is tainted; other words for it are worth as before") {
    Bench bench;
    bench.bob_opens();
    bench.bob_sends_list(bench.bob);
    bench.send_chunk(to_bob);
    bench.answer(to_bob, ChunkVerdict::ok);
    bench.send_chunk(to_bob, ChunkIndex{1});
    bench.answer(to_bob, ChunkVerdict::mismatch, ChunkIndex{1});
    CHECK(bench.banned() == std::vector{bench.bob.node_id()});
    CHECK(bench.exchange->is_tainted(bench.now, bench.key.digest));
    bench.exchange->remove_reader(bench.now, bench.swarm, ReaderId{1});
    bench.sleep_until(60s);
    const SwarmId again = *bench.exchange->open(bench.now, bench.key);
    REQUIRE(again != bench.swarm);
    bench.swarm = again;
    bench.exchange->add_reader(bench.now, again, ReaderId{2}, 0);
    bench.exchange->blob_opened(bench.now, again, std::vector<StoredChunk>{});
    bench.ann_opens();
    (void)bench.count<VerifyChunk>();
    bench.tell(to_ann, crec_by(bench, bench.ann));
    bench.send_chunk(to_ann);
    CHECK(bench.count<VerifyChunk>() == 1);
  }

  TEST_CASE("what passed under a list that was given up is worth nothing under another") {
    Bench bench;
    bench.ann_opens_with_all();
    bench.bob_opens();
    bench.bob_sends_list(bench.eve);
    bench.send_chunk(to_bob);
    bench.answer(to_bob, ChunkVerdict::ok);
    bench.send_chunk(to_bob, ChunkIndex{1});
    bench.answer(to_bob, ChunkVerdict::mismatch, ChunkIndex{1});
    for (const ChunkIndex asked_before : {ChunkIndex{2}, ChunkIndex{7}}) {
      bench.send_chunk(to_ann, asked_before);
      bench.answer(to_ann, ChunkVerdict::ok, asked_before);
    }
    // Two sources fail alike: the list is the liar.
    bench.send_chunk(to_ann, ChunkIndex{1});
    bench.answer(to_ann, ChunkVerdict::mismatch, ChunkIndex{1});
    CHECK(bench.banned().empty());
    CHECK_FALSE(bench.exchange->is_tainted(bench.now, bench.key.digest));
    bench.sleep_until(100ms);
    (void)bench.drain();
    bench.list[5].bytes[1] = std::byte{9};
    bench.bob_sends_list(bench.bob);
    CHECK(bench.exchange->is_tainted(bench.now, bench.key.digest));
    const auto outputs = bench.drain();
    CHECK(std::any_of(outputs.begin(), outputs.end(), [](const ExchangeOutput& output) {
      const auto* closed = std::get_if<CloseBlob>(&output);
      return closed != nullptr && closed->discard;
    }));
    // The swarm began anew, and its peers still have what they had.
    bench.exchange->blob_opened(bench.now, bench.swarm, std::vector<StoredChunk>{});
    bench.sleep_until(300ms);
    CHECK(bench.requests() > 0);
  }

  TEST_CASE("a refuted digest is tainted, and its next swarm takes nobody's word") {
    Net net({.nodes = 2});
    const Blob blob = net.make_blob(5 * MiB);
    net.origin().variant = 3;
    net.pull(0, blob);
    CHECK(net.run_until([&] { return net.error(0, blob).has_value(); }, 20s));
    CHECK(net.exchange(0).is_tainted(net.now(), blob.key.digest));
    CHECK(net.exchange(0).tainted(net.now()).size() == 1);
    CHECK_FALSE(net.exchange(1).is_tainted(net.now(), blob.key.digest));
    // Node 1 takes wrong bytes and signs them; node 0 must not believe it.
    net.pull(1, blob);
    net.run_for(30ms);
    net.origin().variant = 0;
    net.pull(0, blob);
    CHECK(net.run_until([&] { return net.is_complete(0, blob); }, 20s));
    for (const auto& [chunk, source] : net.ready(0)) CHECK(source != ChunkSource::peer);
  }

  TEST_CASE("when upstream lied to several nobody is banned") {
    Net net({.nodes = 5, .upstream_rate = 12e6});  // slow enough for a second fetcher
    const Blob blob = net.make_blob(60 * MiB);
    net.origin().variant = 3;
    for (std::size_t n = 0; n < 5; ++n) net.pull(n, blob);
    CHECK(
        net.run_until([&] { return net.exchange(4).is_tainted(net.now(), blob.key.digest); }, 20s));
    net.origin().variant = 0;
    CHECK(net.run_until([&] { return net.all_complete(blob); }, 30s));
    for (std::size_t n = 0; n < 5; ++n) CHECK(net.exchange(n).stats().bans == 0);
    CHECK(net.origin().bytes_out <= 2 * blob.size + 2 * limits::extent_bytes);
  }

  TEST_CASE("whom the others ban gets the blob from them, and upstream sends it once") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
      CAPTURE(seed);
      Net net({.nodes = 6, .seed = seed, .link_rate = 12.5e6, .upstream_rate = 12.5e6});
      const Blob blob = net.make_blob(96 * MiB);
      net.make_liar(1, 9);
      for (std::size_t n = 0; n < net.size(); ++n) net.pull(n, blob);
      CHECK(net.run_until([&] { return net.all_complete(blob); }, 20s));
      std::uint64_t bans = 0;
      for (std::size_t n = 0; n < net.size(); ++n) bans += net.exchange(n).stats().bans;
      CHECK(bans >= 3);
      CHECK(net.origin().bytes_out <= blob.size + blob.size / 10);
    }
  }

  TEST_CASE(
      "a registrar tells who is banned of the others, gives it no claim, and else is silent") {
    const NodeId self = identity_of(1).node_id();
    const NodeId ann = identity_of(2).node_id(), bob = identity_of(3).node_id();
    Claims claims({.self = self});
    const SwarmKey key{sha256_of(as_bytes("content")), "https://r:443"};
    const TimePoint now{};
    const auto say = [&](const NodeId& from, const ClaimBody& body, bool believed) {
      claims.handle_message(now, from, encode_claim({key.tag(), body}), believed);
      std::vector<ClaimBody> answers;
      while (const auto event = claims.poll_event()) {
        const auto* sent = std::get_if<ClaimsSend>(&*event);
        if (sent != nullptr && sent->to == from)
          answers.push_back(decode_claim(sent->payload)->body);
      }
      return answers;
    };
    const ExtentClaim first{ExtentIndex{0}, 1};
    WantMessage want{.request = 1, .incarnation = 1};
    want.claims = {first};
    want.done.set(ExtentIndex{1});
    CHECK(say(bob, want, false).empty());  // nobody else wants it: it is on its own
    CHECK(say(bob, ClaimMessage{.request = 2, .incarnation = 1, .count = 1}, false).empty());

    WantMessage of_ann{.request = 1, .incarnation = 1};
    of_ann.size = 2 * limits::extent_bytes;
    (void)say(ann, of_ann, true);
    const auto told = say(bob, want, false);
    REQUIRE(told.size() == 2);
    CHECK(std::get<NewsMessage>(told[0]).wanters == std::vector{short_name(ann)});
    CHECK_FALSE(std::get<VoteMessage>(told[1]).votes.at(0).yes);
    const auto answer = say(bob, ClaimMessage{.request = 3, .incarnation = 1, .count = 1}, false);
    REQUIRE(answer.size() == 1);
    CHECK(std::get<GrantMessage>(answer[0]).grants.empty());
    CHECK_FALSE(std::get<VoteMessage>(say(bob, ConfirmMessage{4, 1, {first}}, false).at(0))
                    .votes.at(0)
                    .yes);
    // What it says it has and fetches is free for others.
    const auto votes = say(ann, ConfirmMessage{2, 1, {first, {ExtentIndex{1}, 1}}}, true);
    for (const auto& vote : std::get<VoteMessage>(votes.at(0)).votes) CHECK(vote.yes);
    // Nor does it hold the blob once it has it.
    (void)say(bob, UnwantMessage{.incarnation = 1, .completed = true}, false);
    const auto news = say(ann, of_ann, true);
    CHECK(std::get<NewsMessage>(news.at(0)).holders.empty());
  }

  TEST_CASE("whom two others banned fetches nothing for them; one alone is not believed") {
    const TimePoint begin{1000s};
    const auto node = [](int i) { return NodeId{.bytes = {static_cast<std::byte>(i)}}; };
    for (const bool is_believed : {false, true}) {
      CAPTURE(is_believed);
      TimePoint now = begin;
      ClaimTable table(now, node(1));
      std::vector<ExtentClaim> denied;
      const auto want = [&](int i, ShortName banned) {
        WantMessage message{.request = 1, .incarnation = 1};
        message.size = limits::extent_bytes;
        message.banned = banned;
        table.want(now, node(i), message, denied);
      };
      for (int i = 1; i <= 4; ++i) want(i, 0);
      std::vector<ClaimTable::Granted> granted;
      CHECK_FALSE(table.claim(now, node(1), {1, 1, 0, 1, false}, granted));
      REQUIRE(granted.size() == 1);
      CHECK(granted[0].to == node(1));
      CHECK(table.claim(now, node(4), {1, 1, 0, 1, false}, granted));
      want(2, short_name(node(1)));
      want(2, short_name(node(1)));  // again: no second word
      if (is_believed) want(3, short_name(node(1)));
      CHECK(table.is_slow(now, node(1)) == is_believed);
      granted = table.assign(now);
      REQUIRE(granted.size() == (is_believed ? 1 : 0));
      if (is_believed) CHECK(granted[0].to == node(4));
      // It goes on telling of its progress: another has the extent now.
      table.progress(now, node(1), {1, {}, false, {{{ExtentIndex{0}, 1}, 100}}}, denied);
      CHECK(denied.size() == (is_believed ? 1 : 0));
      // Who bans another one next no longer speaks against the first.
      want(2, short_name(node(4)));
      CHECK_FALSE(table.is_slow(now, node(1)));
      table.check_invariants();
    }
  }
}
