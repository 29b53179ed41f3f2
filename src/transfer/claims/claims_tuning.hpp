// The policy settings of extent claims; a member of Tuning (transfer/tuning.hpp).
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

/// How a node talks to the registrars of a blob that it wants (ClaimSeeker).
struct SeekerTuning {
  /// Intervals between WANTs; the last one repeats. The first are short so that nodes that start
  /// together learn of each other quickly.
  std::array<Duration, 4> want_intervals = {
      std::chrono::milliseconds(100), std::chrono::milliseconds(200),
      std::chrono::milliseconds(500), std::chrono::seconds(1)};
  /// The longest interval while the node holds a claim: a wanter that the fetcher does not know yet
  /// gets no offers from it.
  Duration fetcher_want_interval = std::chrono::milliseconds(200);
  /// The same for the fetcher of extent 0 during its first `first_extent_wants` WANTs. That covers
  /// one second; wanters that arrive later have missed the start anyway.
  Duration first_extent_want_interval = std::chrono::milliseconds(50);
  std::size_t first_extent_wants = 20;
  /// Timeouts of successive CLAIMs and CONFIRMs; the last one repeats.
  std::array<Duration, 3> ask_timeouts = {std::chrono::milliseconds(50),
                                          std::chrono::milliseconds(100),
                                          std::chrono::milliseconds(200)};
  /// Answers are sometimes late on full links, so the first CLAIM waits twice as long as the
  /// slowest recent answer took, up to this time.
  Duration ask_timeout_max = std::chrono::milliseconds(600);
  /// Unanswered CLAIMs before the next registrar is asked; one datagram may simply be lost.
  std::size_t asks_per_registrar = 2;
  /// A registrar that did not answer is asked last for this long.
  Duration silence_memory = std::chrono::seconds(5);
  /// After this long without an answer the node turns to the fallback registrars, and then fetches
  /// without a claim: finishing the pull matters more than saving upstream traffic.
  Duration unreachable_after = std::chrono::seconds(2);
  /// A node that was told to wait repeats its CLAIM at this interval, because a grant may be lost.
  Duration waiting_refresh = std::chrono::milliseconds(500);
  /// CONFIRM rounds before silence counts as consent, so that dead registrars cannot block a pull.
  std::size_t confirm_rounds_max = 6;
  /// The pause after a lost vote, plus a random part that separates the competing nodes.
  Duration backoff_min = std::chrono::milliseconds(5);
  Duration backoff_jitter = std::chrono::milliseconds(20);
  /// The interval between PROGRESS messages, which keep a claim alive.
  Duration progress_interval = std::chrono::milliseconds(250);
  /// How often the completion of an extent is repeated; if it is lost, the extent is fetched again.
  int done_repeats = 3;
};

/// How a registrar tracks the nodes that want a blob (WanterTable).
struct WanterTuning {
  /// A wanter that sends nothing for this long is dropped; it normally sends a WANT every second.
  Duration ttl = std::chrono::seconds(5);
  /// The shortest time between two WANTs that gives a usable download rate.
  Duration rate_window = std::chrono::milliseconds(500);
  /// Measurement starts with a wanter's first bytes or after this time. First bytes are late on a
  /// busy machine and when many nodes start at once.
  Duration first_bytes_timeout = std::chrono::milliseconds(1500);
  /// A wanter whose last measurement is this old counts as slow: it may be dead.
  Duration rate_ttl = std::chrono::milliseconds(2500);
  /// The fewest measured wanters whose median says which of them is slow.
  std::size_t rates_min = 3;
  /// A wanter is slow below this share of the median rate.
  double slow_rate_share = 0.5;
  /// A first measurement shorter than `short_first_window` is noisy, so the threshold for it is
  /// multiplied by `short_first_window_share`.
  Duration short_first_window = std::chrono::seconds(1);
  double short_first_window_share = 0.5;
  /// A node is distrusted once this many others have banned it; a single accuser may lie.
  std::size_t accusers_min = 2;
  /// A wanter that arrives after this many bytes were fetched is a late joiner. It needs its link
  /// to catch up, so other nodes fetch first.
  std::uint64_t late_joiner_bytes = 2 * limits::MiB;
};

