// The policy settings of upstream permits and chunk leases; members of Tuning
// (transfer/tuning.hpp).
#pragma once

#include "base/time.hpp"
#include "transfer/claims/claims_tuning.hpp"

#include <array>
#include <chrono>
#include <cstdint>

namespace waggle::transfer {

/// How the swarms of one node share its requests to an origin (ExtentBudget).
struct ExtentBudgetTuning {
  /// While nothing is granted, one more swarm may ask after each such interval: other nodes may
  /// hold the first swarm's extents for a long time.
  Duration widen_interval = std::chrono::milliseconds(100);
  /// The interval between two blobs that are started beyond the budget because a reader waits for
  /// their first byte. It leaves idle nodes time to take them.
  Duration first_byte_interval = std::chrono::milliseconds(200);
  /// No blob is started beyond the budget once this many extents of the origin are busy or
  /// requested; this bounds the node's connections.
  std::uint32_t first_byte_extents_max = 16;
};

/// The cluster-wide permits for requests to one registry host (HostPermits, HostBook).
struct HostPermitTuning {
  /// One timeout per request to a registrar; then the next registrar is asked. They are short
  /// because every upstream request waits for its permit.
  std::array<Duration, 2> ask_timeouts = {std::chrono::milliseconds(50),
                                          std::chrono::milliseconds(100)};
  /// A registrar that did not answer is skipped for this long.
  Duration silence_memory = std::chrono::seconds(5);
  /// A node that was told to wait asks again at this interval, because a grant may be lost.
  Duration waiting_refresh = std::chrono::milliseconds(500);
  /// The interval between HOLD messages, which list a node's permits and keep them alive.
  Duration hold_interval = std::chrono::seconds(1);
  /// A younger request is not reported as slow: it may still be connecting.
  Duration slow_after = std::chrono::seconds(1);

  /// From the grant to the first HOLD that lists the permit: two hold intervals.
  Duration first_hold_timeout = std::chrono::seconds(2);
  /// Between HOLDs that list the permit: three are missed in a row.
  Duration hold_timeout = std::chrono::milliseconds(3500);
  /// A permit whose request delivers no byte for this long no longer counts against the limit.
  Duration stall_timeout = std::chrono::seconds(10);
  /// A waiting node that does not repeat its request for this long is dropped.
  Duration asker_ttl = std::chrono::seconds(2);
  /// A node is told of the host's pauses for this long after its last message.
  Duration client_ttl = std::chrono::minutes(1);
  /// The table of an unused host is dropped after this time.
  Duration table_ttl = std::chrono::minutes(10);
  /// Two reports of a host's pause are the same if their ends differ by at most this transit time.
  Duration same_pause_tolerance = std::chrono::milliseconds(100);
  /// After the registrar's process was paused nothing expires for this long, because messages are
  /// waiting unread.
  Duration pause_allowance = std::chrono::milliseconds(500);

  ConcurrencyTuning concurrency{};  ///< per host
};

/// Chunk leases for lazy readers (Leases).
struct LeaseTuning {
  /// After this time the node fetches without a lease: a reader is blocked, and leases only save
  /// upstream bytes.
  Duration answer_timeout = std::chrono::milliseconds(100);
  /// How long a denial or an unused grant is kept; then the node asks again or releases the lease.
  Duration answer_ttl = std::chrono::milliseconds(100);
};

}  // namespace waggle::transfer
