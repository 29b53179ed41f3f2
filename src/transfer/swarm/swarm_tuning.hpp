// The policy settings of a swarm's parts; a member of Tuning (transfer/tuning.hpp).
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"
#include "content/origin_pace.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace waggle::transfer {

/// Each group names the classes that read it. They keep a reference, so the settings must outlive
/// them.
struct SwarmTuning {
  /// Swarm's own timers.
  struct Timers {
    /// Between rounds of timeouts while a swarm is active; at most half a beat.
    Duration tick_period = std::chrono::milliseconds(100);
    /// Between look-ups in the index, which may have learned of more holders.
    Duration holders_period = std::chrono::milliseconds(200);
    /// A swarm without readers stays open this long and serves its chunks.
    Duration linger = std::chrono::seconds(30);
    /// The same for a finished provisional swarm that no peer needs. Its name has spread by then.
    Duration segment_linger = std::chrono::seconds(3);
    /// Requests go on for so long after the last reader, whose client may be about to resume.
    Duration abandoned_after = std::chrono::milliseconds(1500);
    /// A swarm whose client has waited this long gets the next free request slots.
    Duration starving_after = std::chrono::milliseconds(300);
    /// An open response of the origin is read for so long after a client's last range.
    Duration range_gap_max = std::chrono::seconds(10);
    /// A transient swarm gives up when its holders have failed and its reader has waited this long.
    Duration transient_patience = std::chrono::seconds(1);
    /// After so long without a sparse reader, reading ahead ends.
    Duration read_ahead_time = std::chrono::milliseconds(500);
  } timers{};

  /// TransferProgress. The beat is the unit of waits that shrink on faster links: the time in
  /// which `bytes` of the blob arrive.
  struct Beat {
    /// More than the queues on a piece's way hold.
    std::uint64_t bytes = 12 * limits::MiB;
    /// A busy machine may not run a thread for a good part of this time.
    Duration min = std::chrono::milliseconds(50);
    /// The beat up to 100 Mb/s, and before the rate is known.
    Duration max = std::chrono::seconds(1);
  } beat{};

  /// FailureDetector.
  struct GiveUp {
    /// A provisional swarm ends after so many, because its readers can still ask the origin
    /// themselves.
    std::uint32_t segment_failures_max = 3;
    /// Without a sign of life from any source; then a failing origin fails the swarm.
    Duration after = std::chrono::seconds(8);
    /// The same if the origin is closed to this node and no other node has a byte.
    Duration without_source_after = std::chrono::seconds(1);
    /// Failed origin requests in a row that make the origin unreachable.
    std::uint32_t failures_max = 3;
    /// After so many, and half of `after`, other swarms need not wait as long for the origin.
    std::uint32_t origin_down_failures = 2;
    /// How long other swarms go by that finding.
    Duration origin_down_for = std::chrono::seconds(15);
  } give_up{};

  /// ReaderSet.
  struct Readers {
    /// A reader without progress on its next chunk for this long gets it from the origin.
    Duration bypass_after = std::chrono::seconds(3);
    /// Random addition, so that not all nodes do so at once: one node's fetch serves all.
    Duration bypass_jitter = std::chrono::milliseconds(750);
    /// A lazy reader's random delay per peer, if no leases prevent duplicate fetches.
    Duration lazy_jitter_per_peer = std::chrono::milliseconds(20);
    /// The bound of that delay: a container is blocked meanwhile.
    Duration lazy_jitter_max = std::chrono::milliseconds(500);
    /// With ReadAhead::eager, readers that go on in sequence for this much want the whole blob.
    std::uint64_t sequential_bytes = 8 * limits::MiB;
    /// Until then, so many times what they have continued is fetched ahead of them.
    std::uint64_t read_ahead_factor = 8;
    /// How far ahead chunks are wanted while all nodes read in order. They then want the same
    /// chunks at the same time.
    std::uint64_t crowd_window_bytes = 8 * limits::MiB;
    /// Playback windows that the picker considers; each costs a scan.
    std::size_t windows_max = 16;
  } readers{};

  /// PlaybackWindow.
  struct Picker {
    /// Chunks at a reader's position that are pulled strictly in order.
    std::uint32_t urgent_chunks = 2;
    /// The least length of a playback window, for blobs with large chunks.
    std::uint32_t window_chunks_min = 8;
    /// The part ahead of a reader that is pulled before the rest of the blob.
    std::uint64_t window_bytes = 16 * limits::MiB;
  } picker{};

