// A write is dated when this node learns of it, so no two clocks are ever compared. Between nodes,
// fingerprints take the place of times.
#include "content/versions/freshness.hpp"

#include "base/assert.hpp"

#include <algorithm>

namespace waggle::content {
namespace {

/// A copy may be stored as so much younger than it is, to make up for a message's time in transit.
constexpr Duration stored_time_slack = std::chrono::milliseconds(50);

}  // namespace

TimePoint Freshness::mark_time(TimePoint now) const {
  return std::chrono::ceil<std::chrono::milliseconds>(std::max(now, last_stamp_));
}

void Freshness::add_write(SubjectId id, std::uint64_t change, TimePoint at) {
  WAGGLE_ASSERT(at >= last_stamp_);
  Mark& mark = marks_[id];
  mark = {std::max(mark.at, at), mark.fingerprint ^ change};
}

void Freshness::drop_write(SubjectId id, std::uint64_t change) {
  Mark& mark = marks_[id];
  mark.fingerprint ^= change;
  if (mark.fingerprint != 0) return;
  raise_floor(scope_of(id), mark.at);
  marks_.erase(id);
}

void Freshness::raise_floor(std::optional<std::uint16_t> scope, TimePoint at) {
  if (at == TimePoint::min()) return;
  TimePoint& floor = floors_.try_emplace(scope, at).first->second;
  floor = std::max(floor, at);
}

void Freshness::note_read(TimePoint now, const Subject& subject) {
  if (!subject.is_writable()) return;
  last_read_ = now;
  if (std::exchange(coverage_.is_idle, false) && on_wake_) on_wake_(now);
}

TimePoint Freshness::stamp(TimePoint now, const Subject& subject) {
  if (!subject.is_writable()) return now;
  const TimePoint at = std::max(
      {now, first_certain(subject), attempts_of(subject).at + std::chrono::milliseconds(1)});
  last_stamp_ = std::max(last_stamp_, at);
  return at;
}

Freshness::Verdict Freshness::judge(TimePoint now, const CachePolicy& policy,
                                    const std::optional<Evidence>& evidence) const {
  const Subject& subject = policy.subject;
  if (!evidence || is_outdated(subject, evidence->checked)) return Verdict::unusable;
  const bool predates_gap = subject.is_writable() && evidence->checked <= gap_end_;
  if (predates_gap && !coverage_.has_asked_majority) return Verdict::unusable;
  if (subject.is_writable() && state(now) == Coverage::State::recovering) return Verdict::unusable;
  const Duration age = std::max(now - evidence->confirmed, Duration::zero());
  if (policy.revalidate && age >= *policy.revalidate)
    return age - *policy.revalidate < policy.stale_if_error ? Verdict::fallback : Verdict::unusable;
  const bool is_fresh =
      !predates_gap && is_current(now, subject) && !is_in_doubt(subject, evidence->confirmed);
  return is_fresh ? Verdict::fresh : Verdict::fallback;
}

bool Freshness::is_outdated(const Subject& subject, TimePoint checked) const {
  return subject.is_writable() && checked <= std::max(writes_of(subject).at, floor_of(subject));
}

bool Freshness::is_certain(const Subject& subject, TimePoint checked) const {
  return !subject.is_writable() || (checked > gap_end_ && !is_outdated(subject, checked));
}

bool Freshness::is_in_doubt(const Subject& subject, TimePoint confirmed) const {
  return subject.is_writable() && confirmed <= attempts_of(subject).at;
}

TimePoint Freshness::time_to_store(const Subject& subject, const Evidence& evidence) const {
  if (!is_certain(subject, evidence.checked)) return std::min(evidence.confirmed, evidence.checked);
  const TimePoint first = std::min(first_certain(subject), evidence.checked);
  const bool is_close = first <= evidence.confirmed + stored_time_slack;
  return is_close ? std::max(first, evidence.confirmed) : evidence.confirmed;
}

std::optional<Voucher> Freshness::vouch(const Subject& subject, TimePoint checked) const {
  if (is_outdated(subject, checked)) return std::nullopt;
  return Voucher{writes_of(subject).fingerprint, is_certain(subject, checked)};
}

std::optional<Evidence> Freshness::adopt(TimePoint now, const Subject& subject, TimePoint asked,
                                         Duration age, const Voucher& voucher) {
  WAGGLE_ASSERT(asked <= now);
  if (!subject.is_writable()) return Evidence{now - age, now};
  if (voucher.fingerprint != writes_of(subject).fingerprint) return std::nullopt;
  // Fingerprints leave out dropped writes, which the other node must have had time to learn of.
  const TimePoint floor = floor_of(subject);
  const bool is_above_floor = voucher.is_certain && floor < asked - std::min(age, settling_time);
  if (floor != TimePoint::min() && !is_above_floor) return std::nullopt;
  if (gap_end_ && !(voucher.is_certain && asked - age > *gap_end_))
    return Evidence{now - age, *gap_end_};
  return Evidence{now - age, stamp(now, subject)};
}

std::uint64_t Freshness::sharing_key(const Subject& subject) const {
  if (!subject.is_writable()) return 0;
  return writes_of(subject).fingerprint ^ attempts_of(subject).fingerprint;
}

bool Freshness::accepts_shared(TimePoint now, const Subject& subject) const {
  const TimePoint unknown_until = std::max(floor_of(subject), gap_end_.value_or(TimePoint::min()));
  return !subject.is_writable() ||
         (is_current(now, subject) && unknown_until < now - settling_time);
}

Coverage::State Freshness::state(TimePoint now) const {
  return now < coverage_.until ? coverage_.state : Coverage::State::recovering;
}

bool Freshness::is_current(TimePoint now, const Subject& subject) const {
  return !subject.is_writable() || state(now) == Coverage::State::current;
}

bool Freshness::should_wait(TimePoint now, const Subject& subject, Duration wait_max) const {
  return subject.is_writable() && state(now) == Coverage::State::recovering &&
         (now >= coverage_.until || now - coverage_.recovering_since < wait_max);
}

Freshness::Mark Freshness::mark_of(std::initializer_list<SubjectId> ids) const {
  Mark sum;
  for (const SubjectId id : ids) {
    if (const auto mark = marks_.find(id); mark != marks_.end())
      sum = {std::max(sum.at, mark->second.at), sum.fingerprint ^ mark->second.fingerprint};
  }
  return sum;
}

Freshness::Mark Freshness::writes_of(const Subject& subject) const {
  return mark_of({subject.item, subject.bucket, Subject::everything});
}

Freshness::Mark Freshness::attempts_of(const Subject& subject) const {
  return mark_of(
      {attempt_of(subject.item), attempt_of(subject.bucket), attempt_of(Subject::everything)});
}

TimePoint Freshness::floor_of(const Subject& subject) const {
  TimePoint latest = TimePoint::min();
  for (const auto scope : std::initializer_list<Floors::key_type>{
           std::nullopt, scope_of(subject.item), scope_of(subject.bucket),
           scope_of(Subject::everything)}) {
    if (const auto floor = floors_.find(scope); floor != floors_.end())
      latest = std::max(latest, floor->second);
  }
  return latest;
}

TimePoint Freshness::first_certain(const Subject& subject) const {
  return std::max({writes_of(subject).at, floor_of(subject), gap_end_.value_or(TimePoint::min())}) +
         std::chrono::milliseconds(1);
}

}  // namespace waggle::content
