// What one swarm wants of each peer, and the NEED messages that say so.
#pragma once

#include "transfer/offers/demand.hpp"
#include "transfer/offers/piece_blame.hpp"
#include "transfer/offers/zone_imports.hpp"
#include "transfer/verify/midstate_list.hpp"

#include <map>
#include <set>

namespace waggle::transfer {

class NeedAnnouncer {
 public:
  NeedAnnouncer(const BlobState& blob, const ReaderSet& readers, const CandidateSet& candidates,
                const PeerSet& peers, const PeerCells& peer_cells, const Demand& demand,
                const ZoneImports& imports, const PieceBlame& doubts, const BlameLedger& blame,
                MidstateList& list, OutputQueue& out);

  /// The part of the need that may be taken from this peer.
  [[nodiscard]] CellSet need_from(TimePoint now, const SwarmPeer& peer) const;
  /// The cells that are taken from the peer only once it has verified them.
  [[nodiscard]] CellSet verified_only(const NodeId& node) const {
    return doubts_.is_doubted(node) ? CellSet({0, cells_max}) : demand_.failed();
  }
  /// True if a complete peer is counted on.
  [[nodiscard]] bool has_holder() const { return has_holder_; }
  /// In cells.
  [[nodiscard]] std::uint32_t piece_cells() const;

  /// Nothing is taken from a node while it owes a piece that has timed out.
  void set_late(const NodeId& node, bool is_late);
  /// See NeedMessage.
  void set_listening(bool is_listening) {
    is_due_ = std::exchange(is_listening_, is_listening) != is_listening || is_due_;
  }
  /// The node is told again at the next announce().
  void repeat_to(const NodeId& node) { untold_.insert(node); }
  /// Due after peers or their rates have changed, and on each tick.
  void review_peers(TimePoint now);
  /// @param to_all  the need has changed
  /// @param can_fetch  see NeedMessage
  void announce(TimePoint now, bool to_all, bool can_fetch);

  /// When a change that had to wait is to be announced.
  [[nodiscard]] std::optional<TimePoint> deadline() const {
    return is_due_ ? std::optional(ready_at_) : std::nullopt;
  }

 private:
  enum class Use : std::uint8_t { all, imports, overdue, none };

  [[nodiscard]] Use use_of(TimePoint now, const SwarmPeer& peer) const;
  [[nodiscard]] CellSet need_for(Use use) const;

  const BlobState& blob_;
  const ReaderSet& readers_;
  const CandidateSet& candidates_;
  const PeerSet& peers_;
  const PeerCells& peer_cells_;
  const Demand& demand_;
  const ZoneImports& imports_;
  const PieceBlame& doubts_;
  const BlameLedger& blame_;
  MidstateList& list_;
  OutputQueue& out_;

  std::map<NodeId, Use> told_;
  std::set<NodeId> untold_;
  std::set<NodeId> late_;
  bool is_due_ = false;  ///< all peers are to be told
  TimePoint ready_at_{};
  bool has_holder_ = false;
  bool has_level_holder_ = false;  ///< one that is not slower than this node
  NeedPriority priority_ = NeedPriority::awaited;
  bool could_fetch_ = false, is_listening_ = false;
  ShortName accused_ = 0;
};

}  // namespace waggle::transfer
