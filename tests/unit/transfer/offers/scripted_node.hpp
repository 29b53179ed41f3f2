// The exchange of node 1 with one swarm. The test plays its peers and its driver. Node n speaks on
// session n.
#pragma once

#include "transfer/exchange.hpp"
#include "transfer/offers/offer_sender.hpp"
#include "transfer/session/session_message.hpp"
#include "transfer/verify/proof.hpp"
#include "unit/identity_of.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::transfer::testing {

using namespace std::chrono_literals;

struct ScriptSetup {
  std::uint64_t size = 8 * limits::MiB;
  bool fetches = false;  ///< it may use the origin
  bool relays = true;
  bool has_relay_members = false;
  std::uint64_t members = 1;    ///< with one, the node is its own registrar
  std::uint64_t range_end = 0;  ///< not 0: its reader wants only the bytes before this
};

struct ScriptedView final : ClusterView {
  explicit ScriptedView(const ScriptSetup& setup) : has_old_members(setup.has_relay_members) {
    for (std::uint64_t n = 1; n <= setup.members; ++n)
      members.push_back(waggle::testing::identity_of(n).node_id());
    std::ranges::sort(members);
  }
  std::span<const NodeId> registrar_candidates() const override { return members; }
  bool is_live(const NodeId&) const override { return true; }
  std::size_t holders(const Digest&, std::span<NodeId>) override { return 0; }
  std::optional<std::uint64_t> announced_size(const Digest&) const override { return {}; }
  bool index_ready() const override { return true; }
  bool has_relay_members() const override { return has_old_members; }

  std::vector<NodeId> members;
  bool has_old_members;
};

struct ScriptedNode {
  explicit ScriptedNode(const ScriptSetup& setup = {})
      : layout(setup.size),
        config{.upstream_allowed = setup.fetches, .relays = setup.relays},
        view(setup),
        exchange(config, self, view, now),
        swarm(exchange.open(now, key, setup.size).value()) {
    exchange.set_read_ahead(swarm, ReadAhead::none);
    exchange.add_reader(now, swarm, ReaderId{1}, 0, setup.range_end > 0, setup.range_end);
    pump();
  }

  [[nodiscard]] static NodeId id(std::uint64_t n) {
    return waggle::testing::identity_of(n).node_id();
  }
  [[nodiscard]] CellRun cells(std::uint32_t chunk) const {
    return cells_of(layout, ChunkIndex{chunk});
  }
  [[nodiscard]] CellRun all_cells() const { return cells_of(layout, 0, layout.chunk_count()); }
  /// Made-up hashes of a chunk's blocks.
  [[nodiscard]] std::vector<ChunkHash> blocks(std::uint8_t variant = 0) const {
    return {layout.chunk_bytes() / block_bytes, ChunkHash{std::byte{variant}}};
  }
  [[nodiscard]] Crec signed_by(std::uint64_t n, std::uint32_t chunk, bool is_head = false) const {
    return Crec::make(
        waggle::testing::identity_of(n),
        {config.cluster_name, key.origin, key.digest, layout.size(), ChunkIndex{chunk}, is_head},
        chunk_hash(blocks()));
  }
  [[nodiscard]] CrecMessage crec(std::uint32_t chunk, const Crec& signed_hash) const {
    return {tag,
            ChunkIndex{chunk},
            layout.size(),
            signed_hash.hash,
            signed_hash.signer,
            signed_hash.signature};
  }

  /// Node n opens the swarm, and has the first `chunks` chunks.
  void add_peer(std::uint64_t n, std::uint32_t chunks = 0, bool has_offers = true) {
    exchange.session_opened(now, SessionId{n}, id(n), false, has_offers);
    Bitfield have(layout.chunk_count());
    for (std::uint32_t chunk = 0; chunk < chunks; ++chunk) have.set(chunk);
    tell(n, OpenMessage{tag, key.digest, key.origin, layout.size(), {false, have}});
  }
  void tell(std::uint64_t n, const SessionMessage& message) { tell_bytes(n, encode(message)); }
  void tell_bytes(std::uint64_t n, ByteView message) {
    exchange.handle_control(now, SessionId{n}, message);
    pump();
  }
  /// Node n needs these cells, in pieces of any size.
  void need(std::uint64_t n, CellRun run, bool is_listening = false) {
    tell(n, NeedMessage{.tag = tag,
                        .need = is_listening ? CellSet() : CellSet(run),
                        .wanted = CellSet(run),
                        .piece_cells = piece_cells_max,
                        .is_listening = is_listening});
  }