  /// CandidateSet.
  struct Candidates {
    /// Further nodes are not remembered.
    std::size_t candidates_max = 1024;
    /// After a failed dial; doubles with each failure.
    Duration dial_backoff_first = std::chrono::seconds(1);
    /// Enough doublings to reach `dial_backoff_max`.
    std::uint32_t dial_doublings_max = 6;
    /// An unreachable candidate is still tried this often.
    Duration dial_backoff_max = std::chrono::seconds(60);
  } candidates{};

  /// PeerSet, PeerConnector and PeerTracker.
  struct Peers {
    /// Of the median rate: a slower peer gets one chunk at a time.
    double slow_share = 0.25;
    /// A peer that does not answer a dial or an OPEN makes room for another.
    Duration opening_timeout = std::chrono::seconds(5);
    /// Before a peer whose session ended is dialled again.
    Duration reconnect_after = std::chrono::seconds(1);
    /// Before a peer that had no room is asked again.
    Duration overloaded_for = std::chrono::seconds(5);
    /// Before a peer that timed out or closed the swarm is tried again.
    Duration suspended_for = std::chrono::seconds(30);
    /// One peer in so many is from another zone, so that no zone is an island.
    std::size_t other_zone_one_in = 4;
  } peers{};

  /// Swarm::open_fence.
  struct Zones {
    /// With `transfer.cross_zone: origin`, the origin counts as down after either of these.
    std::uint32_t origin_failures_max = 2;
    Duration origin_silence_max = std::chrono::seconds(4);
  } zones{};

  /// HaveBatcher.
  struct Haves {
    /// HAVEs are collected this long into one message.
    Duration delay = std::chrono::milliseconds(10);
    /// The same while no peer requests whole chunks.
    Duration beside_offers = std::chrono::seconds(1);
    /// Of the peers that request chunks, so many hear at once of one that only this node has.
    std::size_t first_recipients = 2;
    /// The others hear of it after this time. On a slow link a chunk takes a second.
    Duration withheld_for = std::chrono::seconds(2);
  } haves{};

  /// ChunkSources.
  struct Sources {
    /// Without progress from any peer for this long, holders stop blocking claims.
    Duration holder_timeout = std::chrono::seconds(1);
    /// On that timeout if many nodes draw on few holders, where the first block is slow.
    int crowded_timeout_factor = 4;
    /// The assumed rate at which a holder hashes a blob for its midstate list.
    std::uint64_t list_bytes_per_ms = 500'000;
    /// The longest wait for that list.
    Duration list_timeout_max = std::chrono::seconds(8);
    /// An attested chunk whose last piece is younger is not fetched from the origin.
    Duration piece_gap_max = std::chrono::seconds(1);
  } sources{};

  /// ChunkSelector.
  struct Pulls {
    /// The least depth for a complete peer. A partial peer's is 1: more peers will have its chunks.
    std::size_t seeder_pipeline_chunks = 2;
    /// A peer's pipeline holds this much at its rate: several round trips between busy machines.
    /// One request is for up to a quarter of that.
    Duration pipeline_time = std::chrono::milliseconds(20);
    /// No further chunk is begun with so much unverified from the peer, or in all swarms.
    std::uint64_t peer_bytes_max = limits::reassembly_bytes_per_peer_max;
    std::uint64_t buffer_bytes_max = limits::download_buffer_bytes_max;
    /// With at most so many chunks missing, all assigned, a second source for each is fair.
    std::size_t endgame_chunks_max = 16;
    /// A younger download gets no second source.
    Duration endgame_wait_min = std::chrono::milliseconds(200);
    /// Before that, a second holder is asked for a reader's next chunk if it would have sent it so
    /// many times by now.
    int hedge_factor = 4;
  } pulls{};

  /// ResponseHandler and TransferProgress.
  struct Downloads {
    /// A request may take so many times its expected time.
    int timeout_factor = 4;
    /// Timeouts without a block in between after which the peer is suspended.
    std::uint32_t timeouts_max = 4;
    /// Unverified blocks of one chunk count as progress this long, so a trickle cannot stall a
    /// reader for ever.
    Duration block_credit = std::chrono::seconds(6);
  } downloads{};

  /// RateMeter and FlowMeter.
  struct Rates {
    /// Of a new sample in the moving average.
    double weight = 0.3;
    /// Sockets are read and written in turns, so shorter samples are merged.
    Duration sample_min = std::chrono::milliseconds(5);
    /// A sample of a flow ends after this time or after `sample_bytes`, whichever comes first.
    Duration sample_max = std::chrono::seconds(1);
    std::uint64_t sample_bytes = 4 * limits::MiB;
  } rates{};

  /// ArrivingChunks.
  struct Pieces {
    /// A chunk without a byte for this long gives way if memory is short.
    Duration abandoned_after = std::chrono::seconds(10);
    /// No further chunk begins to arrive while all swarms buffer this much. The rest of
    /// Pulls::buffer_bytes_max is reserved for chunks that are requested whole.
    std::uint64_t buffer_bytes_max = 160 * limits::MiB;
  } pieces{};

