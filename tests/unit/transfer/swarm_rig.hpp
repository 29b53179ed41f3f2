// The parts of one swarm on node 1, without the Swarm that runs them, for tests that call a part
// directly. Node n speaks on session n.
#pragma once

#include "transfer/swarm/swarm_layers.hpp"
#include "unit/transfer/fixed_view.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

namespace waggle::transfer::testing {

using namespace std::chrono_literals;

struct RigSetup {
  /// By default 2 extents of 64 chunks, each of 4 blocks. Empty: unknown, and no file is open.
  std::optional<std::uint64_t> size = 32 * limits::MiB;
  std::size_t members = 12;
  ExchangeConfig config{};
};

struct SwarmRig {
  static constexpr std::uint32_t chunk_bytes = 256 * limits::KiB;

  explicit SwarmRig(const RigSetup& setup = {});

  [[nodiscard]] static NodeId node(std::uint64_t n) { return identity_of(n).node_id(); }
  /// Made-up hashes of a chunk's four blocks.
  [[nodiscard]] static std::vector<ChunkHash> blocks(std::uint8_t variant = 0);

  /// A wanter with a session.
  void add_wanter(std::uint64_t n);
  /// A peer that has these chunks.
  const SwarmPeer& add_peer(std::uint64_t n, const std::vector<std::uint32_t>& chunks = {});
  /// A peer that has the complete blob.
  const SwarmPeer& add_seeder(std::uint64_t n);
  const SwarmPeer& open_from(std::uint64_t n, const HaveMap& have);
  /// Peer n has delivered `bytes` in `time`.
  void measure(std::uint64_t n, std::uint64_t bytes, Duration time);
  void add_reader(std::uint32_t chunk, bool lazy = false);
  /// The chunk is here, as if this node had fetched it before anybody else wanted the blob.
  void store(std::uint32_t chunk);
  /// A midstate list as node n signs it; not adopted yet.
  [[nodiscard]] MidstatesMessage list_from(std::uint64_t n, std::uint8_t variant = 0) const;
  void adopt_list(std::uint64_t n);
  /// Node n's attestation of blocks().
  [[nodiscard]] CrecMessage crec_from(std::uint64_t n, std::uint32_t chunk) const;
  /// The chunk is no longer taken in pieces, but requested whole.
  void make_pull_only(std::uint32_t chunk);
  /// Starts a download of the chunk from node n and delivers all its blocks.
  Download& download_from(std::uint64_t n, std::uint32_t chunk);
  /// Starts a claimed fetch of the chunks [first, end) of extent 0.
  FetchId fetch(std::uint32_t first, std::uint32_t end);
  [[nodiscard]] std::uint64_t used_slots(std::uint64_t n) {
    return context.sessions.find(SessionId{n})->asked_blocks.count();
  }

  void clear_outputs();
  /// The outputs of this type since clear_outputs().
  template <typename Output>
  [[nodiscard]] std::vector<Output> emitted() const {
    std::vector<Output> found;
    for (const ExchangeOutput& output : context.out.queued()) {
      if (const auto* one = std::get_if<Output>(&output)) found.push_back(*one);
    }
    return found;
  }
  /// The messages of this type to node n, or to anybody, since clear_outputs().
  template <typename Message>
  [[nodiscard]] std::vector<Message> sent(std::optional<std::uint64_t> n = std::nullopt) const {
    std::vector<Message> found;
    for (const SessionMessage& message : messages_to(n)) {
      if (const auto* one = std::get_if<Message>(&message)) found.push_back(*one);
    }
    return found;
  }
  [[nodiscard]] std::vector<SessionMessage> messages_to(std::optional<std::uint64_t> n) const;

  TimePoint now = TimePoint{} + 100s;
  const ExchangeConfig config;
  const Identity self = identity_of(1);
  const SwarmKey key;
  const SwarmTag tag = key.tag();
  FixedView view;
  Claims claims;
  Leases leases;
  ExchangeContext context;
  StateLayer state;
  ProofLayer proof;
  PieceLayer pieces;
  OriginLayer origin;
  PullLayer pull;
  ControlLayer control;
};

}  // namespace waggle::transfer::testing
