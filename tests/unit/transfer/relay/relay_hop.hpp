// One node of a relay, with hand-written messages around it.
#pragma once

#include "unit/transfer/exchange_net.hpp"
#include "unit/transfer/fixed_view.hpp"

#include "base/limits.hpp"
#include "transfer/chunk.hpp"
#include "transfer/session/session_message.hpp"
#include "transfer/verify/proof.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace waggle::transfer::testing {

using limits::KiB;
using limits::MiB;
using namespace std::chrono_literals;

inline constexpr SessionId from_ann{1}, to_bob{2}, to_carol{3};

using Left = std::vector<std::string>;

/// From whom to whom a stripe goes when all can be reached. @param fan  of `from` itself
inline std::vector<std::pair<ShortName, ShortName>> copies_of(ShortName from,
                                                              const std::vector<ShortName>& hops,
                                                              std::size_t fan = relay_fan) {
  std::vector<std::pair<ShortName, ShortName>> copies;
  if (hops.empty()) return copies;
  const auto branches = fan == 1 ? std::vector{RelayBranch{hops, {}, 0}} : split_hops(hops);
  for (const RelayBranch& branch : branches) {
    const ShortName to = branch.rest.front();
    copies.emplace_back(from, to);
    const auto behind = copies_of(to, {branch.rest.begin() + 1, branch.rest.end()});
    copies.insert(copies.end(), behind.begin(), behind.end());
  }
  return copies;
}

