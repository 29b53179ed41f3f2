// The policy settings of upstream concurrency, permits and chunk leases; members of Tuning
// (transfer/tuning.hpp).
#pragma once

#include "base/backoff.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"

#include <array>
#include <chrono>
#include <cstdint>

namespace waggle::transfer {

/// How many requests one node sends to one origin at once, and how long they are (OriginWindow).
struct ConcurrencyTuning {
  /// The limit starts at one, so that a blob on a slow link arrives in order. If that request
  /// brings `fast_rate` [bytes/s], the first probe skips a doubling.
  double fast_rate = 4e6;
  /// The limit stops rising here.
  std::uint32_t limit_max = 128;
  /// So many blobs of a node may claim at once, or as many as the cluster has permits.
  std::uint32_t claiming_blobs_min = 32;
  /// Each request fills one chunk in memory. Beyond this sum further requests wait.
  std::uint64_t buffer_bytes_max = 128 * limits::MiB;
  /// A measurement lasts this long, or one latency of the origin if that is more.
  Duration round_min = std::chrono::milliseconds(50);
  /// On a slow link it goes on until `round_bytes_min` have arrived, for up to `slow_round`.
  std::uint64_t round_bytes_min = 512 * limits::KiB;
  Duration slow_round = std::chrono::seconds(1);
  /// Requests are worth having if each brings this share of what the others bring.
  double gain_share_min = 0.3;
  /// If more were waiting in the socket behind this share of the bytes, this node or its peers are
  /// the bottleneck. Further requests would only bring the chunks out of order.
  double backlog_share_max = 0.75;
  /// Throughput below this share of the earlier one has collapsed.
  double collapse_share = 0.6;
  /// From a probe that gained nothing to the next; grows fourfold each time. The first is short,
  /// because one measurement can be wrong.
  Duration probe_interval_min = std::chrono::milliseconds(100);
  Duration probe_interval_max = std::chrono::seconds(30);
  /// A probe delays about one chunk, which is costly on a slow link. So the interval is also the
  /// time that this many bytes take.
  std::uint64_t probe_spacing_bytes = limits::extent_bytes;
  /// How long a refusal or a collapse caps the limit; doubles each time.
  Duration cap_time_min = std::chrono::seconds(5);
  Duration cap_time_max = std::chrono::minutes(5);
  /// A request lasts about this long, so that a lower limit soon takes effect.
  Duration part_time = std::chrono::seconds(1);
  /// Finding the limit takes about so many latencies: two for each step.
  int search_latencies = 4;
  /// For this long after an origin showed a request quota, each blob takes one long request.
  Duration quota_known_for = std::chrono::minutes(1);
  /// Between the attempts of all swarms at an exhausted quota.
  BackoffPolicy quota_backoff{std::chrono::milliseconds(250), std::chrono::seconds(1)};
  /// They end when the origin has sent nothing for this long.
  Duration quota_wait_max = std::chrono::seconds(15);
  /// Clients fetch so many layers at once. With that many under way, more may be queued.
  std::size_t client_blobs = 3;
  /// For this long after a refusal, the origin's requests are left to such queued blobs.
  Duration refusal_known_for = std::chrono::minutes(10);
  /// Shorter requests would mainly load the origin.
  std::uint64_t part_bytes_min = limits::MiB;
  /// The pace of one connection is known after so many bytes, or after `round_min`.
  double pace_bytes_min = 32 * limits::KiB;
  /// Older measurements of it count half after so many bytes, or so much time in bodies.
  double pace_bytes_max = limits::extent_bytes;
  Duration pace_time_max = std::chrono::seconds(2);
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
};

/// Chunk leases for lazy readers (Leases).
struct LeaseTuning {
  /// After this time the node fetches without a lease: a reader is blocked, and leases only save
  /// upstream bytes.
  Duration answer_timeout = std::chrono::milliseconds(100);
  /// A reader of slices asks so many more times, because full links delay and drop datagrams.
  std::uint32_t patient_repeats = 5;
  /// How long a denial or an unused grant is kept; then the node asks again or releases the lease.
  Duration answer_ttl = std::chrono::milliseconds(100);
};

}  // namespace waggle::transfer
