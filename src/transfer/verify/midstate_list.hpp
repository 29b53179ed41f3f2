// The signed midstate list by which one swarm checks chunks as links: requesting, assembling,
// adopting and dropping it.
#pragma once

#include "base/bitfield.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/blame_ledger.hpp"
#include "transfer/verify/peer_bans.hpp"
#include "transfer/verify/proof.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

namespace waggle::transfer {

using ListHash = std::array<std::byte, 32>;

/// A list as its prover signed it.
struct SignedList {
  std::vector<Midstate> states;
  ListSignature signature;
  ListHash hash{};  ///< set once all parts are here
};

class MidstateList {
 public:
  MidstateList(const LocalNode& node, const BlobState& blob, PendingWork& work, PeerSet& peers,
               TransferProgress& progress, BlameLedger& blame, PeerBans& bans, OutputQueue& out);

  /// The adopted list, if any.
  [[nodiscard]] const std::optional<SignedList>& current() const { return current_; }
  /// True if chunks are checked as links, so attestations are not needed. The digest itself is the
  /// link of a one-chunk blob.
  [[nodiscard]] bool has_links() const { return blob_.is_own_link() || current_; }
  /// The link by which the chunk is checked; empty unless has_links().
  [[nodiscard]] std::optional<LinkProof> link_of(ChunkIndex chunk) const;
  /// The chunks here that were verified under the current list.
  [[nodiscard]] const Bitfield& linked() const { return linked_.chunks; }
  [[nodiscard]] bool is_signed_by(const NodeId& node) const {
    return current_ && current_->signature.prover.node_id() == node;
  }
  [[nodiscard]] bool has_dropped_any() const { return !dropped_.empty(); }
  /// True if the peer's chunks can be checked. A complete peer has no attestations to offer.
  [[nodiscard]] bool can_check(const SwarmPeer& peer) const {
    return !blob_.trusts_only_own_fetches() &&
           (has_links() || (!peer.all && !blob_.is_recovering()));
  }
  /// True while a peer that was asked for the list may still be hashing the blob to make it.
  [[nodiscard]] bool is_awaited(TimePoint now) const;
  /// True if chunks here rest on a dropped list that differs from `list`.
  [[nodiscard]] bool contradicts_former(const SignedList& list) const {
    return former_ && former_->hash != list.hash;
  }

  /// Asks the peer for the list, once, unless there is one.
  void request(TimePoint now, const SwarmPeer& peer);
  /// Asks one more peer. Each answers as soon as it has the list.
  void request_from_next_peer(TimePoint now);
  /// Returns the list if this part completes it and it is acceptable. Unrequested parts are
  /// ignored.
  std::optional<SignedList> add_part(TimePoint now, SessionId session, const NodeId& node,
                                     const MidstatesMessage& message);
  void forget_parts(SessionId session) { incomplete_.erase(session); }
  /// Makes the list the current one, and sends it to the peers that wait for one.
  /// @pre !contradicts_former(list)
  void adopt(SignedList list);
  /// A chunk passed `link`.
  void chunk_passed(ChunkIndex chunk, const LinkProof& link);
  /// A chunk failed the current list. The list is refused if two senders have failed on that chunk,
  /// or if several chunks have failed and none has passed.
  void chunk_failed(std::size_t failed_senders);
  /// Gives up the current list, so that another prover's can be adopted.
  /// @param refuse  the same list is not adopted again
  void drop(bool refuse);
  /// After a digest mismatch: the bytes that spoke against a list may have been the lie.
  void forgive_refused();
  /// The blob starts again from nothing.
  void reset();
  /// Returns the provers of all lists that differ from the proven midstates, and closes their
  /// cases.
  std::set<NodeId> settle(std::span<const Midstate> midstates);
  void check_invariants() const;

 private:
  /// A dropped list; its prover is judged once the blob is proven.
  struct Dropped {
    ListHash hash{};
    NodePublicKey prover;
    bool is_refused = false;  ///< not adopted again, whoever signs it
  };
  /// The chunks here that were verified under one list.
  struct Linked {
    ListHash hash{};
    Bitfield chunks;
    std::uint32_t successes = 0, failures = 0;
  };

  /// Scores the sender if the signature is invalid.
  [[nodiscard]] bool is_acceptable(TimePoint now, const NodeId& sender, const SignedList& list);
  [[nodiscard]] const SwarmTuning::List& tuning() const { return node_.tuning().list; }

  const LocalNode& node_;
  const BlobState& blob_;
  PendingWork& work_;
  PeerSet& peers_;
  TransferProgress& progress_;
  BlameLedger& blame_;
  PeerBans& bans_;
  OutputQueue& out_;

  std::optional<SignedList> current_;
  Linked linked_;
  std::optional<Linked> former_;  ///< of a dropped list on which chunks here still rest
  std::vector<Dropped> dropped_;
  std::map<SessionId, SignedList> incomplete_;
};

}  // namespace waggle::transfer
