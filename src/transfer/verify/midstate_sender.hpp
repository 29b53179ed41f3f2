// Sends a midstate list in parts. Used for complete blobs and by swarms.
#pragma once

#include "transfer/output_queue.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/verify/proof.hpp"

#include <span>

namespace waggle::transfer {

struct ListTarget {
  SessionId session{};
  SwarmTag tag;
  std::uint64_t size = 0;  ///< of the blob
};

/// As another prover signed it.
void send_list(OutputQueue& out, const ListTarget& target, std::span<const Midstate> list,
               const ListSignature& signature);
/// Signed by this node. @pre this node has proven the blob
void send_own_list(OutputQueue& out, const LocalNode& node, const ListTarget& target,
                   const Digest& digest, std::span<const Midstate> list);

}  // namespace waggle::transfer
