// Sends the cells that one swarm fetches to the multicast group, once for all nodes.
// Reasons: docs/internals/scheduler.md.
#pragma once

#include "transfer/multicast/multicast_group.hpp"
#include "transfer/offers/demand.hpp"
#include "transfer/offers/peer_cells.hpp"
#include "transfer/offers/piece_publisher.hpp"
#include "transfer/peers/candidate_set.hpp"

#include <optional>
#include "base/timer_table.hpp"

namespace waggle::transfer {

/// A cell is cast once. Whoever misses it needs it again, and takes it from a peer like any other.
class CastSender {
 public:
  /// All must outlive the object.
  CastSender(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
             const CandidateSet& candidates, const PeerCells& peer_cells, const Demand& demand,
             PiecePublisher& publisher, MulticastGroup& group, OutputQueue& out)
      : node_(node),
        blob_(blob),
        readers_(readers),
        candidates_(candidates),
        peer_cells_(peer_cells),
        demand_(demand),
        publisher_(publisher),
        group_(group),
        out_(out) {}

  /// Begins or ends the cast, and fills the group's queue. Due after any input, and at deadline().
  void advance(TimePoint now);
  void reset() { cast_.reset(); }

  [[nodiscard]] std::optional<TimePoint> deadline() const {
    return cast_ ? earliest(cast_->pauses_until, cast_->review_at) : std::nullopt;
  }
  /// True if the cast goes on when frames have left.
  [[nodiscard]] bool is_waiting() const { return cast_ && !group_.is_idle(); }

 private:
  struct Cast {
    CellSet past;         ///< sent, or fetched before the cast began
    CellSet releasing{};  ///< `past` as of the last review
    TimePoint review_at{};
    TimePoint listened_at{};       ///< when enough peers last listened, or nothing had been sent
    TimePoint flowed_at{};         ///< the same for when it last used enough of the link
    std::uint64_t statements = 0;  ///< PeerCells::listener_statements() at the last review
    Duration owed{};               ///< a pause that begins when the queue is empty
    std::optional<TimePoint> pauses_until{};
    bool has_sent = false;
  };

  [[nodiscard]] bool is_worthwhile(TimePoint now) const;
  /// Returns false if the cast is over.
  [[nodiscard]] bool review(TimePoint now, Cast& cast);
  void send_cells(TimePoint now, Cast& cast);
  [[nodiscard]] CellSet upcoming(const Cast& cast) const {
    return (publisher_.own() | demand_.fetching()) - cast.past;
  }
  void announce(const CellSet& cells);

  const LocalNode& node_;
  const BlobState& blob_;
  const ReaderSet& readers_;
  const CandidateSet& candidates_;
  const PeerCells& peer_cells_;
  const Demand& demand_;
  PiecePublisher& publisher_;
  MulticastGroup& group_;
  OutputQueue& out_;

  std::optional<Cast> cast_;
};

}  // namespace waggle::transfer
