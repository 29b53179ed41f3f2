// The policy settings of transfer sessions; members of Tuning (transfer/tuning.hpp).
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

/// Which sessions stay open (SessionKeeper).
struct SessionKeeperTuning {
  /// From a membership change to dialling the mesh; a joining node knows the cluster's size by
  /// then.
  Duration mesh_delay = std::chrono::seconds(1);
  /// The interval between keepalive messages and redials in the mesh. Linux forgets a connection's
  /// minimum round-trip time after 300 s, and TCP keepalive probes do not renew it.
  Duration mesh_interval = std::chrono::seconds(60);
  /// The members are served in so many groups during that interval, which avoids a burst.
  std::uint32_t mesh_turns = 12;
  /// A session that neither a swarm nor the mesh needs is closed after this time without traffic.
  Duration idle_timeout = std::chrono::seconds(30);
  /// The interval between searches for idle sessions, each of which visits every swarm.
  Duration idle_check_interval = std::chrono::seconds(5);
  /// From this many sessions on, each new one evicts an unused one, so that the hard limit is not
  /// reached.
  std::size_t evict_from_count = limits::sessions_max * 3 / 4;
  /// A session that was used more recently than this is not evicted.
  Duration evict_idle_min = std::chrono::milliseconds(250);
};

/// How requests for whole chunks share this node's uplink (SessionTable).
struct UplinkTuning {
  /// A further peer is answered BUSY while `uploads_max` peers are served and `late_uploads_min` of
  /// them have waited `upload_late_after` for a block. A few peers with a whole chunk can serve the
  /// rest; many with a part each cannot. One late peer alone may just have stopped reading.
  /// Peers that ask together are not late yet, so two whose blocks take that long are enough too.
  std::size_t uploads_max = 6;
  std::size_t late_uploads_min = 2;
  Duration upload_late_after = std::chrono::milliseconds(500);
  /// A peer that has taken no block for this long may be dead, and is not counted.
  Duration upload_dead_after = std::chrono::seconds(5);
};

}  // namespace waggle::transfer
