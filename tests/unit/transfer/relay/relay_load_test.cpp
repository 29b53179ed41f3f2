// Stripes and requests go where there is room: around those that take nothing, and not all at once
// to the one that has a chunk.
#include "unit/transfer/relay/relay_hop.hpp"

#include "transfer/claims/claim_wire.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;

namespace {

/// Ann sends a whole stripe for six nodes. Returns who is told to pass it on.
std::vector<SessionId> take_stripe(Hop& hop, std::uint32_t chunk,
                                   const std::vector<ShortName>& hops) {
  hop.tell(from_ann, RelayMessage{hop.key.tag(), ChunkIndex{chunk}, 0, hop.layout.size(), 7, hops});
  for (std::uint32_t at = 0; at < limits::block_bytes; at += 16 * KiB) {
    (void)hop.exchange->block_received(hop.now, from_ann,
                                       {hop.key.tag(), ChunkIndex{chunk}, at, 16 * KiB, true});
  }
  return hop.passing();
}

}  // namespace

namespace {

/// The frame at byte `at` of the blob comes by the multicast group.
void hear(Hop& hop, const Identity& sender, std::uint64_t at) {
  const ChunkIndex chunk = hop.layout.chunk_at(at);
  const auto offset = static_cast<std::uint32_t>(at - hop.layout.chunk_offset(chunk));
  if (offset % limits::block_bytes == 0) {
    const RelayMessage relay{hop.key.tag(), chunk, offset, hop.layout.size(), 7, {}};
    hop.exchange->handle_group(hop.now, sender.node_id(), encode(relay));
  }
  CHECK(hop.exchange->block_received(hop.now, group_session,
                                     {hop.key.tag(), chunk, offset, frame_bytes, true}));
}

/// It has asked upstream for the blob's begin, and hears Dave send a later part to the group.
struct Listener : Hop {
  Listener() : Hop(1, 1, 8 * MiB) {
    exchange->group_opened(now);
    fetch = wait_for_own_fetch();
  }
  void hear_for(Duration time) {
    for (const TimePoint end = now + time; now < end; heard_at += frame_bytes) {
      hear(*this, dave, heard_at);
      sleep(frame_takes);
    }
    note_outputs();
  }
  /// So much of the first chunk has come from upstream.
  void take(std::uint32_t filled) {
    exchange->fetch_bytes(now, fetch, ChunkIndex{0}, filled);
    exchange->fetch_progress(now, fetch, filled);
    note_outputs();
  }
  void note_outputs() {
    while (auto output = exchange->poll_output()) {
      if (const auto* block = std::get_if<SendBlock>(&*output)) sent += block->length;
      is_canceled = is_canceled || std::holds_alternative<CancelFetch>(*output);
      fetches_again = fetches_again || std::holds_alternative<StartFetch>(*output);
    }
  }

  FetchId fetch{};
  Duration frame_takes = 10ms;
  std::uint64_t heard_at = MiB, sent = 0;
  bool is_canceled = false, fetches_again = false;
};

}  // namespace

