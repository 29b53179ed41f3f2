// One swarm's part in the scheduler. It owns the parts in this folder that belong to one blob, and
// runs them in order. Design: docs/internals/scheduler.md.
#pragma once

#include "transfer/multicast/cast_sender.hpp"
#include "transfer/offers/piece_receiver.hpp"
#include "transfer/origin/upstream_status.hpp"

#include <span>

namespace waggle::transfer {

struct ExchangeContext;
struct StateLayer;
struct ProofLayer;

/// Without BlobState::may_offer() it only serves the blob once that is proven.
class SwarmOffers {
 public:
  SwarmOffers(ExchangeContext& context, StateLayer& state, ProofLayer& proof);

  // Messages.
  void on_need(TimePoint now, const NodeId& node, const NeedMessage& message);
  void on_offer(TimePoint now, SessionId session, const NodeId& node, const OfferMessage& message);
  void on_have(TimePoint now, const NodeId& node, std::span<const ChunkIndex> chunks);
  /// Returns false if the attestation belongs to a chunk that was requested whole.
  bool on_crec(TimePoint now, SessionId session, const NodeId& node, const CrecMessage& message);
  void on_cast(TimePoint now, const CastMessage& message);
  /// See Exchange::block_received. @pre frame.relayed
  [[nodiscard]] std::optional<BlockBuffer> on_frame(TimePoint now, SessionId session,
                                                    const BlockFrame& frame);
  [[nodiscard]] HeadAttestation& head() { return head_; }
  [[nodiscard]] PieceReceiver& receiver() { return receiver_; }
  [[nodiscard]] PiecePublisher& publisher() { return publisher_; }

  /// The peer has stated its size and its chunks.
  void peer_ready(TimePoint now, const SwarmPeer& peer);
  void peers_changed() { have_peers_changed_ = true; }
  void node_banned(const NodeId& node);
  /// @param blocks  the hashes of its blocks, if they are known
  void chunk_stored(TimePoint now, ChunkIndex chunk, ChunkSource source,
                    std::span<const ChunkHash> blocks);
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
  [[nodiscard]] bool is_waiting() const { return imports_.is_waiting() || cast_.is_waiting(); }
  /// True while another node multicasts the blob.
  [[nodiscard]] bool is_listening() const { return listens_until_.has_value(); }
  /// True if the chunk may be requested whole, because it cannot come in pieces or this node
  /// imports it from a peer that makes no offers.
  [[nodiscard]] bool may_request(const SwarmPeer& peer, ChunkIndex chunk) const;
  /// False if may_request() is false for all.
  [[nodiscard]] bool uses_requests() const {
    return !blob_.may_offer() || !arriving_.failures().empty() || peers_.has_old_peers();
  }
  void check_invariants() const;

 private:
  /// Drops a chunk that is wrong or cannot be proven.
  void reject(ChunkIndex chunk, ArrivingChunks::Retry retry);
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
  MulticastGroup& group_;
  PendingWork& work_;
  OutputQueue& out_;

  Demand demand_;
  ZoneImports imports_;
  PieceBlame blame_;
  HeadAttestation head_;
  PiecePublisher publisher_;
  NeedAnnouncer announcer_;
  PieceReceiver receiver_;
  CastSender cast_;
  std::optional<TimePoint> listens_until_;
  bool have_peers_changed_ = false;
};

}  // namespace waggle::transfer
