// One blob on its way into this node. The exchange owns all swarms and routes its inputs to them.
// A swarm owns its parts (swarm_layers.hpp) and its timers, and runs the parts in order.
#pragma once

#include "transfer/exchange_context.hpp"
#include "transfer/swarm/swarm_layers.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace waggle::transfer {

/// After each input the exchange calls settle(); nothing reads the outputs in between. Inputs that
/// are not described here are described at the Exchange function of the same name.
class Swarm {
 public:
  /// @param context  must outlive the object
  Swarm(ExchangeContext& context, SwarmId id, SwarmKey key, TimePoint now);
  Swarm(const Swarm&) = delete;  // its parts refer to each other
  Swarm& operator=(const Swarm&) = delete;

  // Readers and life cycle.
  /// The `size_hint` of Exchange::open.
  void expect_size(TimePoint now, std::uint64_t size);
  void hint_size(TimePoint now, std::uint64_t size);
  void add_reader(TimePoint now, ReaderId reader, std::uint64_t offset, bool lazy = false,
                  std::uint64_t end = 0, bool is_ahead = false);
  void set_read_ahead(ReadAhead mode) { state_.readers.set_read_ahead(mode); }
  void mark_continued() { state_.readers.mark_continued(); }
  void set_ahead(TimePoint now, ReaderId reader, bool is_ahead) {
    state_.readers.set_ahead(now, reader, is_ahead);
  }
  void mark_container() { state_.readers.mark_container(); }
  void set_prefetch(ReaderId reader, bool is_prefetch) {
    state_.readers.set_prefetch(reader, is_prefetch);
  }
  void set_patient(ReaderId reader) { state_.readers.set_patient(reader); }
  void feed(TimePoint now, std::uint64_t begin, std::uint64_t end);
  void move_reader(TimePoint now, ReaderId reader, std::uint64_t offset);
  void remove_reader(TimePoint now, ReaderId reader);
  void expect_ranges() { expects_ranges_ = true; }
  void use_one_request() {
    needs_one_request_ = true;
    origin_.requests.use_one_request();
  }
  void retry_upstream(TimePoint now);
  /// Ends the swarm and keeps its partial file for a resume.
  void close(TimePoint now) { control_.lifecycle.close(now, false); }

  // Cluster and claims.
  void members_changed() { state_.work.want_peers(); }
  void member_gone(const NodeId& node) {
    pull_.connector.member_gone(node);
    pieces_.offers.peers_changed();
  }
  void node_banned(TimePoint now, const NodeId& node);
  void handle_news(TimePoint now, const SwarmNews& news);
  void extent_granted(TimePoint now, ExtentIndex extent, std::uint32_t attempt) {
    state_.held.note_grant(extent, attempt);
    origin_.extents.granted(now, extent);
  }
  void extent_revoked(TimePoint now, ExtentIndex extent) { origin_.extents.revoked(now, extent); }
  void trio_unreachable(TimePoint now);
  /// A holder has stated its pace.
  void pace_heard(TimePoint now) {
    if (origin_.slow_holders.judge(now)) state_.work.sources_changed();
  }

  // Sessions.
  void session_opened(TimePoint now, SessionId session, const NodeId& node);
  void session_closed(TimePoint now, SessionId session, const NodeId& node);
  void dial_failed(TimePoint now, const NodeId& node) { pull_.connector.dial_failed(now, node); }
  /// The session with this node has a free request slot again.
  void wake_peer(const NodeId& node) { state_.work.wake_peer(node); }
  /// Ignores CANCEL, which concerns the session and not a swarm.
  void handle(TimePoint now, SessionId session, const NodeId& node, const SessionMessage& message);
  [[nodiscard]] std::optional<BlockBuffer> block_received(TimePoint now, SessionId session,
                                                          const BlockFrame& frame);

  // Results of commands.
  void blob_opened(TimePoint now, std::optional<std::vector<StoredChunk>> held);
  void chunk_verified(TimePoint now, ChunkIndex chunk, SessionId source, ChunkVerdict verdict,
                      std::span<const ChunkHash> blocks);
  void fetch_bytes(TimePoint now, FetchId fetch, ChunkIndex chunk, std::uint32_t filled);
  void head_hashed(FetchId fetch, const ChunkHash& hash);
  void fetch_ended(TimePoint now, FetchId fetch, const FetchEnd& end);
  void link_hashed(TimePoint now, ChunkIndex chunk, std::optional<Midstate> end,
                   std::optional<Digest> digest) {
    control_.proofs.link_hashed(now, chunk, end, digest);
  }
  void blob_committed(TimePoint now, bool ok) { control_.lifecycle.committed(now, ok); }
  void store_hung(TimePoint now);