  /// UpstreamStatus and FetchHandler.
  struct Upstream {
    /// The pause after a failed origin request; doubles with each failure.
    Duration backoff_first = std::chrono::milliseconds(200);
    /// Enough doublings to reach `backoff_max`.
    std::uint32_t doublings_max = 5;
    /// The longest pause that the origin did not ask for.
    Duration backoff_max = std::chrono::seconds(5);
    /// A longer Retry-After is cut to this.
    Duration retry_after_max = std::chrono::seconds(60);
    /// Pauses vary by this share either way, so that nodes do not retry together.
    double jitter = 0.25;
    /// Claims are kept through a pause of the host that is no longer than this.
    Duration brief_pause = std::chrono::seconds(2);
    /// A swarm waits for a quota in steps of at most this, because a long pause would fail it. The
    /// upstream client sends nothing before Retry-After has passed.
    Duration quota_step_max = std::chrono::seconds(5);
  } upstream{};

  /// ExtentFetcher and ClaimDemand.
  struct Extents {
    /// Extents that one swarm asks for at once.
    std::uint32_t appetite_max = 16;
    /// Without registrars a node picks among so many of the first missing extents.
    std::size_t unclaimed_choices = 8;
    /// A node without registrars and peers takes so many at each notice of that.
    std::size_t unclaimed_alone = 16;
    /// Requests for one blob. At 90 MB/s each they bring more than one core can hash, and a crash
    /// loses the unfinished chunk of each.
    std::size_t requests_max = 24;
    /// Chunks that peers offer are fetched after all once these have sent nothing for this long.
    Duration peers_silent_after = std::chrono::seconds(1);
    /// Requests that are canceled to relieve the origin lose at most one byte in so many.
    std::uint64_t shed_one_in = 100;
  } extents{};

  /// A blob's first response, which runs towards its end (LongResponses).
  struct Lead {
    /// Larger blobs have none: tails arrive out of order, and would be hashed only at the end.
    std::uint64_t blob_bytes_max = 256 * limits::MiB;
    /// A blob above this size gives it up if it would take this long. Parts in order are then
    /// quicker, and a wait for the quota is short in comparison.
    std::uint64_t long_blob_bytes = 96 * limits::MiB;
    Duration long_blob_time = std::chrono::seconds(20);
    /// A blob that takes less gets no tails, because the bytes in flight are a large share of it.
    Duration split_time_min = std::chrono::seconds(1);
    /// Nor does one of which more than one byte in so many waits in socket buffers.
    std::uint64_t backlog_one_in = 32;
    /// A backlog shows only after so many bytes or so much time, because TCP's window starts small.
    std::uint64_t warm_up_bytes = 3 * limits::MiB;
    Duration warm_up_time = std::chrono::milliseconds(200);
    /// For so long before it meets a tail, it is read ahead of other fetches.
    Duration drain_time = std::chrono::seconds(1);
    /// They pause at most so long after its last bytes.
    Duration backlog_known_for = std::chrono::milliseconds(50);
    /// With fewer permits for the host, blobs take turns, and none keeps a connection.
    std::uint32_t permits_min = 16;
    /// A response is closed if the claim or permit for its next chunk takes this long.
    Duration idle_max = std::chrono::seconds(5);
  } lead{};

  /// SlicePace and OriginRequests: fetching for lazy readers.
  struct Slices {
    /// Among readers of slices a request lasts so long, or eight latencies. Other nodes wait for
    /// its end, and its node may be slow.
    Duration shared_time = std::chrono::milliseconds(400);
    /// The size of a slice before anything is measured, and of the request that learns a blob's
    /// size.
    std::uint64_t first_bytes = limits::MiB;
    /// A slice lasts so many times the origin's latency, because a reader may have to wait for it.
    int latencies = 4;
    /// The shortest slice, which bounds the request rate.
    Duration time_min = std::chrono::milliseconds(50);
    /// The longest slice, which bounds a reader's wait.
    Duration time_max = std::chrono::milliseconds(500);
    /// A slice is at most so many times the last: a short body may come from socket buffers at
    /// once.
    std::uint64_t growth_max = 4;
    /// A reader waits for another node's fetch as long as so many slices take.
    int patience_slices = 2;
    /// The lower bound of that wait.
    Duration patience_min = std::chrono::milliseconds(600);
    /// Its upper bound.
    Duration patience_max = std::chrono::seconds(3);
    /// That wait before a slice was measured.
    Duration patience_unmeasured = std::chrono::milliseconds(1200);
    /// A new swarm waits at most this long for its peers to say what they have.
    Duration peer_states_wait = std::chrono::milliseconds(100);
    /// The same among readers of slices, whose links are full.
    Duration busy_states_wait = std::chrono::milliseconds(600);
    /// A chunk whose last piece is younger is still being fetched by another node.
    Duration piece_gap_max = std::chrono::milliseconds(250);
  } slices{};

