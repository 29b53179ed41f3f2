// One swarm's part in the scheduler. It owns the parts in this folder that belong to one blob, and
// runs them in order. Design: docs/design/scheduler.md.
#pragma once

#include "transfer/offers/piece_receiver.hpp"
#include "transfer/origin/upstream_status.hpp"

#include <span>

namespace waggle::transfer {

struct ExchangeContext;
struct StateLayer;
struct ProofLayer;

/// Without BlobState::uses_offers() all inputs do nothing.
class SwarmOffers {
 public:
  SwarmOffers(ExchangeContext& context, StateLayer& state, ProofLayer& proof);

  // Messages.
  void on_need(TimePoint now, const NodeId& node, const NeedMessage& message);
  void on_offer(TimePoint now, SessionId session, const NodeId& node, const OfferMessage& message);
  void on_have(const NodeId& node, std::span<const ChunkIndex> chunks);
  /// Returns false if the attestation belongs to a chunk that was requested whole.
  bool on_crec(TimePoint now, SessionId session, const NodeId& node, const CrecMessage& message);
  [[nodiscard]] PieceReceiver& receiver() { return receiver_; }
  [[nodiscard]] PiecePublisher& publisher() { return publisher_; }

  /// The peer has stated its size and its chunks.
  void peer_ready(const NodeId& node);
  void peers_changed() { have_peers_changed_ = true; }
  void node_banned(const NodeId& node);
  /// @param blocks  the hashes of its blocks, if they are known
  void chunk_stored(TimePoint now, ChunkIndex chunk, std::span<const ChunkHash> blocks);
  /// A chunk that was put together from pieces has failed its proof.
  void chunk_failed(TimePoint now, ChunkIndex chunk, Download download,
                    std::span<const ChunkHash> blocks);
  /// The blob starts from nothing.
  void reset();

  void tick(TimePoint now);
  /// Tells the peers what has changed. @param is_active  false: nothing is wanted
  void advance(TimePoint now, bool is_active);
  [[nodiscard]] std::optional<TimePoint> deadline() const;
  /// See Swarm::is_waiting.
  [[nodiscard]] bool is_waiting() const { return imports_.is_waiting(); }
  void check_invariants() const;

 private:
  /// Drops a chunk that is wrong or cannot be proven.
  /// @param may_take_again  false: it is requested whole from a peer with a proof, or else fetched
  void reject(ChunkIndex chunk, bool may_take_again);
  /// After so long a reader's next chunk is overdue.
  [[nodiscard]] Duration patience(TimePoint now) const;
  /// Frees the buffers of chunks that will not be completed or proven.
  void review_arriving(TimePoint now);

  const BlobState& blob_;
  const PeerSet& peers_;
  const StatusBoard& board_;
  TakeWindow& window_;
  const UpstreamStatus& upstream_;
  PeerCells& peer_cells_;
  ArrivingChunks& arriving_;
  MidstateList& list_;
  ChunkVerifier& verifier_;
  OutputQueue& out_;

  Demand demand_;
  ZoneImports imports_;
  PieceBlame blame_;
  PiecePublisher publisher_;
  NeedAnnouncer announcer_;
  PieceReceiver receiver_;
  bool have_peers_changed_ = false;
};

}  // namespace waggle::transfer
