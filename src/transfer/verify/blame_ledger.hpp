// Who sent or signed bytes that failed, kept until the blob's proof shows who lied.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/proof.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <vector>

namespace waggle::transfer {

/// Per chunk, the attestations that failed or belong to a blob with the wrong digest.
using DisputedCrecs = std::map<ChunkIndex, std::vector<Crec>>;
/// The disputes of swarms that ended before the truth was known; at most
/// limits::disputed_swarms_max.
using DisputeArchive = std::map<SwarmTag, DisputedCrecs>;

class BlameLedger {
 public:
  BlameLedger(const LocalNode& node, const BlobState& blob, DisputeArchive& archive)
      : blob_(blob), archive_(archive), tuning_(node.tuning().blame) {}

  /// Records that the node's bytes of the chunk failed. Returns how many nodes' bytes have.
  std::size_t suspect(ChunkIndex chunk, const NodeId& node);
  void clear_suspects(ChunkIndex chunk) { suspects_.erase(chunk); }
  /// The node's bytes were wrong, perhaps by another's fault: it is asked for nothing for a while.
  void set_aside(TimePoint now, const NodeId& node) {
    set_aside_until_[node] = now + tuning_.set_aside_for;
  }
  /// The proof was at fault, not the senders.
  void acquit_senders();
  /// Records that a complete peer's bytes failed `link`.
  void accuse(const NodeId& node, ChunkIndex chunk, const LinkProof& link);
  void dispute(ChunkIndex chunk, const Crec& crec);
  /// Records the hash of a chunk that is here, against which disputed attestations are judged.
  void note_hash(ChunkIndex chunk, const ChunkHash& hash) { verified_hashes_[chunk] = hash; }
  /// Returns the nodes that the proven midstates show to have lied, and closes all cases.
  /// @param attested  per chunk, the hash in this node's own attestation, or nullptr
  std::set<NodeId> settle(std::span<const Midstate> midstates,
                          const std::function<const ChunkHash*(ChunkIndex)>& attested);
  /// The blob starts again from nothing. Disputes stay: the next round decides them.
  void reset();
  /// Keeps the open disputes for a later swarm of the same blob.
  void archive_disputes();
  void restore_disputes();

  [[nodiscard]] bool has_suspects(ChunkIndex chunk) const { return suspects_.contains(chunk); }
  [[nodiscard]] bool is_suspect(ChunkIndex chunk, const NodeId& node) const;
  [[nodiscard]] bool is_set_aside(TimePoint now, const NodeId& node) const;
  [[nodiscard]] bool is_disputed(ChunkIndex chunk) const { return disputed_.contains(chunk); }
  void check_invariants() const;

 private:
  /// A complete peer's bytes failed a link that another node signed: one of the two lies.
  struct Accusation {
    NodeId node;
    ChunkIndex chunk{};
    LinkProof link;
  };

  const BlobState& blob_;
  DisputeArchive& archive_;
  const SwarmTuning::Blame& tuning_;

  std::map<ChunkIndex, std::set<NodeId>> suspects_;
  std::map<NodeId, TimePoint> set_aside_until_;
  std::vector<Accusation> accusations_;
  DisputedCrecs disputed_;
  std::map<ChunkIndex, ChunkHash> verified_hashes_;
};

}  // namespace waggle::transfer
