// One has the blob and many want it: what a node takes as its share of the source.
#include "unit/transfer/relay/relay_hop.hpp"

#include "base/limits.hpp"
#include "transfer/session/session_message.hpp"

#include <doctest/doctest.h>

#include <optional>
#include <variant>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using limits::KiB;

namespace {

constexpr SessionId from_holder{20};

/// What `hop` told the holder since the last call, of one kind.
template <class Message>
std::vector<Message> told(Hop& hop) {
  std::vector<Message> messages;
  while (auto output = hop.exchange->poll_output()) {
    const auto* sent = std::get_if<SendControl>(&*output);
    if (sent == nullptr || sent->session != from_holder) continue;
    const auto message = decode_session_message(sent->message);
    if (const auto* one = std::get_if<Message>(&*message)) messages.push_back(*one);
  }
  return messages;
}

std::vector<RequestMessage> requests(Hop& hop) { return told<RequestMessage>(hop); }

void open_holder(Hop& hop) {
  const Identity holder = identity_of(30);
  hop.exchange->session_opened(hop.now, from_holder, holder.node_id());
  OpenMessage complete{hop.key.tag(), hop.key.digest, hop.key.origin, hop.layout.size(), {}};
  complete.have.all = true;
  hop.tell(from_holder, complete);
}

/// What proves each chunk of the holder's: the list that it was asked for.
void send_list(Hop& hop) {
  const std::vector<Midstate> list(hop.layout.chunk_count() - 1);
  const auto proof =
      ListSignature::make(identity_of(30), "waggle", hop.key.digest, hop.layout.size(), list);
  hop.tell(from_holder, MidstatesMessage{hop.key.tag(), hop.layout.size(), 0,
                                         static_cast<std::uint32_t>(list.size()), list,
                                         proof.prover, proof.signature});
}

/// Four more want the blob, and one has it: what `hop` asks of that one first.
std::vector<RequestMessage> first_share(Hop& hop) {
  (void)hop.open_four_more();
  (void)requests(hop);
  open_holder(hop);
  std::vector<RequestMessage> asked = requests(hop);
  for (int i = 0; asked.empty() && i < 20; ++i) {
    hop.sleep(100ms);
    asked = requests(hop);
  }
  return asked;
}

/// Offsets of the frames that left since the last call.
std::vector<std::uint32_t> relayed(Hop& hop) {
  std::vector<std::uint32_t> offsets;
  while (auto output = hop.exchange->poll_output()) {
    const auto* block = std::get_if<SendBlock>(&*output);
    if (block != nullptr && block->relayed) offsets.push_back(block->offset);
  }
  return offsets;
}

}  // namespace

TEST_SUITE("transfer/scarce") {
  TEST_CASE("a node passes on its share of a scarce source frame by frame") {
    Hop hop;
    const std::vector<RequestMessage> asked = first_share(hop);
    REQUIRE(asked.size() == 4);  // one block of 64 KiB
    const std::uint32_t begin = asked[0].offset;
    for (std::uint32_t i = 0; i < 4; ++i) {
      CHECK(asked[i].chunk == asked[0].chunk);
      CHECK(asked[i].offset == begin + i * 16 * KiB);
      CHECK(asked[i].length == 16 * KiB);
      const BlockFrame frame{hop.key.tag(), asked[i].chunk, asked[i].offset, asked[i].length,
                             false};
      REQUIRE(hop.exchange->block_received(hop.now, from_holder, frame));
      const auto left = relayed(hop);
      CHECK_FALSE(left.empty());
      for (const std::uint32_t offset : left) CHECK(offset == asked[i].offset);
    }
    hop.exchange->check_invariants();
  }

  // At the end of a large swarm nearly all of those that wanted the blob have it, and a node knows
  // few of them.
  TEST_CASE("what many have by the index takes no turns, however few of them are peers") {
    for (const std::size_t others : {0U, 3U}) {
      CAPTURE(others);
      Hop hop;
      for (std::size_t i = 0; i <= others; ++i)
        hop.view.holding.push_back(identity_of(30 + i).node_id());
      hop.sleep(1s);  // until it looks at the index again
      std::vector<RequestMessage> asked = first_share(hop);
      send_list(hop);
      if (asked.empty()) asked = requests(hop);
      REQUIRE_FALSE(asked.empty());
      const bool is_shared = others == 0;
      CHECK(asked[0].length == (is_shared ? limits::cell_bytes : limits::block_bytes));
    }
  }

  TEST_CASE("a whole chunk that was asked for makes way for the share once others want the blob") {
    Hop hop;
    // Two have it and four want it: too few to take turns.
    for (const std::uint8_t holder : {30, 31})
      hop.view.holding.push_back(identity_of(holder).node_id());
    hop.sleep(1s);  // until it looks at the index again
    open_holder(hop);
    (void)requests(hop);
    send_list(hop);
    std::vector<RequestMessage> whole;
    for (int i = 0; whole.empty() && i < 20; ++i) {
      hop.sleep(100ms);
      whole = requests(hop);
    }
    REQUIRE_FALSE(whole.empty());
    CHECK(whole[0].length == limits::block_bytes);
    (void)hop.open_four_more();
    std::vector<CancelMessage> canceled;
    for (int i = 0; canceled.empty() && i < 20; ++i) {
      hop.sleep(100ms);
      canceled = told<CancelMessage>(hop);
    }
    REQUIRE_FALSE(canceled.empty());
    CHECK(canceled[0].chunk == whole[0].chunk);
    hop.exchange->check_invariants();
  }

  TEST_CASE("a share of which only a part came is asked for again") {
    Hop hop;
    const std::vector<RequestMessage> asked = first_share(hop);
    REQUIRE(asked.size() == 4);
    const BlockFrame frame{hop.key.tag(), asked[0].chunk, asked[0].offset, asked[0].length, false};
    REQUIRE(hop.exchange->block_received(hop.now, from_holder, frame));
    hop.tell(from_holder, BusyMessage{hop.key.tag(), 100});  // the rest is void
    bool is_asked = false;
    for (int i = 0; !is_asked && i < 200; ++i) {
      hop.sleep(100ms);
      for (const RequestMessage& request : requests(hop)) {
        if (request.chunk == asked[1].chunk && request.offset == asked[1].offset) is_asked = true;
        (void)hop.exchange->block_received(
            hop.now, from_holder,
            {hop.key.tag(), request.chunk, request.offset, request.length, false});
      }
    }
    CHECK(is_asked);
  }
}
