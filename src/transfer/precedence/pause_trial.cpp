// A node does not know its link's capacity, so each pause is an experiment: it lasts only while
// the readers use what the prefetch has left.
#include "transfer/precedence/pause_trial.hpp"

#include <algorithm>

namespace waggle::transfer {

void PauseTrial::reader_waits(TimePoint now) {
  if (now >= reader_waits_until_ + tuning_.trial_time) {  // a new reader gets a new trial
    pause_.reset();
    rest_ = tuning_.rest_min;
    rests_until_ = now;
  }
  reader_waits_until_ = now + tuning_.notice_time;
}

bool PauseTrial::update(TimePoint now, double reader_rate, double prefetch_rate) {
  if (now >= reader_waits_until_) return false;
  if (!pause_) {
    if (now >= rests_until_ && prefetch_rate > 0) pause_ = {now, reader_rate, prefetch_rate};
  } else if (now - pause_->began >= tuning_.trial_time) {
    // The queues may take seconds to drain, and until then the pause has cost nothing.
    const double freed = pause_->prefetch_rate - prefetch_rate;
    const bool pays = freed < pause_->prefetch_rate / 2 ||
                      reader_rate >= pause_->reader_rate + tuning_.gain_share_min * freed;
    if (pays && now - pause_->began < tuning_.pause_max) return true;
    rest_ = pays ? tuning_.rest_min : std::min(4 * rest_, tuning_.rest_max);
    rests_until_ = now + rest_;
    pause_.reset();
  }
  return pause_.has_value();
}

}  // namespace waggle::transfer
