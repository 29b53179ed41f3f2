// Whose requests are served, and who is told to come back later.
#include "unit/transfer/fixed_view.hpp"

#include "base/limits.hpp"
#include "transfer/session/session_table.hpp"

#include <doctest/doctest.h>

#include <array>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;
using limits::KiB;

TEST_SUITE("transfer/session_table") {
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
}