/// When a registrar lets a claim expire (ExtentClaims).
struct ClaimExpiryTuning {
  /// From the grant to the first PROGRESS; it covers the vote of the other registrars.
  Duration first_progress_timeout = std::chrono::seconds(2);
  /// Between PROGRESS messages: three are missed in a row.
  Duration progress_timeout = std::chrono::milliseconds(750);
  /// A claim that grows by less than `growth_bytes_min` in this time has stalled. The minimum keeps
  /// a trickle from holding an extent.
  Duration stall_timeout = std::chrono::seconds(5);
  /// For a claim's first bytes, once a takeover has stalled too: the origin is late for every node.
  Duration late_origin_timeout = std::chrono::seconds(45);
  std::uint64_t growth_bytes_min = limits::block_bytes;
  /// The lifetime of a claim on one extent, however it grows. If upstream is slow for all nodes it
  /// is extended to twice the time at the fair rate, up to `slow_lifetime_max`.
  Duration lifetime = std::chrono::seconds(60);
  Duration slow_lifetime_max = std::chrono::seconds(240);
  /// An extent that the other registrars refused is not granted for this long: another node has it.
  Duration refused_extent_delay = std::chrono::seconds(1);
  /// The measurement of a claim's recent rate restarts after this time.
  Duration recent_window_max = std::chrono::seconds(4);
};

/// When a registrar judges a claim to be slow (ClaimRates). The fair rate is the best recent total
/// rate divided by the number of fetchers.
struct ClaimRateTuning {
  /// The period over which the total rate is measured.
  Duration window = std::chrono::seconds(1);
  /// A claim's rate counts once the fair rate would have delivered `measure_bytes`, within these
  /// bounds. TCP shares a slow link unevenly over shorter periods.
  Duration measure_time_min = std::chrono::seconds(1);
  Duration measure_time_max = std::chrono::seconds(8);
  std::uint64_t measure_bytes = 4 * limits::MiB;
  /// A younger claim is not revoked for being slow: a busy machine starts slowly, and the few MiB
  /// in flight to the fetcher would be downloaded twice.
  Duration revoke_age_min = std::chrono::seconds(4);
  /// The same for a node that receives the whole blob slowly, which shows that its link is narrow.
  Duration slow_node_revoke_age_min = std::chrono::seconds(2);
  /// A claim is slow if its remainder takes longer than `slow_factor` times the time at the fair
  /// rate, plus `slow_margin`. A smaller gain does not pay for a new request.
  double slow_factor = 4.0;
  Duration slow_margin = std::chrono::seconds(4);
};

/// Which wanter gets the next extent (GrantPolicy).
struct GrantTuning {
  /// One node fetches a blob, with as many requests as pay. Its own link may be the narrow one, so
  /// after this time another node fetches one extent for comparison, and again after each interval.
  Duration first_comparison_after = std::chrono::milliseconds(1500);
  Duration comparison_interval = std::chrono::seconds(30);
  /// A fetcher with more claims has gained from parallel requests, and is not compared.
  std::size_t narrow_claims_max = 2;
  /// The other node replaces the fetcher if it is so many times as fast.
  double replacement_factor = 2;
};

struct ClaimsTuning {
  /// Only this many blobs at once use the short first `want_intervals`; with more, WANTs would be
  /// most of the traffic.
  std::size_t fast_start_blobs_max = 16;
  /// How many other wanters NEWS names. Others connect to the node by themselves.
  std::size_t news_sample = 32;
  /// An unused claim table is dropped after this time.
  Duration table_ttl = std::chrono::minutes(10);
  /// A timer that fires later than this shows that the process itself was paused.
  Duration pause_threshold = std::chrono::milliseconds(100);
  /// After such a pause nothing expires for this long, because messages are waiting unread.
  Duration pause_allowance = std::chrono::milliseconds(500);

  SeekerTuning seeker{};
  WanterTuning wanters{};
  ClaimExpiryTuning expiry{};
  ClaimRateTuning rates{};
  GrantTuning grants{};
};

inline constexpr ClaimsTuning default_claims_tuning{};

}  // namespace waggle::transfer
