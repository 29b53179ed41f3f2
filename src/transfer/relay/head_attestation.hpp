// The signed hash of a blob's first head_bytes, with which readers on all nodes can start before
// the first chunk is complete.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/relay/relay_topology.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/verify/chunk_verifier.hpp"
#include "transfer/verify/peer_bans.hpp"
#include "transfer/verify/proof.hpp"

#include <optional>

namespace waggle::transfer {

class HeadAttestation {
 public:
  HeadAttestation(const LocalNode& node, const BlobState& blob, const RelayTable& relays,
                  const ChunkVerifier& verifier, RelayTopology& topology, PeerBans& bans,
                  OutputQueue& out);

  /// Signs the hash of a head that this node fetched. Returns false if none is needed.
  bool sign(const ChunkHash& hash);
  /// False if the message is to be ignored altogether, including the size that it states.
  [[nodiscard]] bool is_wanted(TimePoint now, const NodeId& sender,
                               const HeadMessage& message) const;
  /// Returns true if the message is valid and was taken. @pre is_wanted()
  bool accept(TimePoint now, const NodeId& sender, const HeadMessage& message);
  /// True while the attestation is useful to others: until the first chunk has left.
  [[nodiscard]] bool is_current() const;
  [[nodiscard]] bool is_own() const {
    return signed_ && signed_->signer == node_.identity().public_key();
  }
  /// Sends it down the branches that have no hop yet. This node's own takes the route of the first
  /// stripe.
  /// @pre is_current()
  void send(TimePoint now);
  /// See RelayStripe::cut.
  bool cut(SessionId session, HopName hop) { return route_.cut(session, hop); }
  void drop_branches() { route_.branches.clear(); }
  /// Emits HeadReady, once, when both the attestation and the bytes are here.
  void release_to_readers();
  void reset();

 private:
  [[nodiscard]] CrecSubject subject() const;

  const LocalNode& node_;
  const BlobState& blob_;
  const RelayTable& relays_;
  const ChunkVerifier& verifier_;
  RelayTopology& topology_;
  PeerBans& bans_;
  OutputQueue& out_;

  std::optional<Crec> signed_;
  RelayStripe route_;
  bool is_released_ = false;
};

}  // namespace waggle::transfer