  /// Node n offers these cells. Returns the piece that is taken.
  CellRun offer(std::uint64_t n, CellRun run, bool is_verified = false) {
    const CellSet set(run);
    tell(n,
         OfferMessage{
             tag, ++serial, set, {{{run.first, run.first + 1}, 1}}, is_verified ? set : CellSet()});
    const TakeMessage answer = sent<TakeMessage>(n).back();
    REQUIRE(answer.serial == serial);
    return answer.piece;
  }
  [[nodiscard]] BlockFrame frame(CellRun piece) const {
    const SendBlock block = frame_of({}, tag, key.digest, layout, piece);
    return {tag, block.chunk, block.offset, block.length, true};
  }
  /// Returns true if the frame is accepted.
  bool receive(SessionId session, const BlockFrame& payload) {
    const bool is_accepted = exchange.block_received(now, session, payload).has_value();
    pump();
    return is_accepted;
  }
  /// Node n offers and sends these cells, for as long as they are taken. Returns their number.
  std::uint32_t supply(std::uint64_t n, CellRun run, bool is_verified = false) {
    for (std::uint32_t count = 0;;) {
      const CellRun piece = offer(n, run, is_verified);
      if (piece.empty()) return count;
      REQUIRE(receive(SessionId{n}, frame(piece)));
      count += piece.size();
    }
  }
  /// Answers the last VerifyChunk.
  void verify(ChunkVerdict verdict) {
    REQUIRE(!emitted<VerifyChunk>().empty());
    const VerifyChunk command = emitted<VerifyChunk>().back();
    exchange.chunk_verified(now, swarm, command.chunk, command.source, verdict,
                            blocks(verdict == ChunkVerdict::ok ? 0 : 1));
    pump();
  }

  /// Node n needs these cells, and takes each piece that it is offered within 100 ms.
  CellSet take_all(std::uint64_t n, CellRun run) {
    std::size_t answered = sent<OfferMessage>(n).size();
    need(n, run);
    CellSet taken;
    for (const TimePoint end = now + 100ms; now < end; run_for(1ms)) {
      for (const auto offers = sent<OfferMessage>(n); answered < offers.size(); ++answered) {
        const CellRun piece = offers[answered].rarest.front().cells;
        taken.add(piece);
        tell(n, TakeMessage{tag, offers[answered].serial, piece, false, CellSet(run) - taken, 0});
        exchange.piece_sent(now, SessionId{n}, piece.size() * cell_bytes);
        pump();
      }
    }
    return taken;
  }

  /// Waits for the first request to the origin, and answers with its head.
  void begin_fetch() {
    for (int i = 0; i < 1000 && emitted<StartFetch>().empty(); ++i) run_for(1ms);
    REQUIRE(!emitted<StartFetch>().empty());
    REQUIRE(emitted<StartFetch>().front().offset == 0);
    fetch = emitted<StartFetch>().front().fetch;
    exchange.fetch_head(now, fetch, {.status = 206, .total_size = layout.size()});
    pump();
  }
  /// All bytes of the chunk have come from the origin, but it is not stored yet.
  void fetch_bytes(std::uint32_t chunk) {
    const auto bytes = static_cast<std::uint32_t>(layout.chunk_bytes());
    exchange.fetch_progress(now, fetch, std::uint64_t{chunk + 1} * bytes);
    exchange.fetch_bytes(now, fetch, ChunkIndex{chunk}, bytes);
    pump();
  }
  void fetch_chunk(std::uint32_t chunk) {
    fetch_bytes(chunk);
    exchange.fetch_chunk(now, fetch, ChunkIndex{chunk}, blocks(), ChunkVerdict::ok);
    pump();
  }

  void run_for(Duration time) {
    const TimePoint end = now + time;
    for (auto due = exchange.poll_timeout(); due && *due <= end; due = exchange.poll_timeout()) {
      now = std::max(*due, now + 1us);
      exchange.handle_timeout(now);
      pump();
    }
    now = std::max(now, end);
  }
  /// Collects the outputs, and opens the blob's file.
  void pump() {
    while (auto output = exchange.poll_output()) {
      if (const auto* control = std::get_if<SendControl>(&*output))
        messages.emplace_back(control->session, decode_session_message(control->message).value());
      if (std::holds_alternative<CreateBlob>(*output))
        exchange.blob_opened(now, swarm, std::vector<StoredChunk>());
      outputs.push_back(std::move(*output));
    }
    exchange.check_invariants();
  }
  void clear_outputs() {
    outputs.clear();
    messages.clear();
  }
  template <typename Output>
  [[nodiscard]] std::vector<Output> emitted() const {
    std::vector<Output> found;
    for (const ExchangeOutput& output : outputs) {
      if (const auto* one = std::get_if<Output>(&output)) found.push_back(*one);
    }
    return found;
  }
  template <typename Message>
  [[nodiscard]] std::vector<Message> sent(std::uint64_t session) const {
    std::vector<Message> found;
    for (const auto& [to, message] : messages) {
      const auto* one = std::get_if<Message>(&message);
      if (one != nullptr && to == SessionId{session}) found.push_back(*one);
    }
    return found;
  }
  /// The cells of all frames to this session.
  [[nodiscard]] CellSet cells_sent(SessionId session) const {
    CellSet all;
    for (const SendBlock& block : emitted<SendBlock>()) {
      const Cell first = cells(to_value(block.chunk)).first + block.offset / cell_bytes;
      if (block.session == session) all.add({first, first + block.length / cell_bytes});
    }
    return all;
  }

  TimePoint now = TimePoint() + 1h;
  const Identity self = waggle::testing::identity_of(1);
  const SwarmKey key{sha256_of(as_bytes("content")), "https://origin:443"};
  const SwarmTag tag = key.tag();
  const BlobLayout layout;
  const ExchangeConfig config;
  ScriptedView view;
  Exchange exchange;
  const SwarmId swarm;
  FetchId fetch{};
  std::uint32_t serial = 0;  ///< of the last offer to this node
  std::vector<ExchangeOutput> outputs;
  std::vector<std::pair<SessionId, SessionMessage>> messages;
};

}  // namespace waggle::transfer::testing
