// Who sent which stripe of a relayed chunk that failed verification.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/verify/blame_ledger.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <map>
#include <optional>
#include <span>

namespace waggle::transfer {

/// Once the true block hashes are known, a sender is banned if it vouched for a wrong stripe as a
/// part of this very chunk. An honest hop that received wrong bytes does not vouch, and another
/// node's attestation does not count against it.
class StripeEvidence {
 public:
  StripeEvidence(RelayTable& relays, PeerBans& bans, BlameLedger& blame)
      : relays_(relays), bans_(bans), blame_(blame) {}

  /// Opens a case for a chunk that failed, and clears its wrong stripes so that they come again.
  /// Returns false if the whole chunk has to be replaced instead.
  bool chunk_failed(TimePoint now, ChunkIndex chunk, const Download& download,
                    std::span<const ChunkHash> blocks);
  /// Opens a case for an arriving chunk whose blocks had these hashes.
  void record(ChunkIndex chunk, std::span<const ChunkHash> blocks);
  /// Notes a sender's vouch. Returns true if the chunk has a case.
  bool add_vouch(TimePoint now, const NodeId& node, const RelayVouchMessage& message);
  /// @param blocks  the true hashes of the chunk's blocks
  /// @param link  the link by which the chunk was proven, if any
  void set_truth(TimePoint now, ChunkIndex chunk, std::span<const ChunkHash> blocks,
                 const std::optional<LinkProof>& link);
  void reset() { cases_.clear(); }
  [[nodiscard]] bool has_case(ChunkIndex chunk) const { return cases_.contains(chunk); }
  void check_invariants() const;

 private:
  void replace_wrong_blocks(TimePoint now, ChunkIndex chunk, const Crec& crec,
                            std::span<const ChunkHash> blocks);
  void judge(TimePoint now, ChunkIndex chunk, const RelayEvidence& evidence);

  RelayTable& relays_;
  PeerBans& bans_;
  BlameLedger& blame_;

  std::map<ChunkIndex, RelayEvidence> cases_;
};

}  // namespace waggle::transfer
