// Who sent which piece of a chunk, and what follows when the chunk was wrong.
#pragma once

#include "transfer/claims/short_name.hpp"
#include "transfer/offers/cell_set.hpp"
#include "transfer/session/session_message.hpp"
#include "transfer/verify/blame_ledger.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

namespace waggle::transfer {

/// A peer may pass wrong bytes on in good faith. So the sender of a wrong block is only *doubted*:
/// it is asked for verified chunks alone, for a while or until one of its pieces proves right. If
/// such a piece is wrong, the sender is set aside. It is banned if it has also named the true
/// attestation.
class PieceBlame {
 public:
  PieceBlame(const BlobState& blob, BlameLedger& blame, PeerBans& bans)
      : blob_(blob), blame_(blame), bans_(bans) {}

  /// @param is_verified  the sender was asked for verified bytes, or has the whole blob
  void record(CellRun piece, const NodeId& sender, bool is_verified);
  /// Right bytes fail a false attestation, so its sender counts among those of the chunk.
  /// @param is_used  the chunk is checked by this one
  void record_attestation(const NodeId& sender, const CrecMessage& message, bool is_used);
  /// The node that has sent all of the chunk and has verified it, if there is one.
  [[nodiscard]] std::optional<NodeId> sole_sender(ChunkIndex chunk) const;
  [[nodiscard]] bool has_sent(ChunkIndex chunk, const NodeId& node) const;
  /// Keeps the evidence until the right bytes show which blocks were wrong.
  void chunk_failed(ChunkIndex chunk, std::span<const ChunkHash> blocks);
  /// Returns the senders whose standing has changed.
  /// @param crec  that the right bytes have passed, or null
  std::set<NodeId> chunk_proven(TimePoint now, ChunkIndex chunk, std::span<const ChunkHash> truth,
                                const Crec* crec);
  void forget(ChunkIndex chunk) {
    senders_.erase(chunk);
    claims_.erase(chunk);
  }
  /// A culprit has been found, whose bytes the others may only have passed on. Returns them.
  [[nodiscard]] std::set<NodeId> clear_doubts() {
    suspicion_.clear();
    return end_doubts(TimePoint::max());
  }
  /// Returns the nodes whose doubt lapses by then.
  [[nodiscard]] std::set<NodeId> end_doubts(TimePoint until);
  void reset();

  [[nodiscard]] bool is_doubted(const NodeId& node) const {
    return doubted_.contains(node) || is_accused(node);
  }
  [[nodiscard]] bool is_accused(const NodeId& node) const {
    return std::ranges::count(accused_, short_name(node)) > 0;
  }
  /// Without hearsay, each of a liar's peers would let it spoil a chunk for all. An accusation may
  /// be false, so it ends for good with the first piece from that node that proves right.
  void accuse(ShortName name);
  [[nodiscard]] bool has_accused() const { return !accused_.empty() || !cleared_.empty(); }
  /// The latest name, or 0.
  [[nodiscard]] ShortName accused() const { return accused_.empty() ? 0 : accused_.back(); }

 private:
  struct Piece {
    CellRun cells;
    NodeId sender;
    bool is_verified = false;
  };
  /// What a sender says that the chunk is.
  struct Claim {
    ChunkHash hash{};
    std::optional<LinkProof> link;
    bool operator==(const Claim&) const = default;
  };
  /// By sender; empty if it has made different ones.
  using Claims = std::map<NodeId, std::optional<Claim>>;
  struct Case {
    ChunkIndex chunk{};
    std::vector<Piece> pieces;
    std::vector<ChunkHash> blocks;
    Claims claims;
  };

  /// Ends the doubt in the senders of a chunk that has passed. Returns those that were doubted.
  std::set<NodeId> acquit_senders(ChunkIndex chunk);
  /// Returns the senders that are doubted for this case.
  std::set<NodeId> judge(TimePoint now, const Case& failed, std::span<const ChunkHash> truth,
                         const Crec* crec);
  /// The sender alone has sent a wrong block, as verified.
  void punish(TimePoint now, const NodeId& sender, const Case& failed, const Crec* crec);

  const BlobState& blob_;
  BlameLedger& blame_;
  PeerBans& bans_;

  /// The sum over the failed chunks of the share of a node's blocks that was wrong.
  std::map<NodeId, double> suspicion_;
  std::map<ChunkIndex, std::vector<Piece>> senders_;
  std::map<ChunkIndex, Claims> claims_;
  std::vector<Case> cases_;
  std::vector<ShortName> accused_;
  std::set<ShortName> cleared_;  ///< were accused
  std::map<NodeId, TimePoint> doubted_;
};

}  // namespace waggle::transfer
