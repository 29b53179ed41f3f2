// A wrong verdict of slow costs more than a missed one, so it takes two tests that agree.
#include "transfer/waves/link_judge.hpp"

#include "transfer/swarm/reader_set.hpp"

#include <algorithm>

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

bool is_notably_faster(std::uint64_t rate, std::uint64_t other) { return rate > other + other / 4; }

}  // namespace

void LinkJudge::set_limit(std::uint64_t limit) {
  // A test under the old limit has measured only that.
  if (std::exchange(limit_, limit) >= limit) return;
  rate_ = node_.config().link_rate;
  is_confirmed_ = false;
  attempts_ = 0;
}

void LinkJudge::fetches_at(TimePoint now, std::uint64_t flow) {
  if (now < recheck_from_ || deadline() || flow == 0 || !is_clearly_faster(rate(), flow)) return;
  recheck_from_ = now + recheck_period;
  checked_flow_ = flow;
  plan(now, Purpose::check, Duration());
}

void LinkJudge::peer_slowed(TimePoint now) {
  if (now < recheck_from_) return;
  recheck_from_ = now + recheck_period;
  plan(now, Purpose::measure, Duration());
}

void LinkJudge::downloads_ended(TimePoint now) {
  if (now - tested_at_ < recheck_period) return;
  attempts_ = 0;
  if (is_slow() && rate_ < limit_)
    plan(now, is_lossy_ ? Purpose::loss : Purpose::confirm, next_test_delay);
}

void LinkJudge::plan(TimePoint now, Purpose purpose, Duration delay) {
  if (deadline() || node_.config().link_rate > 0) return;
  purpose_ = purpose;
  test_at_ = now + delay + random_delay(prng_, delay + Duration(1));
}

void LinkJudge::advance(TimePoint now, bool may_test) {
  if (const auto result = test_.take_result(now)) apply(now, *result);
  // Multicast datagrams would be lost in the queues that a test fills.
  if (!may_test || out_.sessions().find(group_session) != nullptr) {
    test_.cancel();
    test_at_.reset();
    return;
  }
  if (test_at_ && now >= *test_at_) return start_test(now);
  if (attempts_ >= test_attempts_max || deadline()) return;
  if (rate_ == 0) {
    if (!choose_partners().empty())
      plan(now, Purpose::measure, attempts_ == 0 ? first_test_delay : retry_test_delay);
  } else if (!is_slow() && faster_count() > 0) {
    plan(now, Purpose::confirm, attempts_ < 2 ? next_test_delay : retry_test_delay);
  }
}

std::optional<TimePoint> LinkJudge::deadline() const {
  return earliest(test_at_, test_.deadline());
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
  partners_.clear();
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
    return is_clearly_faster(entry.second.status.rate, rate());
  }));
}

// Without a test, one node's word is not enough.
bool LinkJudge::is_slow() const {
  if (is_confirmed_ || is_lossy_ || rate_ >= limit_) return faster_count() > 0;
  return node_.config().link_rate > 0 && faster_count() > 1;
}

}  // namespace waggle::transfer
