// What the origin's answers about one blob have shown, and the back-off after failures.
#pragma once

#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/origin/origin_ledger.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace waggle::transfer {

class UpstreamStatus {
 public:
  UpstreamStatus(const LocalNode& node, const BlobState& blob, OriginLedger& origins, Prng& prng);

  /// The origin sent a successful response head.
  void answered(bool logged_in);
  /// The origin delivered a chunk, which ends the run of failures.
  void delivered(std::uint64_t bytes);
  /// Pauses with exponential back-off and jitter, or for as long as the origin asks. Requests that
  /// fail together count once.
  void failed(TimePoint now, std::optional<Duration> retry_after);
  void set_alive(bool is_alive) { is_alive_ = is_alive; }
  /// See FetchEnd::is_origin_alive; of the last request that has failed.
  [[nodiscard]] bool is_alive() const { return is_alive_; }
  void mark_unauthorized() { is_unauthorized_ = true; }
  /// Counts as a refusal, but the fault may lie only in this node's route.
  void mark_given_up() { is_unauthorized_ = has_given_up_ = true; }
  void mark_not_found() { is_not_found_ = true; }
  /// Waits as long as the origin asks, without counting a failure.
  void pause(TimePoint now, Duration time) { paused_until_ = std::max(paused_until_, now + time); }
  /// Waits for the origin's request quota, which is no failure either.
  void await_quota(TimePoint now, Duration time) {
    pause(now, std::min(time, tuning().quota_step_max));
    quota_retry_at_ = paused_until_;
  }
  /// See SegmentQueue.
  void set_queued(bool is_queued) { is_queued_ = is_queued; }
  [[nodiscard]] bool is_queued() const { return is_queued_; }
  void mark_without_ranges() { lacks_ranges_ = true; }
  /// A client brought a new URL or credential, so earlier denials no longer hold.
  void forget_denials();

  [[nodiscard]] bool is_unauthorized() const { return is_unauthorized_; }
  [[nodiscard]] bool has_given_up() const { return has_given_up_; }
  /// Also true if the configuration forbids origin requests.
  [[nodiscard]] bool is_not_found() const { return is_not_found_; }
  [[nodiscard]] bool is_denied() const { return is_unauthorized_ || is_not_found_; }
  /// True if the origin answers a range request with the whole blob.
  [[nodiscard]] bool lacks_ranges() const { return lacks_ranges_; }
  /// True once the origin has answered with a range.
  [[nodiscard]] bool serves_ranges() const { return has_answered_ && !lacks_ranges_; }
  [[nodiscard]] bool is_logged_in() const { return is_logged_in_; }
  /// Failed requests since the last delivered chunk.
  [[nodiscard]] std::uint32_t failures() const { return failures_; }
  [[nodiscard]] TimePoint paused_until() const { return paused_until_; }
  [[nodiscard]] bool is_usable(TimePoint now) const {
    return !is_denied() && !is_queued_ && now >= paused_until_;
  }
  /// True if a wait for the quota has lasted beyond `time`.
  [[nodiscard]] bool awaited_quota_after(TimePoint time) const { return quota_retry_at_ > time; }
  /// True if await_quota() covers the pause in one step.
  [[nodiscard]] bool is_one_step(Duration pause) const { return pause <= tuning().quota_step_max; }
  /// True if claims are worth keeping through a pause of this length.
  [[nodiscard]] bool is_brief(Duration pause) const {
    return pause <= tuning().brief_pause && serves_ranges();
  }

 private:
  [[nodiscard]] bool is_forbidden() const;
  [[nodiscard]] const SwarmTuning::Upstream& tuning() const { return node_.tuning().upstream; }

  const LocalNode& node_;
  const BlobState& blob_;
  OriginLedger& origins_;
  Prng& prng_;

  bool is_not_found_;
  bool is_queued_ = false;
  bool is_alive_ = false;
  bool is_unauthorized_ = false;
  bool has_given_up_ = false;
  bool lacks_ranges_ = false;
  bool has_answered_ = false;
  bool is_logged_in_ = false;
  std::uint32_t failures_ = 0;
  TimePoint paused_until_{};
  std::optional<TimePoint> quota_retry_at_;
};

}  // namespace waggle::transfer
