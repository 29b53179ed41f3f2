// Fresh chunks handed on down chains, and what becomes of them when a hop does not play along.
#include "unit/transfer/exchange_net.hpp"
#include "unit/transfer/relay/relay_hop.hpp"

#include "base/limits.hpp"
#include "base/prng.hpp"
#include "transfer/chunk.hpp"
#include "transfer/claims/claim_wire.hpp"
#include "transfer/session/session_message.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;
using limits::KiB;
using limits::MiB;

namespace {

std::uint64_t sum(Net& net, std::uint64_t ExchangeStats::*field) {
  std::uint64_t total = 0;
  for (std::size_t n = 0; n < net.size(); ++n) total += net.exchange(n).stats().*field;
  return total;
}

}  // namespace

TEST_SUITE("transfer/relay") {
  TEST_CASE(
      "a list of hops reaches each once, in few steps, and who passes it on does so three times") {
    for (const std::size_t count : {1U, 2U, 3U, 4U, 6U, 7U, 30U, 31U, 126U, 999U, 1023U}) {
      CAPTURE(count);
      std::vector<ShortName> hops;
      for (std::size_t i = 1; i <= count; ++i) hops.push_back(static_cast<ShortName>(i));
      std::map<ShortName, std::size_t> sent, depth;
      const ShortName root = 0;
      for (const auto& [from, to] : copies_of(root, hops)) {
        ++sent[from];
        CHECK(depth.emplace(to, depth[from] + 1).second);
        CHECK(depth[to] <= (count <= 39 ? 3 : 6));  // 3 + 9 + 27, and so on to 1,092
      }
      CHECK(depth.size() == count + 1);
      const auto some = [](const auto& entry) { return entry.second % 3 != 0; };
      CHECK(std::count_if(sent.begin(), sent.end(), some) <= 1);
      CHECK(sent.size() == 1 + inner_hops(count));
      for (std::size_t i = 1; i <= inner_hops(count); ++i) CHECK(sent.contains(hops[i - 1]));
    }
    CHECK(split_hops({}).size() == 1);
  }

  TEST_CASE("whoever sends stripes, all others pass on as much at any time") {
    const SwarmTag tag{};
    for (const std::size_t count : {8U, 11U, 16U, 17U, 32U, 100U}) {
      CAPTURE(count);
      std::vector<NodeId> nodes;
      for (std::uint32_t i = 1; i <= count; ++i) nodes.push_back(identity_of(i).node_id());
      std::sort(nodes.begin(), nodes.end());
      for (const std::size_t sender : {std::size_t{0}, count / 2, count - 1}) {
        std::vector<NodeId> others = nodes;
        others.erase(others.begin() + static_cast<std::ptrdiff_t>(sender));
        RelayRow row(tag, nodes[sender]);
        row.set_others(others);
        std::map<ShortName, std::size_t> sent;
        for (std::uint64_t stripe = 0; stripe < 4 * count; ++stripe) {
          const auto hops = row.hops(stripe);
          REQUIRE(std::set<ShortName>(hops.begin(), hops.end()).size() == count - 1);
          for (const auto& [from, to] : copies_of(short_name(nodes[sender]), hops, 1)) ++sent[from];
          // Three copies in each three stripes: as fast as they come.
          const auto busiest =
              std::max_element(sent.begin(), sent.end(),
                               [](const auto& x, const auto& y) { return x.second < y.second; });
          if (busiest->second > stripe + 8) FAIL("too much for ", busiest->first, " at ", stripe);
        }
        for (const NodeId& other : others)
          CHECK(sent[short_name(other)] >= 4 * (count - 2) * 9 / 10);
      }
    }
  }

  TEST_CASE("in a large swarm a node has sessions with some dozens") {
    const SwarmTag tag{};
    std::vector<NodeId> others;
    for (std::uint32_t i = 2; i <= 400; ++i) others.push_back(identity_of(i).node_id());
    std::sort(others.begin(), others.end());
    RelayRow row(tag, identity_of(1).node_id());
    row.set_others(others);
    std::map<ShortName, std::set<ShortName>> met;
    for (std::uint64_t stripe = 0; stripe < 64; ++stripe) {
      for (const auto& [from, to] : copies_of(0, row.hops(stripe), 1)) {
        met[from].insert(to);
        met[to].insert(from);
      }
    }
    for (const NodeId& other : others) CHECK(met[short_name(other)].size() <= 40);
    CHECK(row.neighbours().size() == 6);
  }

  TEST_CASE("a stripe that finds no session dials a few, not all that are to get it") {
    Hop hop;
    auto& members = hop.view.members;
    for (std::uint32_t i = 10; i < 210; ++i) members.push_back(identity_of(i).node_id());
    std::sort(members.begin(), members.end());
    std::vector<ShortName> strangers;
    for (const NodeId& member : members) strangers.push_back(short_name(member));
    (void)hop.left();
    hop.tell(from_ann,
             RelayMessage{hop.key.tag(), ChunkIndex{0}, 0, hop.layout.size(), 7, strangers});
    (void)hop.frame(0);
    std::size_t dialled = 0;
    while (auto output = hop.exchange->poll_output())
      dialled += std::holds_alternative<EnsureSession>(*output) ? 1 : 0;
    CHECK(dialled >= 3);
    CHECK(dialled <= 2 * 3 + 8);  // for each way it goes on, and peers to ask for chunks
  }

  TEST_CASE("a short name stands for one of the members, or for nobody") {
    std::vector<NodeId> nodes(3);
    nodes[0].bytes[0] = std::byte{1};
    nodes[1].bytes[0] = nodes[2].bytes[0] = std::byte{2};
    nodes[2].bytes[15] = std::byte{9};
    CHECK(node_named(nodes, short_name(nodes[0])) == nodes[0]);
    CHECK_FALSE(node_named(nodes, short_name(nodes[1])).has_value());  // two have it
    CHECK_FALSE(node_named(nodes, 77).has_value());
    CHECK_FALSE(node_named({}, 77).has_value());
    nodes.pop_back();
    CHECK(node_named(nodes, short_name(nodes[1])) == nodes[1]);
  }

  TEST_CASE("a cold blob: nearly all that the others get of a chunk comes down chains, once") {
    for (const std::size_t nodes : {2U, 8U, 16U}) {
      CAPTURE(nodes);
      Net net({.nodes = nodes});
      const Blob blob = net.make_blob(48 * MiB);
      for (std::size_t n = 0; n < nodes; ++n) net.pull(n, blob);
      REQUIRE(net.run_until([&] { return net.all_complete(blob); }, 60s));
      const std::uint64_t received = (nodes - 1) * blob.size;
      MESSAGE(nodes, " nodes: relayed ", sum(net, &ExchangeStats::relayed_bytes) * 100 / received,
              " %, repaired blocks ", sum(net, &ExchangeStats::relay_repairs), ", duplicates ",
              sum(net, &ExchangeStats::duplicate_blocks), ", uploads ",
              sum(net, &ExchangeStats::upload_bytes) * 100 / received, " %");
      CHECK(net.origin().bytes_out == blob.size);
      CHECK(sum(net, &ExchangeStats::relayed_bytes) >= received * 9 / 10);
      CHECK(sum(net, &ExchangeStats::upload_bytes) <= received * 105 / 100);
      for (std::size_t n = 0; n < nodes; ++n) net.exchange(n).check_invariants();
    }
  }

  TEST_CASE("the first chunks of a rush reach all by relay, whoever became known late") {
    struct Row {
      Duration apart, open_time;
      std::uint64_t pulled_max;  // who comes when the file is open is told what is there, and asks
    };
    for (const Row& row : {Row{3ms, 300us, 2 * MiB}, Row{3ms, 30ms, 0}, Row{1ms, 30ms, 0}}) {
      const auto& [apart, open_time, pulled_max] = row;
      INFO(to_seconds(row.apart), " s apart, opened in ", to_seconds(row.open_time), " s");
      Net net({.nodes = 8, .upstream_rate = 50e6, .open_time = open_time});
      const Blob blob = net.make_blob(32 * MiB);
      for (std::size_t n = 0; n < net.size(); ++n) {
        net.pull(n, blob);
        net.run_for(apart);
      }
      // A chunk that no stripe of came would be asked for a second after it was heard of.
      REQUIRE(net.run_until(
          [&] {
            for (std::size_t n = 0; n < net.size(); ++n) {
              const auto& ready = net.ready(n);
              const bool has_first = std::any_of(ready.begin(), ready.end(), [](const auto& entry) {
                return entry.first == ChunkIndex{0};
              });
              if (!has_first) return false;
            }
            return true;
          },
          500ms));
      REQUIRE(net.run_until([&] { return net.all_complete(blob); }, 60s));
      CHECK(sum(net, &ExchangeStats::relay_failures) == 0);
      const std::uint64_t relayed = sum(net, &ExchangeStats::relayed_bytes);
      CHECK((net.size() - 1) * blob.size - relayed <= pulled_max);
      for (std::size_t n = 0; n < net.size(); ++n) {
        CHECK(net.exchange(n).banned(net.now()).empty());
        net.exchange(n).check_invariants();
      }
    }
  }

  TEST_CASE("a hop that dies, stands still or passes on wrong bytes: all others are done in time") {
    enum class Fault { none, dies, freezes, corrupts };
    std::optional<Duration> undisturbed;
    for (const Fault fault : {Fault::none, Fault::dies, Fault::freezes, Fault::corrupts}) {
      CAPTURE(static_cast<int>(fault));
      constexpr std::size_t hop = 3;
      Net net({.nodes = 8});
      const Blob blob = net.make_blob(96 * MiB);
      for (std::size_t n = 0; n < net.size(); ++n) net.pull(n, blob);
      if (fault == Fault::corrupts) net.make_liar(hop, 9);
      net.run_for(400ms);
      if (fault == Fault::dies) net.kill(hop);
      if (fault == Fault::freezes) net.freeze(hop);
      REQUIRE(net.run_until(
          [&] {
            for (std::size_t n = 0; n < net.size(); ++n) {
              if (n != hop && !net.is_complete(n, blob)) return false;
            }
            return true;
          },
          60s));
      const Duration took = net.now() - TimePoint{};
      if (fault == Fault::none) undisturbed = took;
      MESSAGE("took ", to_seconds(took), " s, repaired ", sum(net, &ExchangeStats::relay_repairs),
              " blocks, wrong chunks ", sum(net, &ExchangeStats::relay_failures), ", uploads ",
              sum(net, &ExchangeStats::upload_bytes) * 100 / (7 * blob.size), " %, origin ",
              net.origin().bytes_out * 100 / blob.size, " %");
      CHECK(took <= *undisturbed + 5s);
      // Whoever vouched for wrong bytes is found out by those it gave them to, and nobody else is.
      std::size_t convicted_by = 0;
      for (std::size_t n = 0; n < net.size(); ++n) {
        const auto banned = net.exchange(n).banned(net.now());
        const bool is_liar = fault == Fault::corrupts && n != hop;
        CHECK(banned.size() <= (is_liar ? 1U : 0U));
        if (!banned.empty()) CHECK(banned.front() == net.identity(hop).node_id());
        convicted_by += banned.size();
      }
      if (fault == Fault::corrupts) CHECK(convicted_by >= 5);
      CHECK(net.origin().bytes_out <= blob.size + 2 * limits::extent_bytes);
    }
  }

  TEST_CASE(
      "a frame is passed on as it comes, and nothing of it is given out before it is proven") {
    Hop hop;
    hop.announce();
    (void)hop.left();
    CHECK(hop.frame(0) == BlockBuffer{hop.swarm, piece_source});
    CHECK(hop.left() == Left{"2 R", "2 B0"});
    CHECK(hop.frame(16 * KiB).has_value());
    CHECK(hop.left() == Left{"2 B16"});
    CHECK_FALSE(hop.frame(16 * KiB).has_value());  // came already
    CHECK_FALSE(hop.frame(48 * KiB).has_value());  // after a gap
    CHECK(hop.left().empty());
    hop.exchange->check_invariants();
  }

  TEST_CASE("readers have the first frame, signed by its fetcher, before its chunk is whole") {
    for (const bool is_head_first : {true, false}) {
      CAPTURE(is_head_first);
      Hop hop;
      hop.announce();
      if (is_head_first) hop.tell_head(hop.head_hash);
      (void)hop.left();
      (void)hop.frame(0);
      if (!is_head_first) hop.tell_head(hop.head_hash);
      CHECK(hop.left() ==
            (is_head_first ? Left{"2 R", "2 B0", "H"} : Left{"2 R", "2 B0", "2 H", "H"}));
      hop.tell_head(hop.head_hash);
      CHECK(hop.left().empty());  // once
      CHECK(hop.exchange->banned(hop.now).empty());
    }
  }

  TEST_CASE("a head that its signer did not sign is neither given out nor passed on") {
    Hop hop;
    hop.announce();
    (void)hop.frame(0);
    (void)hop.left();
    hop.tell_head({});
    CHECK(hop.left().empty());
  }

  TEST_CASE("the stripe of a hop that goes begins again at the next") {
    Hop hop;
    hop.announce();
    CHECK(hop.frame(0).has_value());
    CHECK(hop.frame(16 * KiB).has_value());
    (void)hop.left();
    hop.close(to_bob);
    CHECK(hop.left() == Left{"3 R", "3 B0", "3 B16"});
    CHECK(hop.frame(32 * KiB).has_value());
    CHECK(hop.left() == Left{"3 B32"});
    hop.exchange->check_invariants();
  }

  TEST_CASE("who has the chunk gets nothing of it again when its session ends") {
    Hop hop;
    hop.announce();
    (void)hop.frame(0);
    (void)hop.left();
    hop.tell(to_bob, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    hop.exchange->session_opened(hop.now, SessionId{9}, hop.bob.node_id());
    hop.close(to_bob);
    CHECK(hop.left() == Left{"3 R", "3 B0"});
    hop.tell(to_carol, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    hop.close(to_carol);
    CHECK(hop.left().empty());
    hop.exchange->check_invariants();
  }

  TEST_CASE("who begins a stripe anew has others come after this node, too") {
    Hop hop;
    const auto tell = [&](SessionId from, std::vector<ShortName> next) {
      hop.tell(from, RelayMessage{hop.key.tag(), ChunkIndex{0}, 0, hop.layout.size(), 7,
                                  std::move(next)});
    };
    tell(from_ann, {short_name(hop.bob.node_id())});
    (void)hop.frame(0);
    CHECK(hop.left() == Left{"2 R", "2 B0"});
    hop.close(from_ann);  // Carol came after another one, who is gone, too
    hop.open(SessionId{4}, hop.dave);
    (void)hop.left();
    tell(SessionId{4}, {short_name(hop.bob.node_id()), short_name(hop.carol.node_id())});
    CHECK(hop.left() == Left{"3 R", "3 B0"});
  }

  TEST_CASE("a hop that keeps another session gets the stripe again there") {
    Hop hop;
    hop.announce();
    (void)hop.frame(0);
    (void)hop.left();
    hop.exchange->session_opened(hop.now, SessionId{9}, hop.bob.node_id());
    hop.close(to_bob);
    CHECK(hop.left() == Left{"9 R", "9 B0"});
  }

  TEST_CASE("a hop whose session ends has its stripe and the head again when another opens") {
    Hop hop;
    hop.tell(from_ann, RelayMessage{hop.key.tag(),
                                    ChunkIndex{0},
                                    0,
                                    hop.layout.size(),
                                    7,
                                    {short_name(hop.bob.node_id())}});
    (void)hop.frame(0);
    hop.tell_head(hop.head_hash);
    CHECK(hop.left() == Left{"2 R", "2 B0", "2 H", "H"});
    hop.close(to_bob);
    CHECK(hop.left().empty());
    hop.exchange->session_opened(hop.now, SessionId{9}, hop.bob.node_id());
    CHECK(hop.left() == Left{"9 R", "9 B0", "9 H"});
  }

  TEST_CASE("a hop that is behind sends a stripe once, and another one does the rest") {
    Hop hop;
    const std::vector<ShortName> hops = hop.open_four_more();
    const auto ways = [&](std::uint32_t chunk) {
      hop.tell(from_ann,
               RelayMessage{hop.key.tag(), ChunkIndex{chunk}, 0, hop.layout.size(), 7, hops});
      for (std::uint32_t at = 0; at < limits::block_bytes; at += 16 * KiB) {
        (void)hop.exchange->block_received(hop.now, from_ann,
                                           {hop.key.tag(), ChunkIndex{chunk}, at, 16 * KiB, true});
      }
      const Left left = hop.left();
      return std::count_if(left.begin(), left.end(),
                           [](const std::string& what) { return what.ends_with("R"); });
    };
    hop.exchange->relay_sent(hop.now, to_bob, 0);
    hop.exchange->relay_sent(hop.now += 1s, to_bob, MiB);
    CHECK(ways(0) == 3);  // 192 KiB wait now, on an uplink of 1 MiB/s
    CHECK(ways(1) == 1);
    for (std::uint64_t session = 2; session <= 7; ++session)
      hop.exchange->relay_sent(hop.now, SessionId{session}, 128 * KiB);
    CHECK(ways(2) == 3);
    hop.exchange->check_invariants();
  }

  TEST_CASE("on a slow link the work of a turn does not put a hop behind") {
    Hop hop;
    const std::vector<ShortName> hops = hop.open_four_more();
    const auto ways = [&](std::uint32_t chunk) {
      hop.tell(from_ann,
               RelayMessage{hop.key.tag(), ChunkIndex{chunk}, 0, hop.layout.size(), 7, hops});
      (void)hop.exchange->block_received(hop.now, from_ann,
                                         {hop.key.tag(), ChunkIndex{chunk}, 0, 16 * KiB, true});
      const Left left = hop.left();
      return std::count_if(left.begin(), left.end(),
                           [](const std::string& what) { return what.ends_with("R"); });
    };
    for (int second = 0; second < 3; ++second) {
      hop.exchange->relay_sent(hop.now, to_bob, 1 * MiB);
      hop.now += 1s;
    }
    for (std::uint32_t chunk = 0; chunk < 4; ++chunk) CHECK(ways(chunk) == 3);  // 48 KiB each
    CHECK(ways(4) == 1);
  }

  TEST_CASE("who came after a node has the rest of a stripe from it, however its chunk came") {
    Hop hop;
    hop.tell(from_ann, RelayMessage{hop.key.tag(),
                                    ChunkIndex{0},
                                    0,
                                    hop.layout.size(),
                                    7,
                                    {short_name(hop.bob.node_id())}});
    (void)hop.frame(0);
    CHECK(hop.left() == Left{"2 R", "2 B0"});
    const FetchId fetch = hop.wait_for_own_fetch();
    // The others get the chunk as this node would have: it goes to nobody a second time.
    hop.exchange->fetch_bytes(hop.now, fetch, ChunkIndex{0}, 64 * KiB);
    CHECK(hop.left().empty());
    hop.exchange->fetch_chunk(hop.now, fetch, ChunkIndex{0}, {}, ChunkVerdict::ok);
    std::vector<std::uint32_t> stored;
    while (auto output = hop.exchange->poll_output()) {
      const auto* block = std::get_if<SendBlock>(&*output);
      if (block == nullptr) continue;
      CHECK(block->session == to_bob);
      CHECK_FALSE(block->source);
      stored.push_back(block->offset);
    }
    CHECK(stored == std::vector<std::uint32_t>{16 * KiB, 32 * KiB, 48 * KiB});
    // The first frame was passed on and never verified: no word for it.
    hop.sleep(2s);
    while (auto output = hop.exchange->poll_output()) {
      const auto* sent = std::get_if<SendControl>(&*output);
      const auto message = decode_session_message(sent ? sent->message : Bytes{});
      CHECK_FALSE((message && std::holds_alternative<RelayVouchMessage>(*message)));
    }
    hop.exchange->check_invariants();
  }

  TEST_CASE("who gets the blob slowly gets stripes and passes none on") {
    Hop hop;
    const std::vector<ShortName> hops = hop.open_four_more();
    // Who is told to pass a stripe on: Bob by the list, as long as he is as fast as the others.
    const auto inner = [&](std::uint32_t chunk) {
      (void)hop.left();
      hop.tell(from_ann,
               RelayMessage{hop.key.tag(), ChunkIndex{chunk}, 0, hop.layout.size(), 7, hops});
      (void)hop.exchange->block_received(hop.now, from_ann,
                                         {hop.key.tag(), ChunkIndex{chunk}, 0, 16 * KiB, true});
      const std::vector<SessionId> passing = hop.passing();
      for (std::uint64_t session = 2; session <= 7; ++session)
        hop.exchange->relay_sent(hop.now, SessionId{session}, 16 * KiB);
      return passing;
    };
    hop.view.members = {hop.bob.node_id(), hop.carol.node_id()};
    hop.exchange->members_changed(hop.now);
    for (const std::uint32_t round : {0, 1, 2}) {
      // A registrar's word holds for as long: others may not know what it knows.
      if (round == 2) hop.now += 2500ms;
      const std::uint32_t slow = round == 1 ? 1 : 0;
      const Bytes news = encode_claim({hop.key.tag(), NewsMessage{0, {}, {hops[0]}, {}, slow}});
      hop.exchange->handle_claim(hop.now, hop.carol.node_id(), news);
      CHECK((inner(round) == std::vector{to_bob}) == (slow == 0));
    }
  }

  TEST_CASE("a hop that stands still is skipped, and gets no stripe for a while") {
    Hop hop;
    hop.announce();
    CHECK(hop.frame(0).has_value());
    (void)hop.left();
    hop.sleep(3900ms);
    CHECK(hop.left().empty());
    hop.sleep(300ms);
    CHECK(hop.left() == Left{"3 R", "3 B0"});
    hop.exchange->relay_sent(hop.now, to_carol, 16 * KiB);
    hop.tell(from_ann,
             RelayMessage{hop.key.tag(),
                          ChunkIndex{1},
                          0,
                          hop.layout.size(),
                          8,
                          {short_name(hop.bob.node_id()), short_name(hop.carol.node_id())}});
    (void)hop.exchange->block_received(hop.now, from_ann,
                                       {hop.key.tag(), ChunkIndex{1}, 0, 16 * KiB, true});
    CHECK(hop.left() == Left{"3 R", "3 B0"});
    hop.exchange->check_invariants();
  }

  TEST_CASE("what a hop had not passed on when it went is asked for soon") {
    for (const bool is_lost : {false, true}) {
      CAPTURE(is_lost);
      Hop hop;
      const auto frame = [&](SessionId from, std::uint32_t number) {
        const auto offset =
            static_cast<std::uint32_t>(number * 16 * KiB % hop.layout.chunk_bytes());
        const ChunkIndex chunk = hop.layout.chunk_at(number * 16 * KiB);
        if (offset % limits::block_bytes == 0)
          hop.tell(from, RelayMessage{hop.key.tag(), chunk, offset, hop.layout.size(), 7, {}});
        (void)hop.exchange->block_received(hop.now, from,
                                           {hop.key.tag(), chunk, offset, 16 * KiB, true});
      };
      // Chunks come 900 ms after the first peer has them.
      hop.tell(to_bob, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
      for (std::uint32_t i = 0; i < 16; ++i) {
        frame(from_ann, i);
        hop.sleep(60ms);
      }
      hop.tell_crec();
      hop.exchange->chunk_verified(hop.now, hop.swarm, ChunkIndex{0}, piece_source,
                                   ChunkVerdict::ok, Hop::stripes(0));
      hop.tell(to_bob, HaveMessage{hop.key.tag(), {ChunkIndex{1}}});
      for (std::uint32_t i = 16; i < 20; ++i) frame(from_ann, i);
      (void)hop.asked(ChunkIndex{1});
      if (is_lost) hop.close(from_ann);
      const auto go_on = [&](std::uint32_t first) {  // others pass on later chunks
        for (std::uint32_t i = first; i < first + 15; ++i) {
          hop.sleep(100ms);
          frame(to_carol, i);
        }
      };
      go_on(32);
      const bool is_soon = hop.asked(ChunkIndex{1}) > 0;
      CHECK(is_soon == is_lost);
      go_on(48);
      CHECK((is_soon || hop.asked(ChunkIndex{1}) > 0));
    }
  }

  TEST_CASE("what a peer that stands still is asked for is asked again later and later") {
    Hop hop;
    hop.announce();
    CHECK(hop.frame(0).has_value());  // the rest of the chunk does not come
    hop.tell(to_bob, HaveMessage{hop.key.tag(), {ChunkIndex{0}}});
    std::vector<Duration> asked;
    std::size_t canceled = 0;
    for (int i = 0; i < 300; ++i) {
      hop.sleep(100ms);  // and Bob takes no frame: he is given no stripes from 4 s on
      while (auto output = hop.exchange->poll_output()) {
        const auto* sent = std::get_if<SendControl>(&*output);
        if (sent == nullptr || sent->session != to_bob) continue;
        const auto message = decode_session_message(sent->message);
        const auto* request = std::get_if<RequestMessage>(&*message);
        if (request != nullptr && request->offset == 0) asked.push_back(hop.now.time_since_epoch());
        if (std::holds_alternative<CancelMessage>(*message)) ++canceled;
      }
    }
    REQUIRE(asked.size() >= 4);
    for (std::size_t i = 1; i < asked.size(); ++i) {
      const Duration doubled = 1s * (1U << std::min<std::size_t>(i - 1, 4));
      CHECK(asked[i] - asked[i - 1] >= doubled);
    }
    CHECK(asked[1] - asked[0] < 2s);  // nobody else has it
    CHECK(canceled + 1 >= asked.size());
    hop.exchange->check_invariants();
  }

  TEST_CASE("a stripe's list has each zone in one piece, the sender's first") {
    const SwarmTag tag = SwarmKey{sha256_of(as_bytes("x")), "https://r:443"}.tag();
    std::vector<NodeId> others;
    std::map<ShortName, std::uint64_t> zones;
    std::map<NodeId, std::uint64_t> zone_of;
    for (std::uint32_t i = 1; i <= 120; ++i) {
      const NodeId node = identity_of(i).node_id();
      zones[short_name(node)] = zone_of[node] = i % 4;
      if (i > 1) others.push_back(node);
    }
    std::sort(others.begin(), others.end());
    const NodeId self = identity_of(1).node_id();
    RelayRow row(tag, self, [&](const NodeId& node) { return zone_of.at(node); });
    row.set_others(others);
    constexpr std::uint64_t stripes = 120;
    for (std::uint64_t stripe = 0; stripe < stripes; ++stripe) {
      std::vector<std::uint64_t> order;
      for (const ShortName hop : row.hops(stripe)) order.push_back(zones.at(hop));
      REQUIRE(order.size() == others.size());
      CHECK(order.front() == zone_of.at(self));
      CHECK(std::unique(order.begin(), order.end()) - order.begin() == 4);
    }

    // Hops of 0.4.0 split a list without regard to zones.
    row.set_others(others, true);
    std::size_t leaving = 0;
    for (std::uint64_t stripe = 0; stripe < stripes; ++stripe) {
      for (const auto& [from, to] : copies_of(short_name(self), row.hops(stripe), 1))
        leaving += zones.at(from) != zones.at(to) ? 1 : 0;
    }
    CHECK(leaving <= stripes * others.size() / 3);
  }
}
