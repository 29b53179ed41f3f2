// What a swarm remembers of who said what about its chunks, until the blob's proof tells who was
// right. docs/adversity.md
#pragma once

#include "base/bitfield.hpp"
#include "base/crypto/sha256.hpp"
#include "base/ids.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/verify/proof.hpp"

#include <array>
#include <vector>

namespace waggle::transfer {

/// The word for a chunk that is here.
struct OwnCrec {
  Crec crec;
  bool is_signed = true;  ///< own ones are signed when first asked for
  bool is_hashed = true;  ///< false: its link alone was checked, not its hash
  /// What this node may vouch for: that the chunk it passed on has this.
  [[nodiscard]] HashMark mark() const {
    return is_hashed ? hash_mark(crec.hash) : link_mark(*crec.link);
  }
};
/// A relayed CREC of a chunk of which no stripe has come yet.
struct EarlyCrec {
  Crec crec;
  std::vector<ChunkHash> blocks;  ///< of which it is the word
  std::vector<RelayBranch> ways;  ///< that nobody could be reached of
};
/// A list given up; its prover is judged once the truth is known.
struct RejectedList {
  std::array<std::byte, 32> hash{};
  NodePublicKey prover;
  bool refused = false;  ///< not taken again, whoever signs it
};
/// A list given up, and chunks here were verified under it.
struct FormerList {
  std::array<std::byte, 32> hash{};
  Bitfield linked;
};
/// A list of which parts lack.
struct ListAssembly {
  std::vector<Midstate> list;
  ListSignature signature;
};
/// A complete peer's bytes failed a link that another signed: one of the two lies.
struct Accusation {
  NodeId node;
  ChunkIndex chunk{};
  LinkProof link;
};

}  // namespace waggle::transfer
