// The policy settings of the session sockets; a member of TcpConfig. The settings of the protocol
// are in transfer/tuning.hpp.
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

/// How events are batched on their way to the driver's thread (SessionInbox).
struct InboxTuning {
  /// The requested blocks of one session that make a batch.
  std::size_t blocks_max = 16;
  /// How long an event that is not urgent may wait for others.
  Duration delay_max = std::chrono::milliseconds(4);
  /// While this much is undelivered no socket is read, and TCP slows the senders.
  std::size_t bytes_max = 16 * limits::MiB;
};

/// When a session gets more connections (ConnectionCounts).
struct ConnectionTuning {
  /// A measurement lasts this long, and up to `round_max` until `round_bytes` were sent.
  Duration round_min = std::chrono::milliseconds(100);
  Duration round_max = std::chrono::milliseconds(500);
  std::uint64_t round_bytes = 512 * limits::KiB;
  /// More are tried if the connections have unacknowledged data for this share of the time,
  double busy_share = 0.8;
  /// and if each sends at this rate [bytes/s]. On slower links they would only add to the losses.
  double rate_min = 1e6;
  /// They are kept if each brings this share of what the others bring,
  double gain_share = 0.3;
  /// and if the node's rate exceeds the best of the recent rounds by this share.
  double gain_min = 0.2;
  std::size_t recent_rounds = 10;
  /// The longest wait for them before they are measured.
  Duration dial_wait = std::chrono::seconds(1);
  /// From a probe that gained nothing to the next; grows eightfold each time.
  Duration probe_interval_min = std::chrono::milliseconds(400);
  Duration probe_interval_max = std::chrono::seconds(30);
  /// If half of them would have carried a session's rate for this long, the others end.
  Duration spare_after = std::chrono::seconds(2);
  /// A session that stays below `rate_min` for this long returns to one connection.
  Duration idle_after = std::chrono::seconds(5);
};

/// When a session is dialled again (SessionPath).
struct PathTuning {
  /// A dial also tries the peer's next address after this time (RFC 8305).
  Duration dial_stagger = std::chrono::milliseconds(250);
  /// A session's connections are read at this interval, until `watch_for` after its last data.
  Duration sample_interval = std::chrono::milliseconds(50);
  Duration watch_for = std::chrono::seconds(1);
  /// Between checks while no session sends.
  Duration idle_interval = std::chrono::seconds(1);

  /// After a retransmission timeout, and this long without a packet from the peer, its other
  /// addresses are tried. A failover must end before a swarm gives its holders up, after 1 s.
  Duration quiet_min = std::chrono::milliseconds(300);
  /// The address in use then has this head start, plus two round trips.
  Duration rescue_stagger = std::chrono::milliseconds(150);
  /// A connection is silent after so many timeouts in a row, and this long after the first. At
  /// Linux's shortest timeout, that is after three retransmissions.
  unsigned silent_timeouts = 2;
  Duration silent_after = std::chrono::milliseconds(1250);
  /// For connecting, when a session is dialled again.
  Duration redial_timeout = std::chrono::seconds(1);
  /// Dials that begin within this time after a session has opened may have crossed its own. It is
  /// shorter than the time in which a stall is noticed.
  Duration settled_after = std::chrono::milliseconds(300);

  /// Between attempts to return to a preferred address.
  Duration return_interval = std::chrono::seconds(3);
  /// If a path fails again within this time of a return, the wait before the next one doubles, up
  /// to the same time.
  Duration return_hold_max = std::chrono::seconds(60);

  /// The path may drop large packets, so a silent session's replacement uses segments of this size
  /// (RFC 4821). It is below any usual size, so the peer can tell such a session too.
  int small_segment_bytes = 1000;
  /// If that does not help either, other sources must take over. The session ends if, in
  /// `trial_time` and four round trips, it retransmits and delivers neither what was waiting nor
  /// `trial_bytes`, unless it has once delivered `proven_bytes` in that time.
  Duration trial_time = std::chrono::milliseconds(300);
  std::uint64_t trial_bytes = 32 * limits::KiB;
  std::uint64_t proven_bytes = 256 * limits::KiB;
  /// The peer then gets no session for this long. Small messages would pass on a new one, and make
  /// swarms wait for chunks that cannot.
  Duration quarantine = std::chrono::seconds(15);
  /// Segments of full size are tried again after this time. It grows fourfold with each silence,
  /// unless `proven_bytes` were delivered in between.
  Duration widen_hold_min = std::chrono::seconds(30);
  Duration widen_hold_max = std::chrono::minutes(30);
};

struct TcpTuning {
  /// What the kernel may hold unsent (TCP_NOTSENT_LOWAT); control messages wait behind it.
  int unsent_bytes_max = 32 * 1024;
  /// On a fast connection that limit only adds wake-ups. It becomes what is sent in `time`, if that
  /// is at least `bytes_min` (UnsentLimit).
  struct FastUnsent {
    Duration time = std::chrono::milliseconds(20);
    std::size_t bytes_min = 256 * limits::KiB;
    std::size_t bytes_max = 2 * limits::MiB;
    /// The period over which the rate is measured.
    Duration window = std::chrono::milliseconds(200);
  } fast_unsent{};
  /// TCP keepalive. The first probe is late because dozens of sessions may be idle permanently.
  std::chrono::seconds keepalive_idle{30};
  std::chrono::seconds keepalive_interval{5};
  int keepalive_probes = 2;
  /// Data that stays unacknowledged this long ends the session, as lost keepalives do.
  std::chrono::milliseconds unacknowledged_timeout{20'000};
  /// The pause after a failed accept, which means that the process is out of descriptors.
  Duration accept_backoff = std::chrono::milliseconds(100);
  /// SO_RCVLOWAT is raised only if a record lacks this many bytes; below that, one more wake-up is
  /// cheaper than the system call.
  int low_water_bytes_min = 4096;
  /// The link time that one write should take (WriteBatch). Encrypted data cannot be rerouted or
  /// overtaken by control messages, while small writes cost system calls.
  Duration write_time_max = std::chrono::milliseconds(50);

  /// While this much has overtaken a slower connection's records, the faster ones are not read.
  std::size_t early_bytes_max = 16 * limits::MiB;
  /// Unused buffers for records that are kept (FramePool).
  std::size_t spare_bytes_max = 32 * limits::MiB;

  ConnectionTuning connections{};
  PathTuning paths{};
  InboxTuning inbox{};
};

}  // namespace waggle::transfer