TEST_SUITE("transfer/relay_load") {
  TEST_CASE("who has not taken a stripe is not given the next one to pass on") {
    for (const bool takes : {false, true}) {
      CAPTURE(takes);
      Hop hop;
      const std::vector<ShortName> hops = hop.open_four_more();
      hop.now += 1s;
      hop.exchange->relay_sent(hop.now, to_carol, 64 * MiB);  // a fast uplink
      CHECK(take_stripe(hop, 0, hops) == std::vector{to_bob});
      for (std::uint64_t session = takes ? 2 : 3; session <= 7; ++session)
        hop.exchange->relay_sent(hop.now, SessionId{session}, 64 * KiB);
      const std::vector<SessionId> passing = take_stripe(hop, 1, hops);
      REQUIRE(passing.size() == 1);
      CHECK((passing.front() == to_bob) == takes);
      hop.exchange->check_invariants();
    }
  }

  TEST_CASE("what a node was to pass on that turns out to be slow, another one does") {
    Hop hop;
    const std::vector<ShortName> hops = hop.open_four_more();
    CHECK(take_stripe(hop, 0, hops) == std::vector{to_bob});
    hop.view.members = {hop.bob.node_id(), hop.carol.node_id()};
    hop.exchange->members_changed(hop.now);
    (void)hop.left();
    const Bytes news = encode_claim({hop.key.tag(), NewsMessage{0, {}, {hops[0]}, {}, 1}});
    hop.exchange->handle_claim(hop.now, hop.carol.node_id(), news);
    const Left left = hop.left();
    const auto count = [&](const std::string& what) {
      return std::ranges::count_if(left,
                                   [&](const std::string& one) { return one.ends_with(what); });
    };
    CHECK(count("R") == 1);
    CHECK(count("B0") == 1);
    CHECK(count("B48") == 1);
    CHECK(std::ranges::none_of(left, [](const std::string& one) { return one.starts_with("2 "); }));
    hop.exchange->check_invariants();
  }

  TEST_CASE("who fetches sends a slow node to the others, whatever waits for its uplink") {
    for (const bool fetches : {false, true}) {
      CAPTURE(fetches);
      Hop hop;
      const std::vector<ShortName> hops = hop.open_four_more();
      hop.take_chunk();
      hop.exchange->relay_sent(hop.now, to_bob, 256 * KiB);
      hop.exchange->move_reader(hop.now, hop.swarm, ReaderId{1}, 256 * KiB);
      if (fetches) (void)hop.wait_for_own_fetch();
      hop.view.members = {hop.bob.node_id(), hop.carol.node_id()};
      hop.exchange->members_changed(hop.now);
      const Bytes bob_is_slow = encode_claim({hop.key.tag(), NewsMessage{0, {}, {hops[0]}, {}, 1}});
      hop.exchange->handle_claim(hop.now, hop.carol.node_id(), bob_is_slow);
      for (const SessionId session : {to_bob, to_carol})
        hop.tell(session, RequestMessage{hop.key.tag(), ChunkIndex{0}, 0, block_bytes, true});
      CHECK(hop.told<BusyMessage>() == (fetches ? std::vector{to_bob} : std::vector<SessionId>{}));
    }
  }

  TEST_CASE("when who was asked for a late block is busy, another one is asked at once") {
    Hop hop;
    hop.announce();
    CHECK(hop.frame(0).has_value());  // the rest of the chunk does not come
    hop.tell(to_bob, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    while (hop.asked_of(to_bob).empty() && hop.now < TimePoint{5s}) hop.sleep(50ms);
    hop.tell(to_carol, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    hop.tell(to_bob, BusyMessage{hop.key.tag(), 1000});
    hop.sleep(100ms);
    CHECK(hop.asked_of(to_carol).size() == 4);
  }

  TEST_CASE("what a reader has waited for two seconds is asked of the first that has it") {
    for (const Duration waited : {Duration(1200ms), Duration(2200ms)}) {
      CAPTURE(to_seconds(waited));
      Hop hop(1, 0, 8 * MiB);
      hop.announce();
      CHECK(hop.frame(0).has_value());
      hop.trickle(waited);
      hop.tell(to_bob, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
      hop.trickle(200ms);
      CHECK(hop.asked_of(to_bob).empty() == (waited < 2s));
    }
  }

  TEST_CASE("a reader does not wait for blocks that trickle in after their request timed out") {
    Hop hop(1, 0, 8 * MiB);
    const ChunkIndex chunk{1};
    hop.exchange->move_reader(hop.now, hop.swarm, ReaderId{1}, hop.layout.chunk_offset(chunk));
    hop.trickle(100ms);
    hop.tell(to_bob, HaveMessage{hop.key.tag(), {chunk}});
    while (hop.exchange->stats().request_timeouts == 0 && hop.now < TimePoint{5s})
      hop.trickle(50ms);
    REQUIRE(hop.told<RequestMessage>() == std::vector{to_bob});
    CHECK(hop.exchange->block_received(hop.now, to_bob,
                                       {hop.key.tag(), chunk, 0, block_bytes, false}));
    hop.tell(to_carol, HaveMessage{hop.key.tag(), {chunk}});
    hop.trickle(200ms);
    CHECK(hop.told<RequestMessage>() == std::vector{to_carol});
  }

  TEST_CASE("a block that comes when the next peer has been asked for it is taken") {
    Hop hop;
    hop.announce();
    CHECK(hop.frame(0).has_value());
    hop.tell(to_bob, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    while (hop.asked_of(to_bob).empty() && hop.now < TimePoint{5s}) hop.sleep(50ms);
    hop.tell(to_carol, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    while (hop.asked_of(to_carol).empty() && hop.now < TimePoint{5s}) hop.sleep(50ms);
    hop.give_block(to_bob, 64 * KiB);
    const BlockFrame unasked{hop.key.tag(), ChunkIndex{0}, 128 * KiB, limits::block_bytes, false};
    CHECK_FALSE(hop.exchange->block_received(hop.now, from_ann, unasked));
    hop.exchange->check_invariants();
  }

  TEST_CASE("beside stripes a reader's large chunk is asked of all that have it, a block each") {
    Hop hop(1, 0, 128 * MiB);
    hop.view.members.resize(limits::small_cluster_max + 1);
    hop.trickle(100ms);
    for (const SessionId session : {to_bob, to_carol})
      hop.tell(session, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    hop.trickle(1200ms);
    CHECK(hop.asked(ChunkIndex{0}) == 2 * block_bytes / frame_bytes);
    hop.exchange->check_invariants();
  }

  TEST_CASE("in a crowd it is so before any stripe has come, too") {
    Hop hop(1, 0, 128 * MiB);
    hop.view.members.resize(limits::small_cluster_max + 1);
    for (const SessionId session : {to_bob, to_carol})
      hop.tell(session, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    CHECK(hop.asked(ChunkIndex{0}) == 2 * block_bytes / frame_bytes);
  }

  TEST_CASE("in a crowd blocks from all take the place of a request that crawls") {
    Hop hop(1, 0, 128 * MiB);
    const ChunkIndex chunk{1};
    hop.view.members.resize(limits::small_cluster_max + 1);
    hop.tell(to_bob, HaveMessage{hop.key.tag(), {chunk}});
    REQUIRE(hop.asked(chunk) == MiB / block_bytes);
    hop.exchange->move_reader(hop.now, hop.swarm, ReaderId{1}, MiB);
    hop.tell(to_carol, HaveMessage{hop.key.tag(), {chunk}});
    for (std::uint32_t block = 0; block < 3; ++block) {
      (void)hop.exchange->block_received(hop.now, to_bob,
                                         {hop.key.tag(), chunk, block * block_bytes, block_bytes});
      hop.trickle(600ms);
    }
    CHECK(hop.asked(chunk) == 2 * block_bytes / frame_bytes);
    hop.exchange->check_invariants();
  }

  TEST_CASE("a block that was asked for while it was announced is not sent to all others") {
    Hop hop(1, 0, 128 * MiB);
    hop.view.members.resize(limits::small_cluster_max + 1);
    hop.tell(to_bob, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    hop.tell(from_ann, RelayMessage{hop.key.tag(), ChunkIndex{0}, 0, hop.layout.size(), 7, {}});
    REQUIRE(hop.asked_of(to_bob).contains(0));
    CHECK(hop.exchange->block_received(hop.now, to_bob,
                                       {hop.key.tag(), ChunkIndex{0}, 0, frame_bytes}));
    hop.sleep(300ms);
    CHECK(hop.told<RelayMessage>().empty());
  }

  TEST_CASE("who has fetched all is not asked for what it is still sending") {
    Hop hop(1, 0, 8 * MiB);
    hop.take_chunk();
    hop.trickle(100ms);
    hop.tell(from_ann, StateMessage{hop.key.tag(), hop.layout.size(), {.all = true, .chunks = {}}});
    hop.give_list(from_ann);
    hop.trickle(300ms);
    CHECK(hop.told<RequestMessage>().empty());
    hop.sleep(1s);
    CHECK(hop.told<RequestMessage>() == std::vector{from_ann});
  }

  TEST_CASE("what waits for room in the multicast group is told of afterwards") {
    Hop hop;
    hop.exchange->group_opened(hop.now);
    const FetchId fetch = hop.wait_for_own_fetch();
    hop.tell(to_bob, HearMessage{hop.key.tag()});
    // Bytes that leave, by the group or not, and the chunks that others hear of.
    std::uint64_t by_group = 0, on_sessions = 0;
    std::vector<ChunkIndex> told;
    const auto run = [&] {
      while (auto output = hop.exchange->poll_output()) {
        if (const auto* block = std::get_if<SendBlock>(&*output))
          (block->session == group_session ? by_group : on_sessions) += block->length;
        const auto* sent = std::get_if<SendControl>(&*output);
        const auto message = decode_session_message(sent ? sent->message : Bytes{});
        const auto* have = message ? std::get_if<HaveMessage>(&*message) : nullptr;
        if (have != nullptr) told.insert(told.end(), have->chunks.begin(), have->chunks.end());
      }
    };
    const std::uint32_t chunks = 6;  // of 256 KiB: two more than the group's queue takes
    for (std::uint32_t chunk = 0; chunk < chunks; ++chunk) {
      hop.exchange->fetch_bytes(hop.now, fetch, ChunkIndex{chunk}, 256 * KiB);
      hop.exchange->fetch_chunk(hop.now, fetch, ChunkIndex{chunk}, {}, ChunkVerdict::ok);
    }
    run();
    CHECK(by_group == UplinkTuning{}.queue_bytes_min);
    hop.sleep(500ms);
    run();
    CHECK(std::ranges::count(told, ChunkIndex{0}) > 0);
    CHECK(std::ranges::count(told, ChunkIndex{chunks - 1}) == 0);
    hop.exchange->relay_sent(hop.now, group_session, 512 * KiB);
    run();
    CHECK(by_group == chunks * 256 * KiB);
    CHECK(on_sessions == 0);
    hop.sleep(500ms);
    run();
    CHECK(std::ranges::count(told, ChunkIndex{chunks - 1}) > 0);
    hop.exchange->check_invariants();
  }

  TEST_CASE("a frame behind the end of a short chunk is not taken") {
    Hop hop(1, 0, 2 * MiB + 1000);
    hop.exchange->group_opened(hop.now);
    const auto takes = [&](std::uint32_t offset, std::uint32_t length) {
      return hop.exchange
          ->block_received(hop.now, group_session,
                           {hop.key.tag(), ChunkIndex{8}, offset, length, true})
          .has_value();
    };
    CHECK_FALSE(takes(16 * KiB, 16 * KiB));
    CHECK_FALSE(takes(0, 1001));
    CHECK(takes(0, 1000));
  }

  TEST_CASE("what is fetched while the group flows stays here until it has shown to be worth it") {
    for (const bool is_worth_it : {false, true}) {
      CAPTURE(is_worth_it);
      Listener hop;
      hop.hear_for(100ms);
      hop.take(16 * KiB);
      hop.hear_for(100ms);
      hop.take((is_worth_it ? 208 : 32) * KiB);
      CHECK(hop.sent == 0);
      hop.hear_for(200ms);
      hop.take((is_worth_it ? 240 : 48) * KiB);
      CHECK(hop.is_canceled == !is_worth_it);
      CHECK(hop.sent == (is_worth_it ? 240 * KiB : 0));
      hop.exchange->check_invariants();
    }
  }

  TEST_CASE("a vain trial that ends with a whole chunk is not followed by another fetch") {
    for (Duration before = 10ms; before <= 200ms; before += 10ms) {  // every phase of the ticks
      Listener hop;
      hop.frame_takes = 2ms;
      hop.hear_for(before);
      hop.take(16 * KiB);
      hop.hear_for(140ms);
      hop.take(256 * KiB);
      REQUIRE(hop.is_canceled);
      hop.exchange->fetch_ended(hop.now, hop.fetch, {FetchEnd::Kind::canceled, std::nullopt});
      hop.hear_for(300ms);
      CHECK_FALSE(hop.fetches_again);
    }
  }

  TEST_CASE("what the group lost is asked of who sent it, not of who was heard last") {
    Hop hop;
    hop.exchange->group_opened(hop.now);
    hear(hop, hop.ann, 0);
    hear(hop, hop.ann, 2 * frame_bytes);
    hop.now += 1ms;
    hear(hop, hop.bob, 256 * KiB);
    hop.sleep(300ms);
    std::vector<SessionId> asked;
    while (auto output = hop.exchange->poll_output()) {
      const auto* sent = std::get_if<SendControl>(&*output);
      const auto message = decode_session_message(sent ? sent->message : Bytes{});
      if (message && std::holds_alternative<LostMessage>(*message)) asked.push_back(sent->session);
    }
    CHECK(asked == std::vector{from_ann});
  }

  TEST_CASE("what is late is not asked of who fetches it, if another one has it") {
    for (std::uint64_t seed = 20; seed < 28; ++seed) {
      CAPTURE(seed);
      Hop hop(seed);
      const SessionId to_dave{4};
      hop.open(to_dave, hop.dave);
      hop.announce();
      hop.tell_crec();
      for (const SessionId session : {to_dave, to_carol})
        hop.tell(session, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
      hop.sleep(500ms);
      CHECK(hop.asked_of(to_carol).size() == 4);
    }
  }

  TEST_CASE("the work of slow nodes is shared evenly, however many the others are") {
    std::vector<NodeId> others{identity_of(2).node_id()};
    const ShortName slow = short_name(others.front());
    for (std::uint32_t fit = 1; fit <= 64; ++fit) {
      CAPTURE(fit);
      others.push_back(identity_of(fit + 2).node_id());
      std::sort(others.begin(), others.end());
      RelayRow row(SwarmTag{}, identity_of(1).node_id());
      row.set_others(others);
      std::map<ShortName, std::size_t> copies;
      for (std::uint64_t stripe = 0; stripe < fit * relay_fan; ++stripe) {
        const auto hops = row.hops(stripe, [&](ShortName hop) { return hop == slow; });
        for (const auto& [from, to] : copies_of(hops.front(), {hops.begin() + 1, hops.end()}))
          ++copies[from];
      }
      CHECK_FALSE(copies.contains(slow));
      for (const auto& sent : copies) CHECK(sent.second == fit * relay_fan);
    }
  }

  TEST_CASE("who hears another sender, of whatever blob, goes on sessions with all that waits") {
    Hop hop;
    hop.exchange->group_opened(hop.now);
    const FetchId fetch = hop.wait_for_own_fetch();
    hop.tell(to_bob, HearMessage{hop.key.tag()});
    const auto take = [&](std::uint32_t chunk) {
      hop.exchange->fetch_bytes(hop.now, fetch, ChunkIndex{chunk}, 256 * KiB);
      hop.exchange->fetch_chunk(hop.now, fetch, ChunkIndex{chunk}, {}, ChunkVerdict::ok);
    };
    take(0);
    hop.exchange->relay_sent(hop.now, group_session, 256 * KiB);
    for (std::uint32_t chunk = 1; chunk <= 6; ++chunk) take(chunk);  // its queue takes four
    hop.exchange->handle_group(hop.now, hop.dave.node_id(),
                               encode(RelayMessage{SwarmTag{}, ChunkIndex{0}, 0, MiB, 7, {}}));
    take(7);
    std::uint64_t by_group = 0, on_sessions = 0;
    while (auto output = hop.exchange->poll_output()) {
      if (const auto* block = std::get_if<SendBlock>(&*output))
        (block->session == group_session ? by_group : on_sessions) += block->length;
    }
    CHECK(by_group == 5 * 256 * KiB);
    CHECK(on_sessions == 3 * 256 * KiB);
  }
}
