// Relayed chunks that turn out wrong at one hop: whose fault that was, and what replaces them.
#include "unit/transfer/relay/relay_hop.hpp"

#include "transfer/session/session_message.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

namespace {

const HashMark right_hash = hash_mark(chunk_hash(Hop::stripes(0)));
constexpr auto second = static_cast<std::uint32_t>(limits::block_bytes);

void say_right(Hop& hop) {
  hop.exchange->chunk_verified(hop.now, hop.swarm, ChunkIndex{0}, piece_source, ChunkVerdict::ok,
                               Hop::stripes(0));
}

}  // namespace

TEST_SUITE("transfer/wrong_stripes") {
  TEST_CASE("who vouched for a stripe that was wrong is convicted, whatever came first") {
    enum class Vouch {
      none,
      before,
      after,
      of_another_sending,
      of_another_stripe,
      of_another_chunk
    };
    for (const Vouch vouch : {Vouch::none, Vouch::before, Vouch::after, Vouch::of_another_sending,
                              Vouch::of_another_stripe, Vouch::of_another_chunk}) {
      CAPTURE(static_cast<int>(vouch));
      Hop hop;
      (void)hop.left();
      const auto say = [&](std::uint32_t serial, std::uint64_t stripes,
                           HashMark hash = right_hash) {
        hop.tell(from_ann, RelayVouchMessage{hop.key.tag(), ChunkIndex{0}, serial, stripes, hash});
      };
      hop.take_wrong_chunk();
      if (vouch == Vouch::before) say(7, 0b1111);
      hop.tell(to_carol, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
      hop.sleep(4s);
      CHECK(hop.asked_of(to_carol) == std::set{second});
      hop.give_block(to_carol, second);
      say_right(hop);
      CHECK(hop.exchange->has_chunk(hop.swarm, ChunkIndex{0}));
      if (vouch == Vouch::after) say(7, 0b0010);
      if (vouch == Vouch::of_another_sending) say(8, 0b1111);
      if (vouch == Vouch::of_another_stripe) say(7, 0b1101);
      if (vouch == Vouch::of_another_chunk) say(7, 0b0010, right_hash + 1);  // under another's CREC
      const bool is_convicted = vouch == Vouch::before || vouch == Vouch::after;
      CHECK(hop.exchange->banned(hop.now).size() == (is_convicted ? 1 : 0));
      hop.exchange->check_invariants();
    }
  }

  TEST_CASE(
      "behind a liar only the wrong block is asked for, at once, and goes to those after it") {
    Hop hop;
    (void)hop.left();
    hop.take_wrong_chunk();
    hop.tell(to_carol, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    CHECK(hop.asked_of(to_carol).empty());  // Ann may have been deceived
    hop.tell(from_ann, RelayVouchMessage{hop.key.tag(), ChunkIndex{0}, 7, 0b1111, right_hash});
    hop.sleep(200ms);
    CHECK(hop.asked_of(to_carol) == std::set{second});
    hop.give_block(to_carol, second);
    CHECK(hop.left() == Left{"2 B64", "2 B80", "2 B96", "2 B112", "V"});
    say_right(hop);
    CHECK(hop.exchange->has_chunk(hop.swarm, ChunkIndex{0}));
    hop.exchange->check_invariants();
  }

  TEST_CASE("what was asked for at once and came holds up no other missing block") {
    constexpr auto fourth = 3 * second;
    Hop hop;
    (void)hop.open_four_more();
    const SessionId from_eve{4};
    for (std::uint32_t begin = 0; begin <= fourth; begin += second) {
      const SessionId from = begin == fourth ? from_eve : from_ann;
      hop.tell(from, RelayMessage{hop.key.tag(), ChunkIndex{0}, begin, hop.layout.size(), 7, {}});
      for (std::uint32_t at = begin; at < begin + second; at += 16 * KiB)
        (void)hop.exchange->block_received(hop.now, from,
                                           {hop.key.tag(), ChunkIndex{0}, at, 16 * KiB, true});
    }
    hop.tell_crec();
    std::vector<ChunkHash> hashes = Hop::stripes(2);
    hashes[3][0] = std::byte{2};
    hop.exchange->chunk_verified(hop.now, hop.swarm, ChunkIndex{0}, piece_source,
                                 ChunkVerdict::mismatch, hashes);
    hop.tell(to_carol, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    hop.tell(from_ann, RelayVouchMessage{hop.key.tag(), ChunkIndex{0}, 7, 0b0111, right_hash});
    hop.sleep(200ms);
    CHECK(hop.asked_of(to_carol) == std::set{second});
    hop.give_block(to_carol, second);
    hop.sleep(500ms);  // Eve was deceived, and sends nothing more
    CHECK(hop.asked_of(to_carol) == std::set{fourth});
    hop.give_block(to_carol, fourth);
    say_right(hop);
    CHECK(hop.exchange->has_chunk(hop.swarm, ChunkIndex{0}));
    hop.exchange->check_invariants();
  }

  TEST_CASE("who passed it on in good faith sends the right bytes, too, and is waited for") {
    Hop hop;
    (void)hop.left();
    hop.take_wrong_chunk();
    hop.tell(to_carol, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    hop.sleep(50ms);
    CHECK(hop.asked_of(to_carol).empty());
    for (std::uint32_t at = 0; at < second; at += 16 * KiB) CHECK(hop.frame(second + at));
    CHECK(hop.left() == Left{"2 B64", "2 B80", "2 B96", "2 B112", "V"});
    say_right(hop);
    CHECK(hop.exchange->has_chunk(hop.swarm, ChunkIndex{0}));
    CHECK(hop.exchange->banned(hop.now).empty());
  }

  TEST_CASE("a chunk that stays wrong is taken whole, from one that answers for it") {
    Hop hop;
    (void)hop.left();
    hop.take_wrong_chunk();
    hop.tell(to_carol, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    int failures = 1;
    std::set<std::uint32_t> asked;
    while (asked.empty() && failures < 10) {
      for (std::uint32_t at = 0; at < second; at += 16 * KiB) (void)hop.frame(second + at);
      const Left left = hop.left();
      REQUIRE(std::find(left.begin(), left.end(), "V") != left.end());
      hop.exchange->chunk_verified(hop.now, hop.swarm, ChunkIndex{0}, piece_source,
                                   ChunkVerdict::mismatch, Hop::stripes(2));
      ++failures;
      asked = hop.asked_of(to_carol);
    }
    CHECK(failures == 4);
    CHECK(asked == std::set{0U, second, 2 * second, 3 * second});
    hop.exchange->check_invariants();
  }

  TEST_CASE("who takes an extent over begins its chunks anew, whatever is here of them") {
    Hop hop;
    const auto announce = [&](SessionId from, std::uint32_t attempt) {
      hop.tell(from,
               RelayMessage{hop.key.tag(), ChunkIndex{0}, 0, hop.layout.size(), 7, {}, attempt});
    };
    const auto takes = [&](SessionId from, std::uint32_t offset) {
      return hop.exchange
          ->block_received(hop.now, from, {hop.key.tag(), ChunkIndex{0}, offset, 16 * KiB, true})
          .has_value();
    };
    announce(from_ann, 1);
    for (std::uint32_t at = 0; at < second; at += 16 * KiB) CHECK(takes(from_ann, at));
    announce(to_carol, 1);  // another predecessor of the same fetch has nothing new
    CHECK_FALSE(takes(to_carol, 0));
    announce(to_bob, 2);
    for (std::uint32_t at = 0; at < second; at += 16 * KiB) CHECK(takes(to_bob, at));
    announce(from_ann, 1);
    CHECK_FALSE(takes(from_ann, 0));
    hop.exchange->check_invariants();
  }

  // Its vouch names the chunk's link, which convicts only once the right bytes are here.
  TEST_CASE("who vouches for a wrong stripe is not waited for, convicted or not") {
    Hop hop;
    (void)hop.left();
    hop.take_wrong_chunk();
    hop.tell(to_carol, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    hop.tell(from_ann, RelayVouchMessage{hop.key.tag(), ChunkIndex{0}, 7, 0b1111, link_mark({})});
    CHECK(hop.exchange->banned(hop.now).empty());
    CHECK(hop.asked_of(to_carol) == std::set{second});
  }

  TEST_CASE("another's signed word goes on, also when a convicted hop brings it") {
    Hop hop;
    (void)hop.left();
    hop.take_wrong_chunk();
    hop.tell(from_ann, RelayVouchMessage{hop.key.tag(), ChunkIndex{0}, 7, 0b1111, right_hash});
    REQUIRE(hop.exchange->banned(hop.now).size() == 1);
    (void)hop.left();
    hop.tell_crec({short_name(hop.bob.node_id())});
    const auto output = hop.exchange->poll_output();
    REQUIRE(output);
    const auto& sent = std::get<SendControl>(*output);
    CHECK(sent.session == to_bob);
    CHECK(std::holds_alternative<CrecMessage>(*decode_session_message(sent.message)));
  }
}
