// Whose relayed bytes wait, for how long, and what follows from that.
#include "unit/transfer/fixed_view.hpp"

#include "base/limits.hpp"
#include "transfer/session/session_table.hpp"

#include <doctest/doctest.h>

#include <array>
#include <optional>
#include <utility>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;
using limits::KiB;
using limits::MiB;

namespace {

constexpr SessionId to_bob{2}, to_carol{3};

}  // namespace

TEST_SUITE("transfer/session_table") {
  TEST_CASE(
      "a session stands still when others have long had their turn, however slow the uplink") {
    SessionTable table;
    TimePoint now{};
    table.add(now, to_bob, identity_of(3).node_id());
    table.add(now, to_carol, identity_of(4).node_id());
    Session &bob = *table.find(to_bob), &carol = *table.find(to_carol);
    table.relay_queued(now, bob, 64 * KiB);
    table.relay_queued(now, carol, 8 * MiB);
    now += 2s;
    table.relay_sent(now, carol, 5 * MiB);
    CHECK(table.rest_stalled(now).empty());
    table.relay_sent(now, carol, 1 * MiB);
    CHECK(table.rest_stalled(now) == std::vector{to_bob});
    CHECK_FALSE(bob.takes_stripes(now));
    CHECK(bob.takes_stripes(now + 5s));
  }

  TEST_CASE("bytes from upstream have their turn among relayed ones, however many wait and come") {
    SessionTable table;
    const TimePoint now{};
    table.add(now, to_bob, identity_of(3).node_id());
    table.add(now, to_carol, identity_of(4).node_id());
    Session &bob = *table.find(to_bob), &carol = *table.find(to_carol);
    table.relay_queued(now, bob, 1 * MiB);
    CHECK_FALSE(table.relay_turn(now, std::nullopt));
    table.relay_queued(now, carol, 2 * MiB);
    auto turn = table.relay_turn(now, std::nullopt);
    // As much comes as leaves. 256 KiB for each of two sessions, then upstream is read.
    for (int i = 0; i < 4; ++i) {
      CHECK(turn);
      table.relay_sent(now, bob, 128 * KiB);
      table.relay_queued(now, bob, 128 * KiB);
      turn = table.relay_turn(now, turn);
    }
    CHECK_FALSE(turn);
    CHECK(table.relay_turn(now, turn));
  }

  TEST_CASE("what waits for a slow node does not hold up what comes from upstream") {
    SessionTable table;
    const TimePoint now{};
    table.add(now, to_bob, identity_of(3).node_id());
    Session& bob = *table.find(to_bob);
    table.relay_queued(now, bob, 4 * MiB);
    CHECK_FALSE(table.relay_turn(now, std::nullopt));  // nor does one session alone
    table.add(now, to_carol, identity_of(4).node_id());
    table.relay_queued(now, *table.find(to_carol), MiB);
    CHECK(table.relay_turn(now, std::nullopt));
    bob.slow_until = now + 1s;
    CHECK_FALSE(table.relay_turn(now, std::nullopt));
    CHECK(table.relay_turn(now + 1s, std::nullopt));
  }

  TEST_CASE("fetches that wait together get their turns one after the other") {
    SessionTable table;
    const TimePoint now{};
    for (const SessionId id : {to_bob, to_carol}) {
      table.add(now, id, identity_of(to_value(id)).node_id());
      table.relay_queued(now, *table.find(id), 2 * MiB);
    }
    const auto first = table.relay_turn(now, std::nullopt);
    const auto second = table.relay_turn(now, std::nullopt);
    REQUIRE(first);
    table.relay_sent(now, *table.find(to_bob), 512 * KiB);
    CHECK_FALSE(table.relay_turn(now, first));
    CHECK(table.relay_turn(now, second));
  }

  TEST_CASE("a session holds 50 ms of the uplink, between 1 and 16 MiB") {
    for (const auto& [per_second, most] : {std::pair(3, 1), {120, 6}, {1200, 16}}) {
      SessionTable table;
      const TimePoint now{1s};
      table.add(now, to_bob, identity_of(3).node_id());
      Session& bob = *table.find(to_bob);
      table.relay_sent(now - 1s, bob, 0);
      table.relay_sent(now, bob, static_cast<std::uint32_t>(per_second * MiB));
      table.relay_queued(now, bob, static_cast<std::uint32_t>(most * MiB - KiB));
      CHECK(bob.takes_stripes(now));
      table.relay_queued(now, bob, KiB);
      CHECK_FALSE(bob.takes_stripes(now));
    }
  }

  TEST_CASE(
      "on a slow uplink fewer relayed bytes are let wait: those after them are late by them") {
    for (const std::uint64_t sent : {1 * MiB, 16 * MiB}) {  // in a second
      SessionTable table;
      TimePoint now{1000s};
      table.add(now, to_bob, identity_of(3).node_id());
      Session& bob = *table.find(to_bob);
      for (int second = 0; second < 3; ++second, now += 1s) {
        table.relay_queued(now, bob, static_cast<std::uint32_t>(sent));
        table.relay_sent(now, bob, static_cast<std::uint32_t>(sent));
      }
      table.relay_queued(now, bob, 768 * limits::KiB);
      CHECK_FALSE(table.relay_turn(now, std::nullopt).has_value());  // that peer may be slow
      table.add(now, SessionId{9}, identity_of(9).node_id());
      table.relay_queued(now, *table.find(SessionId{9}), 256 * limits::KiB);
      CHECK(table.relay_turn(now, std::nullopt).has_value() == (sent == 1 * MiB));
    }
  }

  TEST_CASE("on a slow uplink a session stands still only after others could have had 6 MiB") {
    SessionTable table;
    TimePoint now{1000s};
    table.add(now, to_bob, identity_of(3).node_id());
    table.add(now, to_carol, identity_of(4).node_id());
    Session &bob = *table.find(to_bob), &carol = *table.find(to_carol);
    for (int second = 0; second < 3; ++second, now += 1s) {
      table.relay_queued(now, carol, 512 * KiB);
      table.relay_sent(now, carol, 512 * KiB);
    }
    table.relay_queued(now, bob, 64 * KiB);
    CHECK(table.rest_stalled(now + 11900ms).empty());
    CHECK(table.rest_stalled(now + 12s) == std::vector{to_bob});
  }

  TEST_CASE(
      "a session that waits most of two seconds for its turn at a full downlink stands not still") {
    SessionTable table;
    const TimePoint now{1000s};
    table.add(now, to_bob, identity_of(3).node_id());
    table.add(now, to_carol, identity_of(4).node_id());
    Session &bob = *table.find(to_bob), &carol = *table.find(to_carol);
    table.relay_queued(now, bob, 64 * KiB);
    table.relay_queued(now, carol, 8 * MiB);
    table.relay_sent(now + 100ms, carol, 8 * MiB);
    CHECK(table.rest_stalled(now + 1900ms).empty());
    CHECK(table.rest_stalled(now + 2s) == std::vector{to_bob});
  }

  TEST_CASE("while most peers wait long for their next block, who has none to come is put off") {
    SessionTable table;
    TimePoint now{1000s};
    std::vector<Session*> peers;
    for (std::uint8_t i = 0; i < 9; ++i) {
      table.add(now, SessionId{i}, identity_of(i + 3U).node_id());
      peers.push_back(table.find(SessionId{i}));
    }
    Session& late = *peers.back();
    const auto is_put_off = [&](Duration after) {
      const bool is_taken = table.take_request(now + after, late);
      if (is_taken) table.block_sent(now + after, late);
      return !is_taken;
    };
    for (std::size_t i = 0; i < 3; ++i) CHECK(table.take_request(now, *peers[i]));
    CHECK_FALSE(is_put_off(1s));  // three may have stopped reading
    for (std::size_t i = 3; i < 8; ++i) CHECK(table.take_request(now, *peers[i]));
    CHECK_FALSE(is_put_off(499ms));
    CHECK(is_put_off(500ms));
    CHECK(busy_retry_ms(late) == 1000);
    CHECK_FALSE(is_put_off(5s));                        // all eight are gone
    CHECK(table.take_request(now + 500ms, *peers[0]));  // it goes on
    for (std::size_t i = 0; i < 5; ++i) table.block_sent(now + 500ms, *peers[i]);
    CHECK_FALSE(is_put_off(500ms));
  }

  TEST_CASE("who pulls a chunk has something to come until it says that it has it") {
    SessionTable table;
    const TimePoint now{1000s};
    const SwarmTag tag{};
    std::vector<Session*> peers;
    for (std::uint8_t i = 0; i < 7; ++i) {
      table.add(now, SessionId{i}, identity_of(i + 3U).node_id());
      peers.push_back(table.find(SessionId{i}));
    }
    // The sockets take all of it at once.
    const auto ask = [&](Session& peer, std::uint64_t length) {
      CHECK(table.take_request(now, peer));
      SessionTable::pulls(peer, tag, ChunkIndex{5}, length, 256 * KiB);
      table.block_sent(now, peer);
    };
    Session& late = *peers.back();
    const auto is_put_off = [&] {
      const bool is_taken = table.take_request(now + 500ms, late);
      if (is_taken) table.block_sent(now + 500ms, late);
      return !is_taken;
    };
    for (std::size_t i = 0; i < 6; ++i) ask(*peers[i], 64 * KiB);
    for (std::size_t i = 0; i < 6; ++i) ask(*peers[i], 128 * KiB);
    CHECK_FALSE(is_put_off());  // a part each, of which nobody says anything
    for (std::size_t i = 0; i < 6; ++i) ask(*peers[i], 64 * KiB);
    CHECK(is_put_off());
    SessionTable::pull_over(*peers[0], tag, std::array{ChunkIndex{4}, ChunkIndex{6}});
    CHECK(is_put_off());
    SessionTable::pull_over(*peers[0], tag, std::array{ChunkIndex{4}, ChunkIndex{5}});
    CHECK_FALSE(is_put_off());
  }

  TEST_CASE("the backlog is a time, at the rate of late, and not what a dead peer does not take") {
    SessionTable table;
    TimePoint now{1000s};
    table.add(now, to_bob, identity_of(3).node_id());
    table.add(now, to_carol, identity_of(4).node_id());
    Session &bob = *table.find(to_bob), &carol = *table.find(to_carol);
    table.relay_queued(now, carol, 1 * MiB);
    CHECK_FALSE(table.has_relay_backlog(now, 1ms));  // how fast it goes is not known
    for (int second = 0; second < 3; ++second, now += 1s) {
      table.relay_queued(now, bob, 8 * MiB);
      table.relay_sent(now, bob, 8 * MiB);
    }
    CHECK(table.has_relay_backlog(now, 125ms));
    CHECK_FALSE(table.has_relay_backlog(now, 126ms));
    CHECK(table.rest_stalled(now) == std::vector{to_carol});
    CHECK_FALSE(table.has_relay_backlog(now, 1ms));
  }
}
