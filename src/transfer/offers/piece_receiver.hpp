// The receiving side of the scheduler, for one swarm: it answers offers, and puts the pieces that
// it has taken into their chunks. Design: docs/internals/scheduler.md.
#pragma once

#include "transfer/links/link_keeper.hpp"
#include "transfer/offers/need_announcer.hpp"
#include "transfer/offers/piece_publisher.hpp"
#include "transfer/offers/take_window.hpp"
#include "transfer/swarm/transfer_progress.hpp"

#include <optional>
#include <vector>

namespace waggle::transfer {

/// A cell is taken from one sender at a time, and only taken cells are accepted.
class PieceReceiver {
 public:
  PieceReceiver(const BlobState& blob, const ReaderSet& readers, const CandidateSet& candidates,
                const PeerSet& peers, ArrivingChunks& arriving, TransferProgress& progress,
                MidstateList& list, ChunkVerifier& verifier, Demand& demand,
                NeedAnnouncer& announcer, PieceBlame& blame, PiecePublisher& publisher,
                const LinkKeeper& link, TakeWindow& window, OutputQueue& out);

  void on_offer(TimePoint now, SessionId session, const NodeId& node, const OfferMessage& message);
  /// See Exchange::block_received.
  [[nodiscard]] std::optional<BlockBuffer> on_frame(TimePoint now, SessionId session,
                                                    const BlockFrame& frame);
  /// A frame that came by multicast.
  /// @param has_crec_first  its sender puts a chunk's attestation before the last cell
  [[nodiscard]] std::optional<BlockBuffer> on_cast(TimePoint now, const BlockFrame& frame,
                                                   bool has_crec_first);
  /// These cells will not come on this session.
  void give_up(SessionId session, CellRun cells);
  /// Forgets the chunk's pieces, so that they are needed again. @pre it is not stored
  void discard(ChunkIndex chunk);
  void chunk_stored(ChunkIndex chunk);
  /// Gives up the pieces of nodes that are no peers any more.
  void review_peers();
  void handle_timeout(TimePoint now);
  void reset();

  [[nodiscard]] std::optional<TimePoint> deadline() const;
  /// True if a piece of the chunk is expected in time.
  [[nodiscard]] bool awaits(ChunkIndex chunk) const;
  void check_invariants() const;

 private:
  struct Take {
    SessionId session{};
    NodeId node;
    OfferedPiece piece;
    bool is_verified = false;
    TimePoint sent{};
    TimePoint deadline{};
    bool is_late = false;  ///< its cells are needed again, but still accepted
    Tally::Share room{};
  };

  /// @param cells  offered and needed; not empty
  [[nodiscard]] OfferedPiece choose(const OfferMessage& offer, const CellSet& cells,
                                    std::uint32_t piece_cells);
  /// Those of the cells for which there is memory and bandwidth to spare.
  [[nodiscard]] CellSet with_place(TimePoint now, const CellSet& cells) const;
  [[nodiscard]] bool make_room(TimePoint now, OfferedPiece offered, bool is_far);
  /// Returns false if the chunk has no buffer and gets none.
  [[nodiscard]] bool begin(TimePoint now, ChunkIndex chunk);
  /// Removes the takes that match. The cells of those that were not late are needed again.
  void end_takes(const auto& matches);
  void store(TimePoint now, const Take& take, ChunkIndex chunk);

  const BlobState& blob_;
  const ReaderSet& readers_;
  const CandidateSet& candidates_;
  const PeerSet& peers_;
  ArrivingChunks& arriving_;
  TransferProgress& progress_;
  MidstateList& list_;
  ChunkVerifier& verifier_;
  Demand& demand_;
  NeedAnnouncer& announcer_;
  PieceBlame& blame_;
  PiecePublisher& publisher_;
  const LinkKeeper& link_;
  TakeWindow& window_;
  OutputQueue& out_;

  std::vector<Take> takes_;
  CellSet here_;  ///< received, or in a stored chunk
  std::uint32_t turn_ = 0;
};

}  // namespace waggle::transfer
