// The cells that a swarm's peers have or expect. A node asks neither the origin nor another zone
// for what a peer nearby is getting.
#pragma once

#include "transfer/links/status_board.hpp"
#include "transfer/offers/offer_messages.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/swarm/reader_set.hpp"

#include <map>
#include <set>
#include "transfer/map_helpers.hpp"

namespace waggle::transfer {

/// Complete peers are not listed, because SwarmPeer::all says so.
class PeerCells {
 public:
  PeerCells(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
            const PeerSet& peers, const StatusBoard& board, PendingWork& work)
      : node_(node), blob_(blob), readers_(readers), peers_(peers), board_(board), work_(work) {}

  void set(TimePoint now, const NodeId& node, const NeedMessage& message);
  void add(const NodeId& node, CellRun run);
  /// Silent peers that should have offered these cells are not counted on until they speak again.
  void mute(TimePoint now, const CellSet& missed);
  /// The same for cells that were overdue, once the peers have had time to offer them.
  void note_overdue(TimePoint now, const CellSet& overdue);
  void heard(TimePoint now, const NodeId& node);
  /// Due after peers or their rates have changed.
  void refresh();
  /// Forgets what peers have taken back.
  void handle_timeout(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> deadline() const { return refresh_at_; }
  /// @param may_change_fetcher  false: peers are counted on, whatever their rates
  /// @param rate  of the origin, if it is known [bytes/s]
  void set_origin(bool may_change_fetcher, std::optional<double> rate);

  /// Of the peers in this zone that are not slower than this node.
  [[nodiscard]] const CellSet& near() const { return near_; }
  /// Of the peers in other zones, and of those that make no offers.
  [[nodiscard]] const CellSet& far() const { return far_; }
  /// The chunks that peers have reported as verified.
  [[nodiscard]] const CellSet& stored() const { return stored_; }
  /// What peers would fetch if nobody else did.
  [[nodiscard]] const CellSet& wanted() const { return wanted_; }
  /// The part of that which this node leaves to faster peers.
  [[nodiscard]] const CellSet& ceded() const { return ceded_; }
  /// The cells that this node need not fetch.
  [[nodiscard]] const CellSet& covered() const { return covered_; }
  [[nodiscard]] bool covers(ChunkIndex chunk) const {
    return blob_.may_offer() && !covered_.empty() &&
           covered_.contains(cells_of(blob_.layout(), chunk));
  }
  [[nodiscard]] bool cedes(ChunkIndex chunk) const {
    return !ceded_.empty() && ceded_.overlaps(cells_of(blob_.layout(), chunk));
  }
  /// True if a peer has the chunk, is getting it, or could fetch it and wants it.
  /// Slow and mute peers count too.
  [[nodiscard]] bool may_come(ChunkIndex chunk) const;
  /// The peers that get the blob by multicast.
  [[nodiscard]] std::size_t listener_count() const {
    return count_values(by_peer_, [](const Entry& entry) { return entry.is_listening; });
  }
  /// How many NEED messages such peers have sent.
  [[nodiscard]] std::uint64_t listener_statements() const { return listener_statements_; }
  [[nodiscard]] bool is_mute(const NodeId& node) const { return mute_.contains(node); }
  /// True if the peer would hold up a reader of this node for much longer than the origin.
  [[nodiscard]] bool is_too_slow(const NodeId& node) const;

 private:
  struct Entry {
    CellSet expected{}, importing{}, wanted{};
    Cell awaited_end = cells_max;  ///< its readers get to later cells only after a long time
    bool is_listening = false;
    bool accuses = false;  ///< this node
  };

  void count(const NodeId& node, const Entry& entry);

  const LocalNode& node_;
  const BlobState& blob_;
  const ReaderSet& readers_;
  const PeerSet& peers_;
  const StatusBoard& board_;
  PendingWork& work_;

  std::map<NodeId, Entry> by_peer_;
  std::map<NodeId, TimePoint> heard_;
  std::set<NodeId> mute_;
  CellSet near_, far_, wanted_, ceded_, covered_, stored_;
  CellSet overdue_, overdue_before_;  ///< since period_began_, and in the period before
  TimePoint period_began_{};
  TimePoint refreshed_{};
  std::optional<TimePoint> refresh_at_;
  std::optional<double> origin_rate_;
  std::uint64_t listener_statements_ = 0;
  bool may_change_fetcher_ = true;
  bool is_accused_ = false;   ///< by most peers
  std::set<NodeId> refused_;  ///< faster peers that could not use the origin
};

}  // namespace waggle::transfer