  /// ReaderBypass.
  struct Bypass {
    /// The longest bypass request, in chunks.
    std::uint32_t chunks_max = 16;
    /// Peers that sent bytes this recently are still delivering, and the reader waits longer.
    Duration peers_active_for = std::chrono::seconds(1);
    /// That extra wait is the time in which so many chunks arrive.
    std::uint64_t extra_wait_chunks = 4;
    /// On the patience of a segment's reader behind other downloads. Its client is kept waiting
    /// meanwhile.
    int queued_segment_factor = 8;
    /// A lazy reader waits for a running fetch only if its chunk is among the next so many.
    std::uint32_t lazy_lead_chunks = 2;
    /// Its request begins at its own offset if that saves this much, and half of a latency.
    Duration focus_gain_min = std::chrono::milliseconds(15);
    /// While the origin's rate is unknown, it does so if that skips this much.
    std::uint64_t focus_bytes_min = 96 * limits::KiB;
    /// During recovery a node fetches without the claim after this long without progress.
    Duration recovery_timeout = std::chrono::seconds(10);
    /// The blob's size at this rate is added to that timeout.
    std::uint64_t recovery_bytes_per_ms = 20'000;
  } bypass{};

  /// SlowHolders.
  struct SlowHolders {
    /// The origin is used if the holders take so many times as long, and this much longer.
    int factor = 4;
    Duration gain_min = std::chrono::milliseconds(30);
    /// No more is expected of an origin [bytes/s], so holders that give a quarter of it are kept.
    double origin_rate_max = 100e6;
    /// What is expected of an origin that no node has measured.
    content::OriginPace assumed{std::chrono::milliseconds(200), 8e6};
    /// Holders are asked about their pace if they are so few.
    std::size_t asked_max = 4;
    /// The time that readers wait during one sample. It takes two slow samples in a row.
    Duration sample_time = std::chrono::milliseconds(400);
  } slow_holders{};

  /// BlobProver, ChunkVerifier and ProofSupervisor.
  struct Prover {
    /// Hashed in one job, but at least one chunk. It lets a node that is behind catch up.
    std::uint64_t job_bytes_max = 4 * limits::MiB;
    /// Midstates per REACHED while the blob is still coming, to save messages.
    std::size_t states_per_report_min = 8;
    /// The wait for the leader's midstates while the blob is still coming.
    Duration leader_timeout = std::chrono::seconds(1);
    /// With all chunks here the wait is the unhashed rest at this rate: a few times what hashing
    /// alone would take.
    std::uint64_t waited_bytes_per_s = 64 * limits::MiB;
    /// Signed links that are followed beyond the proven prefix; each look-up walks them.
    std::uint32_t links_followed_max = 64;
    /// A chunk waits for the link of one that lies at most so many chunks before it.
    std::uint32_t links_awaited_max = 16;
    /// A fetch may wait for the running hash while that is at most so far behind.
    std::uint64_t catch_up_bytes_max = 32 * limits::MiB;
    /// Digest mismatches after which the swarm fails.
    std::uint32_t mismatches_max = 3;
  } prover{};

  /// MidstateList.
  struct List {
    /// A list under which so many chunks failed and none passed is refused.
    std::uint32_t failures_max = 3;
    /// So is one under which so many senders failed on the same chunk.
    std::size_t failed_senders_max = 2;
    /// Dropped lists that are remembered for judging their provers; the oldest goes first.
    std::size_t dropped_max = 16;
  } list{};

  /// BlameLedger.
  struct Blame {
    /// A sender of wrong bytes whose guilt is open is not asked for this long.
    Duration set_aside_for = std::chrono::seconds(30);
    /// Further accusations are not remembered.
    std::size_t accusations_max = 64;
    /// Further disputed attestations of a chunk are not remembered.
    std::size_t disputed_per_chunk_max = 4;
  } blame{};

  /// PeerScores. A ban takes 100 points.
  struct Bans {
    /// Points that are forgiven per second, so that rare malformed messages never add up to a ban.
    double decay_per_second = 10.0 / 60;
    /// The length of a node's first ban; each further one doubles.
    Duration first_ban = std::chrono::minutes(10);
    /// The longest ban.
    Duration longest_ban = std::chrono::hours(24);
  } bans{};
};

/// For parts that are constructed without a configuration.
inline constexpr SwarmTuning default_swarm_tuning{};

}  // namespace waggle::transfer
