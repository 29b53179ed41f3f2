// The policy settings of the transfer module. Hard maximums are in base/limits.hpp.
#pragma once

#include "transfer/claims/claims_tuning.hpp"
#include "transfer/memory_scale.hpp"
#include "transfer/permits/permits_tuning.hpp"
#include "transfer/precedence/precedence_tuning.hpp"
#include "transfer/session/session_tuning.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <cstddef>

namespace waggle::transfer {

/// How many swarms without readers stay open. Each holds open files.
struct IdleSwarmTuning {
  /// A finished swarm only serves the peers that it has.
  std::size_t finished_max = 16;
  /// An unfinished swarm serves its chunks and waits for the next lazy read.
  std::size_t unfinished_max = 256;
};

/// Waits follow measured rates (SwarmTuning::Beat). The settings of the
/// sockets are in TcpConfig::tuning, because the exchange does not own the driver.
struct Tuning {
  SwarmTuning swarm;
  IdleSwarmTuning idle_swarms{};
  ClaimsTuning claims{};
  ConcurrencyTuning concurrency{};
  HostPermitTuning host_permits{};
  PrecedenceTuning precedence{};
  LeaseTuning leases{};
  SessionKeeperTuning session_keeper{};
  UplinkTuning uplink{};

  /// The defaults, with the buffers and the origin requests that fit into `memory`.
  [[nodiscard]] static Tuning for_memory(const MemoryScale& memory) {
    Tuning tuning;
    memory.apply(tuning.swarm.pulls.buffer_bytes_max, tuning.swarm.pulls.peer_bytes_max,
                 tuning.swarm.pieces.buffer_bytes_max, tuning.swarm.extents.requests_max,
                 tuning.concurrency.buffer_bytes_max);
    return tuning;
  }
};

}  // namespace waggle::transfer
