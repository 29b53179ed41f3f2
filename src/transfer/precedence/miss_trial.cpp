// The lost time is a cumulative sum, so that quick misses make up for a single slow one.
#include "transfer/precedence/miss_trial.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

void MissTrial::miss(TimePoint now, std::optional<Duration> took) {
  if (now - took.value_or(Duration()) >= quiet_at_) {
    misses_left_ = hold_misses_ = tuning_.first_hold;
    usual_.reset();
    is_pressed_ = false;
  }
  quiet_at_ = now + tuning_.quiet_after;
  if (!took) return;
  // The records of one read end together, and count as one miss here.
  if (now - last_end_ >= *took / 2)
    is_pressed_ = now - std::exchange(last_end_, now) <= *took * tuning_.pressed_one_in;
  const Duration usual = usual_.value_or(*took);
  if (misses_left_ > 0) {
    --misses_left_;
    usual_ = usual + (*took - usual) / 8;
    lost_ = {};
    tried_misses_ = 0;
    return;
  }
  lost_ = std::max(Duration(), lost_ + *took - usual - usual / tuning_.tolerance_one_in);
  if (lost_ == Duration()) ++tried_misses_;
  if (lost_ > usual) misses_left_ = hold_misses_ = std::min(4 * hold_misses_, tuning_.hold_max);
}

}  // namespace waggle::transfer