/// A node in the middle: Ann sends to it, Bob comes after it and then Carol, beside three that
/// nobody has heard of.
struct Hop {
  /// @param extents  that it may claim at once; none: it asks upstream when its reader has waited
  explicit Hop(std::uint64_t own_seed = 1, std::uint32_t extents = 0, std::uint64_t size = 2 * MiB)
      : self(identity_of(own_seed)), layout(size) {
    ExchangeConfig config;
    config.seed = own_seed;
    config.tuning.swarm.extents.appetite_max = extents;
    exchange = std::make_unique<Exchange>(config, self, view, now);
    view.size = layout.size();
    swarm = *exchange->open(now, key);
    exchange->add_reader(now, swarm, ReaderId{1}, 0);
    exchange->blob_opened(now, swarm, std::vector<StoredChunk>{});
    open(from_ann, ann);
    open(to_bob, bob);
    open(to_carol, carol);
  }
  void open(SessionId session, const Identity& node) {
    exchange->session_opened(now, session, node.node_id());
    tell(session, OpenMessage{key.tag(), key.digest, key.origin, layout.size(), {}});
  }
  /// Four more that want the blob, on sessions 4 to 7. Returns all six, Bob and Carol first.
  std::vector<ShortName> open_four_more() {
    std::vector<ShortName> hops{short_name(bob.node_id()), short_name(carol.node_id())};
    for (std::uint32_t session = 4; session <= 7; ++session) {
      const Identity node = identity_of(session + 6);
      open(SessionId{session}, node);
      hops.push_back(short_name(node.node_id()));
    }
    return hops;
  }
  void tell(SessionId session, const SessionMessage& message) {
    exchange->handle_control(now, session, encode(message));
  }
  void announce() {
    tell(from_ann, RelayMessage{key.tag(),
                                ChunkIndex{0},
                                0,
                                layout.size(),
                                7,
                                {short_name(bob.node_id()), 1, 2, 3, short_name(carol.node_id())}});
  }
  std::optional<BlockBuffer> frame(std::uint32_t offset) {
    return exchange->block_received(now, from_ann,
                                    {key.tag(), ChunkIndex{0}, offset, 16 * KiB, true});
  }
  void sleep(Duration duration) {
    const TimePoint end = now + duration;
    while (const auto next = exchange->poll_timeout()) {
      if (*next > end) break;
      now = std::max(*next, now + std::chrono::microseconds(1));
      exchange->handle_timeout(now);
    }
    now = end;
  }
  /// Sleeps while Ann goes on announcing a stripe of the last chunk.
  void trickle(Duration duration) {
    const ChunkIndex last{layout.chunk_count() - 1};
    for (const TimePoint end = now + duration; now < end; sleep(50ms))
      tell(from_ann, RelayMessage{key.tag(), last, 0, layout.size(), 7, {}});
  }
  /// Ann's list of the blob's midstates, which was asked for.
  void give_list(SessionId session) {
    const std::vector<Midstate> list(layout.chunk_count() - 1);
    const auto signature = ListSignature::make(ann, "waggle", key.digest, layout.size(), list);
    tell(session,
         MidstatesMessage{key.tag(), layout.size(), 0, static_cast<std::uint32_t>(list.size()),
                          list, signature.prover, signature.signature});
  }
  /// Until the reader has waited so long that this node asks upstream; the sessions move meanwhile.
  FetchId wait_for_own_fetch() {
    for (int i = 0; i < 600; ++i) {
      sleep(100ms);
      exchange->relay_sent(now, to_bob, 0);
      while (auto output = exchange->poll_output()) {
        if (const auto* start = std::get_if<StartFetch>(&*output)) return start->fetch;
      }
    }
    FAIL("no fetch in a minute");
    return {};
  }
  /// What left since the last call: "R" a stripe's announcement, "B16" a frame at 16 KiB, "V" a
  /// chunk to verify, "C" a chunk for readers, "H" its signed head, with the session.
  std::vector<std::string> left() {
    std::vector<std::string> list;
    while (auto output = exchange->poll_output()) {
      if (const auto* block = std::get_if<SendBlock>(&*output)) {
        CHECK(block->relayed);
        CHECK(block->source == piece_source);
        list.push_back(std::to_string(to_value(block->session)) + " B" +
                       std::to_string(block->offset / KiB));
      } else if (const auto* sent = std::get_if<SendControl>(&*output)) {
        const auto message = decode_session_message(sent->message);
        if (std::holds_alternative<RelayMessage>(*message)) {
          list.push_back(std::to_string(to_value(sent->session)) + " R");
        } else if (std::holds_alternative<HeadMessage>(*message)) {
          list.push_back(std::to_string(to_value(sent->session)) + " H");
        }
      } else if (std::holds_alternative<VerifyChunk>(*output)) {
        list.push_back("V");
      } else if (std::holds_alternative<ChunkReady>(*output)) {
        list.push_back("C");
      } else if (const auto* head = std::get_if<HeadReady>(&*output)) {
        CHECK(head->hash == head_hash);
        list.push_back("H");
      }
    }
    return list;
  }
  /// Who was told to pass a stripe on since the last call of this or left().
  std::vector<SessionId> passing() {
    std::vector<SessionId> sessions;
    while (auto output = exchange->poll_output()) {
      const auto* sent = std::get_if<SendControl>(&*output);
      const auto message = decode_session_message(sent ? sent->message : Bytes{});
      const auto* relay = message ? std::get_if<RelayMessage>(&*message) : nullptr;
      if (relay != nullptr && !relay->next.empty()) sessions.push_back(sent->session);
    }
    return sessions;
  }
  /// Requests for a chunk since the last call of this or left().
  std::size_t asked(ChunkIndex chunk) {
    std::size_t count = 0;
    while (auto output = exchange->poll_output()) {
      const auto* sent = std::get_if<SendControl>(&*output);
      if (sent == nullptr) continue;
      const auto message = decode_session_message(sent->message);
      const auto* request = std::get_if<RequestMessage>(&*message);
      if (request != nullptr && request->chunk == chunk) ++count;
    }
    return count;
  }
  void close(SessionId session) { exchange->session_closed(now, session); }
  /// Dave's word for the blob's head, from Ann, to go on to Bob.
  void tell_head(const ChunkHash& signed_hash) {
    CrecSubject subject{"waggle", key.origin, key.digest, layout.size(), {}};
    subject.is_head = true;
    const Crec head = Crec::make(dave, subject, signed_hash);
    tell(from_ann, HeadMessage{key.tag(),
                               layout.size(),
                               head_hash,
                               head.signer,
                               head.signature,
                               {short_name(bob.node_id())}});
  }
  /// Dave took chunk 0 from upstream: his word for it comes from Ann, after the stripes.
  void tell_crec(const std::vector<ShortName>& next = {}) {
    const std::vector<ChunkHash> blocks = stripes(0);
    const Crec crec =
        Crec::make(dave, {"waggle", key.origin, key.digest, layout.size(), {}}, chunk_hash(blocks));
    tell(from_ann, CrecMessage{key.tag(), ChunkIndex{0}, layout.size(), crec.hash, crec.signer,
                               crec.signature, next, blocks});
  }
  /// All of chunk 0 from Ann, to go on to Bob; hashed, and wrong in its second stripe.
  void take_wrong_chunk() { take_chunk(2); }
  /// Or right, as variant 0.
  void take_chunk(Variant variant = 0) {
    for (std::uint32_t stripe = 0; stripe < 4; ++stripe) {
      const auto begin = static_cast<std::uint32_t>(stripe * limits::block_bytes);
      tell(from_ann,
           RelayMessage{
               key.tag(), ChunkIndex{0}, begin, layout.size(), 7, {short_name(bob.node_id())}});
      for (std::uint32_t at = 0; at < limits::block_bytes; at += 16 * KiB) (void)frame(begin + at);
    }
    (void)left();
    tell_crec();
    CHECK(left() == Left{"V"});
    exchange->chunk_verified(now, swarm, ChunkIndex{0}, piece_source,
                             variant == 0 ? ChunkVerdict::ok : ChunkVerdict::mismatch,
                             stripes(variant));
  }
  /// Where such messages went since the last call of this or left(), ascending.
  template <class Message>
  std::vector<SessionId> told() {
    std::set<SessionId> sessions;
    while (auto output = exchange->poll_output()) {
      const auto* sent = std::get_if<SendControl>(&*output);
      if (sent && std::holds_alternative<Message>(*decode_session_message(sent->message)))
        sessions.insert(sent->session);
    }
    return {sessions.begin(), sessions.end()};
  }
  /// Blocks asked of a node since the last call of this or left(): chunk 0, by their offsets.
  std::set<std::uint32_t> asked_of(SessionId session) {
    std::set<std::uint32_t> offsets;
    while (auto output = exchange->poll_output()) {
      const auto* sent = std::get_if<SendControl>(&*output);
      if (sent == nullptr || sent->session != session) continue;
      const auto message = decode_session_message(sent->message);
      const auto* request = std::get_if<RequestMessage>(&*message);
      if (request != nullptr && request->chunk == ChunkIndex{0}) offsets.insert(request->offset);
    }
    return offsets;
  }
  void give_block(SessionId session, std::uint32_t offset) {
    CHECK(exchange->block_received(now, session,
                                   {key.tag(), ChunkIndex{0}, offset, limits::block_bytes, false}));
  }
  /// Hashes of four stripes of which the second is this variant.
  static std::vector<ChunkHash> stripes(Variant variant) {
    std::vector<ChunkHash> hashes(4);
    hashes[1][0] = static_cast<std::byte>(variant);
    return hashes;
  }

  const ChunkHash head_hash{std::byte{7}};
  TimePoint now{};
  Identity self, ann = identity_of(2), bob = identity_of(3), carol = identity_of(4),
                 dave = identity_of(5);
  SwarmKey key{sha256_of(as_bytes("content")), "https://r:443"};
  BlobLayout layout;
  FixedView view;
  std::unique_ptr<Exchange> exchange;
  SwarmId swarm{};
};

}  // namespace waggle::transfer::testing
