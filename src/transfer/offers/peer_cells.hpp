// The cells that a swarm's peers have or expect. A node asks neither the origin nor another zone
// for what a peer nearby is getting.
#pragma once

#include "transfer/offers/cell_set.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/waves/status_board.hpp"

#include <map>

namespace waggle::transfer {

/// Complete peers are not listed, because SwarmPeer::all says so.
class PeerCells {
 public:
  PeerCells(const LocalNode& node, const BlobState& blob, const PeerSet& peers,
            const StatusBoard& board)
      : node_(node), blob_(blob), peers_(peers), board_(board) {}

  void set(const NodeId& node, const CellSet& cells);
  void add(const NodeId& node, CellRun run);
  /// Due after peers or their rates have changed.
  void refresh();

  /// Of the peers in this zone that are not slower than this node.
  [[nodiscard]] const CellSet& near() const { return near_; }
  /// Of the peers in other zones.
  [[nodiscard]] const CellSet& far() const { return far_; }
  /// True if peers have or expect all of the chunk.
  [[nodiscard]] bool covers(ChunkIndex chunk) const {
    return !all_.empty() && all_.contains(cells_of(blob_.layout(), chunk));
  }
  /// The same without the peers that are slower than this node.
  [[nodiscard]] bool is_covered_by_level(ChunkIndex chunk) const {
    return !level_.empty() && level_.contains(cells_of(blob_.layout(), chunk));
  }
  /// Changes with near() and far().
  [[nodiscard]] std::uint64_t version() const { return version_; }

 private:
  void count(const NodeId& node, const CellSet& cells);

  const LocalNode& node_;
  const BlobState& blob_;
  const PeerSet& peers_;
  const StatusBoard& board_;

  std::map<NodeId, CellSet> by_peer_;
  CellSet near_, far_, level_, all_;
  std::uint64_t version_ = 0;
};

}  // namespace waggle::transfer
