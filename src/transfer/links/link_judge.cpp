// A wrong verdict of slow costs more than a missed one, so it takes two tests that agree.
#include "transfer/links/link_judge.hpp"

#include "transfer/swarm/reader_set.hpp"

#include <algorithm>
#include <array>

namespace waggle::transfer {
namespace {

constexpr std::size_t test_partners = 3;  // clouds limit each connection
constexpr std::uint64_t test_bytes_max = 128 * limits::MiB;
constexpr std::uint32_t test_attempts_max = 3;
/// Tests begin after one to two times these, so that few coincide.
constexpr Duration first_test_delay = std::chrono::milliseconds(200);
constexpr Duration next_test_delay = std::chrono::milliseconds(50);
constexpr Duration retry_test_delay = std::chrono::seconds(1);
constexpr Duration recheck_period = std::chrono::seconds(30);
/// Nodes that start together test in so many groups. More would leave tests for the first download.
constexpr std::size_t first_test_turns = 8;
/// A group that states no rates is passed over after this time.
constexpr Duration turn_time = std::chrono::milliseconds(400);
/// An idle slow node tests again after one to two times each of these, in case it was only busy.
constexpr std::array<Duration, 5> retest_delays{std::chrono::seconds(2), std::chrono::seconds(8),
                                                std::chrono::minutes(2), std::chrono::minutes(10),
                                                std::chrono::hours(1)};

bool is_notably_faster(std::uint64_t rate, std::uint64_t other) { return rate > other + other / 4; }

}  // namespace

void LinkJudge::set_limit(std::uint64_t limit) {
  // Tests and flows under the old limit have measured only that.
  if (std::exchange(limit_, limit) >= limit) return;
  rate_ = node_.config().link_rate;
  is_confirmed_ = false;
  attempts_ = 0;
  collapsed_rate_ = UINT64_MAX;
}

void LinkJudge::fetches_at(TimePoint now, std::uint64_t flow) {
  if (now < recheck_from_ || is_busy() || flow == 0 || !is_clearly_faster(rate(), flow)) return;
  recheck_from_ = now + recheck_period;
  checked_flow_ = flow;
  plan(now, Purpose::check, Duration());
}

void LinkJudge::doubt_rate(TimePoint now) {
  if (now < recheck_from_) return;
  recheck_from_ = now + recheck_period;
  plan(now, Purpose::measure, Duration());
}

bool LinkJudge::link_carries(std::uint64_t flow) {
  if (!is_clearly_faster(flow, rate_)) return false;
  rate_ = flow;
  is_confirmed_ = false;
  return true;
}

void LinkJudge::uplink_collapsed(TimePoint now, std::uint64_t flow) {
  if (flow == 0 || 4 * flow >= rate()) return;
  collapsed_rate_ = flow;
  collapsed_until_ = now + recheck_period;
}

bool LinkJudge::is_rate_open() const {
  const bool has_asked_all = tested_with_.size() + 1 >= node_.view().registrar_candidates().size();
  if (tested_with_.empty() || !has_asked_all || rate_ == 0 || rate_ >= limit_ ||
      static_cast<double>(rate_) >= node_.tuning().slow_holders.origin_rate_max)
    return false;
  std::uint64_t together = 0;
  for (const NodeId& partner : tested_with_) {
    const std::uint64_t rate = board_.of(partner).rate;
    if (rate == 0) return false;
    together += rate;
  }
  return !is_notably_faster(together, rate_) && !is_slow();
}

void LinkJudge::downloads_ended(TimePoint now) {
  if (now - tested_at_ >= recheck_period) plan_retest(now);
}

void LinkJudge::plan_retest(TimePoint now) {
  attempts_ = 0;
  if (is_slow_by_test()) plan(now, is_lossy_ ? Purpose::loss : Purpose::confirm, next_test_delay);
}

bool LinkJudge::is_slow_by_test() const {
  return node_.config().link_rate == 0 && rate_ < limit_ && is_slow();
}

void LinkJudge::plan(TimePoint now, Purpose purpose, Duration delay) {
  if (is_busy() || node_.config().link_rate > 0) return;
  purpose_ = purpose;
  test_at_ = now + delay + random_delay(prng_, delay + Duration(1));
}

void LinkJudge::advance(TimePoint now, bool may_test, bool is_downloading) {
  if (const auto result = test_.take_result(now)) apply(now, *result);
  if (collapsed_until_ && *collapsed_until_ <= now) {
    collapsed_until_.reset();
    collapsed_rate_ = UINT64_MAX;
  }
  turn_at_.reset();
  const auto retest_at = std::exchange(retest_at_, std::nullopt);
  if (!may_test) {
    test_.cancel();
    test_at_.reset();
    return;
  }
  if (test_at_ && now >= *test_at_) {
    const bool is_first = rate_ == 0 && attempts_ == 0 && partners_.empty();
    const TimePoint turn = is_first && !is_downloading ? first_turn(now) : now;
    if (now >= turn) return start_test(now);
    turn_at_ = turn;
  }
  if (is_busy()) return;
  if (retest_count_ > 0 && faster_count() == 0) retest_count_ = 0;
  if (!is_downloading && retest_count_ < retest_delays.size() && is_slow_by_test()) {
    const Duration delay = retest_delays.at(retest_count_);
    const bool is_due = retest_at && now >= *retest_at;
    if (is_due && now - used_at_ >= delay) {
      ++retest_count_;
      return plan_retest(now);
    }
    retest_at_ = retest_at && !is_due ? *retest_at : now + delay + random_delay(prng_, delay);
  }
  if (attempts_ >= test_attempts_max) return;
  if (rate_ == 0) {
    if (!choose_partners().empty())
      plan(now, Purpose::measure, attempts_ == 0 ? first_test_delay : retry_test_delay);
  } else if (!is_slow() && faster_count() > 0) {
    plan(now, Purpose::confirm, attempts_ < 2 ? next_test_delay : retry_test_delay);
  }
}

std::optional<TimePoint> LinkJudge::deadline() const {
  return earliest(earliest(turn_at_ ? turn_at_ : test_at_, retest_at_),
                  earliest(collapsed_until_, test_.deadline()));
}

TimePoint LinkJudge::first_turn(TimePoint now) {
  const auto members = node_.view().registrar_candidates();
  const auto untested = std::ranges::count_if(members, [&](const NodeId& member) {
    return member < node_.id() && board_.of(member).rate == 0 && node_.view().knows_ranges(member);
  });
  const std::size_t group_size = (members.size() + first_test_turns - 1) / first_test_turns;
  const std::size_t turns =
      static_cast<std::size_t>(untested) / std::max<std::size_t>(group_size, 1);
  if (turns < std::exchange(turns_ahead_, turns)) turns_fell_at_ = now;
  return turns_fell_at_ + turn_time * static_cast<Duration::rep>(turns);
}

std::vector<NodeId> LinkJudge::choose_partners() {
  std::vector<NodeId> near, far;
  for (const NodeId& member : node_.view().registrar_candidates()) {
    if (member == node_.id() || !node_.view().knows_ranges(member)) continue;
    if (rate_ > 0 && purpose_ == Purpose::confirm &&
        !is_clearly_faster(board_.of(member).rate, rate()))
      continue;
    (node_.is_far(member) ? far : near).push_back(member);
  }
  // One neighbour would show only the lower of two rates.
  const std::size_t enough = purpose_ == Purpose::confirm ? 1 : 2;
  if (near.size() < enough && !node_.config().zones_use_origin) {
    prng_.shuffle(std::span(far));
    far.resize(std::min(far.size(), test_partners - near.size()));
    near.insert(near.end(), far.begin(), far.end());
  }
  prng_.shuffle(std::span(near));
  near.resize(std::min(near.size(), test_partners));
  return near;
}

void LinkJudge::start_test(TimePoint now) {
  test_at_.reset();
  const bool has_dialled = !partners_.empty();
  if (!has_dialled) partners_ = choose_partners();
  std::vector<SessionId> sessions;
  for (const NodeId& partner : partners_) {
    if (const auto session = out_.sessions().newest(partner)) {
      sessions.push_back(*session);
    } else if (!has_dialled) {
      out_.emit(EnsureSession{partner});
    }
  }
  if (!has_dialled && sessions.size() < partners_.size())
    return plan(now, purpose_, next_test_delay);
  tested_with_ = std::exchange(partners_, {});
  if (!sessions.empty())
    return test_.start(
        now, sessions,
        purpose_ == Purpose::check ? std::min(checked_flow_ / 4, test_bytes_max) : test_bytes_max,
        purpose_ == Purpose::loss);
  if (++attempts_ < test_attempts_max) plan(now, purpose_, retry_test_delay);
}

void LinkJudge::apply(TimePoint now, std::uint64_t result) {
  tested_at_ = now;
  if (result == 0) {
    ++attempts_;
  } else if (purpose_ == Purpose::loss) {
    is_lossy_ = test_.has_lost_packets();
    return;
  } else if (purpose_ == Purpose::confirm) {
    // A single node that cannot even match this one has misstated its rate.
    const bool is_refuted = faster_count() < 2 && is_notably_faster(rate_, result);
    is_confirmed_ = !is_refuted && !is_notably_faster(result, rate_);
    attempts_ = is_confirmed_ ? 0 : attempts_ + 1;
    // Under load a result can be too high, because socket buffers count as sent.
    if (is_notably_faster(result, rate_)) recheck_from_ = now;
    rate_ = std::max(rate_, result);
  } else if (purpose_ == Purpose::check &&
             (3 * result > rate() || is_clearly_faster(result, checked_flow_))) {
    // Unless the link has plainly collapsed, so short a test is only a hint.
    if (is_clearly_faster(rate(), result) && result < 2 * checked_flow_)
      plan(now, Purpose::measure, Duration());
  } else {
    rate_ = result;
    is_confirmed_ = false;
    attempts_ = 0;
  }
  if (test_.has_lost_packets() && !is_slow()) plan(now, Purpose::loss, next_test_delay);
}

std::size_t LinkJudge::faster_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(board_.others(), [&](const auto& entry) {
    return is_clearly_faster(entry.second.rate, rate());
  }));
}

// Without a test, one node's word is not enough.
bool LinkJudge::is_slow() const {
  if (is_confirmed_ || is_lossy_ || rate_ >= limit_) return faster_count() > 0;
  return node_.config().link_rate > 0 && faster_count() > 1;
}

}  // namespace waggle::transfer