  void handle_timeout(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;
  /// Dials, requests and fetches what the inputs have made possible.
  void settle(TimePoint now);
  /// True if settle() has left work that an input about another swarm can make possible: it needs
  /// room at the origin, a permit, a lease or a session's request slots.
  [[nodiscard]] bool is_waiting() const;

  // The parts that take further inputs from the exchange.
  [[nodiscard]] FetchHandler& fetch_handler() { return control_.fetch_handler; }
  [[nodiscard]] PrefetchPause& pause() { return state_.pause; }

  // Memory reads.
  [[nodiscard]] const StateLayer& state() const { return state_; }
  [[nodiscard]] const BlobState& blob() const { return state_.blob; }
  [[nodiscard]] const ChunkVerifier& verifier() const { return proof_.verifier; }
  /// When the swarm closes by itself; empty while it has readers, and from the arrival of the last
  /// chunk until the commit.
  [[nodiscard]] std::optional<TimePoint> idle_until() const;
  /// True once the blob is committed and no peer depends on this swarm.
  [[nodiscard]] bool is_finished() const;
  /// Set if a client has waited for so long that the swarm goes before the others.
  [[nodiscard]] std::optional<TimePoint> starving_since(TimePoint now) const;
  /// See Exchange::is_chunk_near.
  [[nodiscard]] bool is_chunk_near(TimePoint now, ChunkIndex chunk) const;
  [[nodiscard]] SwarmStatus status() const;
  void report(NodeActivity& activity) const;
  void check_invariants() const;

 private:
  /// Returns false for a message that is not the scheduler's.
  bool handle_offers(TimePoint now, SessionId session, const NodeId& node,
                     const SessionMessage& message);
  void on_open(TimePoint now, SessionId session, const NodeId& node, const OpenMessage& message);
  void on_ranges(const NodeId& node, const PartialWanters::Statement& statement);
  void count_peer(TimePoint now, const SwarmPeer* peer);
  void on_crec(TimePoint now, SessionId session, const NodeId& node, const CrecMessage& message);
  void tick(TimePoint now);
  /// Adds or removes the prefetch_reader of a container's layer.
  void update_prefetch(TimePoint now);
  void advance(TimePoint now);
  [[nodiscard]] Duration linger() const;
  /// True if other nodes, whose tokens may have expired too, depend on this node's response.
  [[nodiscard]] bool is_response_shared() const {
    return needs_one_request_ && pieces_.sources.wanter_count() > 0;
  }
  void start_transfers(TimePoint now);
  void request_chunks(TimePoint now);
  [[nodiscard]] bool is_downloading(TimePoint now) const;
  /// Turns to other zones if this one is fenced, and its holders and the origin have failed.
  /// Returns true if it does.
  bool open_fence(TimePoint now);
  /// How many extents the swarm would take if it were granted them.
  [[nodiscard]] std::uint32_t appetite(TimePoint now) const;
  void update_demand(TimePoint now);

  const LocalNode& node_;
  const SwarmTuning::Timers& tuning_;
  const Downlink& downlink_;
  LinkKeeper& link_;
  Prng& prng_;
  TimePoint tick_at_;
  TimePoint holders_at_{};
  const std::uint64_t link_bytes_before_ = link_.received_bytes();
  std::optional<TimePoint> close_at_;
  std::optional<TimePoint> paused_at_;    ///< when the sparse readers count as gone
  std::optional<TimePoint> prefetch_at_;  ///< when a waiting prefetch is considered again
  /// Until then prefetch_reader stands in for a client that is between two ranges.
  std::optional<TimePoint> next_range_by_;
  std::optional<TimePoint> abandoned_at_;  ///< then requests that no node needs end
  bool needs_one_request_ = false;
  bool expects_ranges_ = false;
  StateLayer state_;
  ProofLayer proof_;
  PieceLayer pieces_;
  OriginLayer origin_;
  PullLayer pull_;
  ControlLayer control_;
};

}  // namespace waggle::transfer
