// Probes compare this node's total rate, because on a full link they only displace other bytes.
#include "transfer/peers/fetcher_judge.hpp"

#include "base/assert.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/relay/relay.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

double FetcherJudge::end_sample(TimePoint now, std::uint64_t total) {
  const Duration time = std::max(now - std::exchange(sample_began_, now), Duration(1));
  return static_cast<double>(total - std::exchange(total_before_, total)) / to_seconds(time);
}

void FetcherJudge::tick(TimePoint now, std::uint64_t total) {
  if (now - std::exchange(ticked_, now) >= tuning_.sample_time) {
    end_sample(now, total);
    usual_rate_ = 0;
    probe_.reset();
  }
  if (now - sample_began_ < tuning_.sample_time) return;
  if (probe_) return end_probe(now, end_sample(now, total));
  usual_rate_ = end_sample(now, total);
  // A short dip on a full link is congestion, which a trial would make worse.
  if (now < full_until_ && usual_rate_ * tuning_.gain_min > full_rate_)
    next_trial_at_ = now + tuning_.retry_after;
}

bool FetcherJudge::wants_trial(TimePoint now, const NodeId& fetcher) const {
  if (probe_ || usual_rate_ == 0 || now < next_trial_at_) return false;
  // Several fetchers also forward each other's stripes, so a full uplink does not show a slow one.
  if (count_values(out_.sessions().all(),
                   [now](const Session& session) { return now < session.feeds_until; }) > 1)
    return false;
  const Verdict* verdict = find_in(verdicts_, fetcher);
  return verdict == nullptr || verdict->until <= now;
}

bool FetcherJudge::take_turn(TimePoint now, std::size_t rank) {
  if (!turn_at_ || now - *turn_at_ >= tuning_.sample_time)
    turn_at_ = now + static_cast<int>(rank) * tuning_.sample_time;
  return now >= *turn_at_;
}

void FetcherJudge::begin(TimePoint now, std::uint64_t total, const Trial& trial) {
  WAGGLE_ASSERT(wants_trial(now, trial.fetcher) && trial.fetcher_session != trial.wanter_session);
  next_trial_at_ = now + tuning_.retry_after;
  end_sample(now, total);
  start_probe(trial, trial.wanter_session);
}

void FetcherJudge::start_probe(const Trial& trial, SessionId session) {
  const auto bytes = static_cast<std::uint64_t>(usual_rate_ * to_seconds(tuning_.probe_time));
  probe_ = {trial, session,
            std::clamp(bytes / block_bytes, tuning_.blocks_min, tuning_.blocks_max)};
  request_blocks();
}

// A chunk's first block would bring its attestation too.
void FetcherJudge::request_blocks() {
  if (out_.sessions().find(probe_->session) == nullptr) return probe_.reset();
  const std::uint64_t due = std::min(probe_->blocks, probe_->received + tuning_.blocks_at_once);
  for (; probe_->requested < due; ++probe_->requested)
    out_.send(probe_->session, RequestMessage{probe_->trial.tag, probe_->trial.chunk, block_bytes,
                                              block_bytes, false});
}

bool FetcherJudge::take_frame(TimePoint now, std::uint64_t total, SessionId session,
                              const BlockFrame& frame) {
  if (!probe_ || frame.relayed || session != probe_->session || frame.tag != probe_->trial.tag ||
      frame.chunk != probe_->trial.chunk)
    return false;
  if (++probe_->received < probe_->blocks) {
    request_blocks();
  } else {
    end_probe(now, end_sample(now, total));
  }
  return true;
}

void FetcherJudge::end_probe(TimePoint now, double rate) {
  const Probe probe = *std::exchange(probe_, std::nullopt);
  if (out_.sessions().find(probe.session) == nullptr) return;
  out_.send(probe.session, CancelMessage{probe.trial.tag, probe.trial.chunk});
  const bool has_room = rate >= tuning_.gain_min * usual_rate_;
  if (probe.session == probe.trial.fetcher_session) {
    // Half of the gain clears the fetcher, so that noise around one threshold condemns none.
    const bool is_slow = rate < (1 + tuning_.gain_min) / 2 * usual_rate_;
    // A fetcher that has only paused is not slow.
    if (rate >= tuning_.steady_share * usual_rate_)
      verdicts_[probe.trial.fetcher] = {is_slow, now + tuning_.verdict_for};
  } else if (has_room) {
    return start_probe(probe.trial, probe.trial.fetcher_session);
  } else {
    full_rate_ = usual_rate_;
    full_until_ = now + tuning_.verdict_for;
  }
  usual_rate_ = 0;
}

}  // namespace waggle::transfer
