// Chooses the proof for each complete chunk, keeps the attestations (CRECs) of the chunks that are
// here, and assigns blame when a chunk fails.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/verify/blame_ledger.hpp"
#include "transfer/verify/blob_prover.hpp"
#include "transfer/verify/midstate_list.hpp"
#include "transfer/verify/peer_bans.hpp"
#include "transfer/verify/proof.hpp"

#include <map>
#include <optional>
#include <span>
#include <variant>
#include <vector>
#include "transfer/swarm/arriving_chunks.hpp"

namespace waggle::transfer {

/// The attestation of a chunk that is here.
struct OwnCrec {
  Crec crec;
  bool is_signed = true;  ///< this node's own are signed when they are first sent
};

/// The link that bytes which passed `proof` are known to have, if any.
[[nodiscard]] inline std::optional<LinkProof> proven_link(const ChunkProof& proof) {
  const auto* crec = std::get_if<CrecProof>(&proof);
  if (crec == nullptr) return std::get<LinkProof>(proof);
  return crec->follows ? crec->link : std::nullopt;
}

class ChunkVerifier {
 public:
  ChunkVerifier(const LocalNode& node, const BlobState& blob, ChunkAssembler& assembler,
                const ArrivingChunks& arriving, BlameLedger& blame, MidstateList& list,
                BlobProver& prover, PeerBans& bans, OutputQueue& out);

  /// The attestation of a chunk that is here, or nullptr.
  [[nodiscard]] const OwnCrec* crec(ChunkIndex chunk) const { return find_in(crecs_, chunk); }
  /// What an attestation of the chunk signs. @pre the size is known
  [[nodiscard]] CrecSubject subject(ChunkIndex chunk) const;
  /// See Exchange::crec_signer.
  [[nodiscard]] std::optional<CrecSigner> signer() const;
  /// See Exchange::state_before.
  [[nodiscard]] std::optional<Midstate> state_before(ChunkIndex chunk) const;
  /// See Exchange::is_hash_catching_up.
  [[nodiscard]] bool is_hash_catching_up(ChunkIndex chunk) const;
  /// True if this node may state that the chunk is a link of the current list.
  [[nodiscard]] bool is_verified_by_list(ChunkIndex chunk) const;

  /// Attaches a valid attestation to the download from `source`. Returns false if the bytes would
  /// rest on a banned node's signature alone. @pre the download exists
  bool offer_crec(TimePoint now, const NodeId& sender, SessionId source,
                  const CrecMessage& message);
  /// @pre crec(chunk) != nullptr
  void send_crec(SessionId session, ChunkIndex chunk);
  /// Hands the download to the driver if it is complete and there is a proof to check it by.
  void submit(SessionId source, ChunkIndex chunk) { hand_over(source, chunk, true); }
  /// Submits the complete downloads that were waiting for a proof or for the file.
  void submit_waiting();
  /// An attestation has come: submits the chunks that were waiting for its link.
  void link_arrived();
  /// On each tick: submits the chunks that have waited since the last one. They are hashed twice.
  void stop_awaiting_links();

  /// Takes the record of a resumed chunk from this node's journal, which holds only checked ones.
  void add_stored(const StoredChunk& stored);
  /// This node fetched the chunk from the origin. Attestations that differ are disputed.
  void add_fetched(ChunkIndex chunk, std::span<const ChunkHash> blocks,
                   const std::optional<LinkProof>& link,
                   const std::optional<Signature>& signature = std::nullopt);
  /// A download passed its proof.
  void add_verified(ChunkIndex chunk, const Download& download, std::span<const ChunkHash> blocks);
  /// The chunk is in the store, whatever its source was.
  void chunk_stored(ChunkIndex chunk);
  /// A pulled chunk failed its proof. The sender is banned only if the bytes contradict its own
  /// statement. If another node signed the link, the list may be the lie: the sender is set aside
  /// until the proven blob decides.
  void blame_sender(TimePoint now, ChunkIndex chunk, const Download& download,
                    std::span<const ChunkHash> blocks);
  /// The attestation contradicts itself.
  void blame_signer(TimePoint now, const Crec& crec) {
    bans_.score(now, crec.signer.node_id(), PeerScores::wrong_bytes);
  }
  /// The chunk's pending attestation is about to be forgotten. Links of later chunks may rest on
  /// it, so it is disputed unless the chunk is here with the same link.
  void dispute_pending(ChunkIndex chunk);
  /// The digest does not match, so any attestation here may be the lie.
  void dispute_all();
  /// The blob is proven: bans the nodes that signed or sent something else. Returns the midstates.
  std::span<const Midstate> ban_liars(TimePoint now);
  /// The blob starts from nothing: resets all proof state for the current layout.
  void reset();
  /// The swarm ends. If the blob is not committed, a later swarm decides the open disputes.
  void close() {
    if (!blob_.is_committed()) blame_.archive_disputes();
  }
  void check_invariants() const;

 private:
  /// How far the links reach from the proven prefix towards a chunk.
  struct LinkWalk {
    std::uint32_t chunk = 0;
    Midstate state;  ///< before that chunk
  };

  [[nodiscard]] std::optional<LinkWalk> follow_links(ChunkIndex chunk) const;
  /// True if the chunk could be checked by its link once an earlier attestation has come.
  [[nodiscard]] bool awaits_link(ChunkIndex chunk) const;
  void hand_over(SessionId source, ChunkIndex chunk, bool may_wait);
  /// Checks the signature. A bad one is scored against the sender, who should have checked it.
  bool check_signature(TimePoint now, const NodeId& sender, const CrecMessage& message);
  [[nodiscard]] std::optional<ChunkProof> proof_for(const Download& download,
                                                    ChunkIndex chunk) const;
  /// True if the bytes break what their sender itself stated, so no third party's lie explains
  /// them.
  [[nodiscard]] bool contradicts_sender(const Download& download,
                                        std::span<const ChunkHash> blocks) const;

  const LocalNode& node_;
  const BlobState& blob_;
  ChunkAssembler& assembler_;
  const ArrivingChunks& arriving_;
  BlameLedger& blame_;
  MidstateList& list_;
  BlobProver& prover_;
  PeerBans& bans_;
  OutputQueue& out_;

  std::map<ChunkIndex, OwnCrec> crecs_;        ///< each was checked against the bytes
  std::map<ChunkIndex, bool> awaiting_links_;  ///< true: since before the last tick
};

}  // namespace waggle::transfer
