// Decides how long a chunk that may still come in relayed stripes is waited for before it is
// pulled.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/chunk_verifier.hpp"

#include <algorithm>
#include <map>
#include <optional>

namespace waggle::transfer {

/// Pulling what is merely late makes it later, because the pulled blocks share the links with the
/// stripes. Once no stripes come any more, there is room.
class RelayTimer {
 public:
  RelayTimer(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
             const CandidateSet& candidates, const PeerSet& peers, const TransferProgress& progress,
             const RelayTable& relays, const ChunkVerifier& verifier);

  /// A stripe was announced, or a frame of one arrived.
  void stripe_seen(TimePoint now) { last_stripe_ = now; }
  /// A stripe of this width was announced.
  void stripe_announced(TimePoint now, ChunkIndex chunk, std::uint32_t stripe_bytes);
  /// What a lost predecessor had not forwarded will not come, however long the lag has been.
  void session_closed(SessionId session);
  /// A peer has a fresh chunk that is missing here, so its stripes should be on their way.
  void chunk_announced(TimePoint now, ChunkIndex chunk) {
    if (readers_.is_known_to_want(chunk) || relays_.arriving().contains(chunk))
      announced_.try_emplace(chunk, now);
  }
  /// Notes which chunks of the peer's new state are expected as stripes.
  void peer_counted(TimePoint now, const SwarmPeer& peer);
  /// The chunk is here or given up. If it was arriving, its lag is measured.
  void chunk_finished(TimePoint now, ChunkIndex chunk);
  /// See Downlink::is_shared. Stripes then queue behind those of other swarms, at every hop, so
  /// neither a pause nor their order is a sign of a loss.
  void set_link_shared(bool is_shared) { is_link_shared_ = is_shared && !has_lost_hop_; }
  void reset() {
    announced_.clear();
    first_wide_.reset();
  }

  [[nodiscard]] const std::optional<TimePoint>& last_stripe() const { return last_stripe_; }
  [[nodiscard]] bool saw_stripe_within(TimePoint now, Duration span) const {
    return last_stripe_ && now - *last_stripe_ < span;
  }
  [[nodiscard]] bool are_stripes_flowing(TimePoint now) const {
    return saw_stripe_within(now, quiet_time());
  }
  [[nodiscard]] bool was_announced_within(TimePoint now, ChunkIndex chunk, Duration span) const;
  [[nodiscard]] bool is_link_shared() const { return is_link_shared_; }
  [[nodiscard]] Duration beat() const { return progress_.beat(); }
  /// The recent maximum of the time from a peer's HAVE until the chunk is here.
  [[nodiscard]] Duration lag() const { return lag_; }
  /// How long a missing stripe is waited for.
  [[nodiscard]] Duration grace(TimePoint now) const;
  /// Shorter if a reader waits for the chunk, unless it is striped from a seeder: such blocks begin
  /// at different moments.
  [[nodiscard]] Duration repair_grace(TimePoint now, ChunkIndex chunk, bool is_striped) const {
    return readers_.awaits(chunk) && !is_striped ? std::min(patience(), grace(now)) : grace(now);
  }
  /// True if a peer has the chunk and its stripes are still expected down a longer chain.
  [[nodiscard]] bool expects_stripes(TimePoint now, ChunkIndex chunk) const;
  /// True if nothing more of the chunk will come by multicast, whose sender waits for nobody.
  [[nodiscard]] bool is_multicast_over(TimePoint now, const RelayedChunk& relayed) const;
  /// True if a chunk that began to come, or has been awaited, since `since` should be here.
  [[nodiscard]] bool is_overdue(TimePoint now, TimePoint since) const;
  /// True if a reader has waited so long that the chunk is pulled whatever may be on its way.
  [[nodiscard]] bool starves_reader(TimePoint now, ChunkIndex chunk) const;
  /// The silence after which no more stripes are expected.
  [[nodiscard]] Duration quiet_time() const {
    return first_wide_ || is_link_shared_ ? patience() : beat() / 5;
  }

 private:
  [[nodiscard]] const SwarmTuning::RelayTiming& tuning() const {
    return node_.tuning().relay_timing;
  }
  /// The grace period that a slow link calls for.
  [[nodiscard]] Duration slow_link_grace() const;
  /// The least wait for a stripe. Wide ones come in bursts, and a repair doubles a whole chunk.
  [[nodiscard]] Duration patience() const {
    if (first_wide_) return tuning().bursty_beats * beat();
    return is_link_shared_ ? tuning().grace_lags * beat() : beat();
  }
  /// True if the chunk left before its fetcher knew of this node: a later one is already here.
  /// Wide stripes carry whole chunks by different routes, so their order tells nothing.
  [[nodiscard]] bool was_missed(ChunkIndex chunk) const;

  const LocalNode& node_;
  const BlobState& blob_;
  const ReaderSet& readers_;
  const CandidateSet& candidates_;
  const PeerSet& peers_;
  const TransferProgress& progress_;
  const RelayTable& relays_;
  const ChunkVerifier& verifier_;

  std::map<ChunkIndex, TimePoint> announced_;  ///< missing chunks: when a peer first had each
  std::optional<TimePoint> last_stripe_;
  std::optional<ChunkIndex> first_wide_;  ///< the lowest chunk that came in wide stripes
  Duration lag_{};
  bool is_link_shared_ = false;
  bool has_lost_hop_ = false;
};

}  // namespace waggle::transfer
