// Every cached answer passes Freshness::judge() at the moment when it is chosen.
#include "content/versions/version_table.hpp"

#include "base/assert.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

using content::Freshness;
using Verdict = Freshness::Verdict;

constexpr Duration absence_valid_max = std::chrono::seconds(1);
constexpr Duration shared_version_valid_max = std::chrono::minutes(1);
static_assert(shared_version_valid_max < Freshness::settling_time);
constexpr Duration unshareable_for = std::chrono::minutes(10);
/// A version that is served because the server fails is served so long before the next attempt.
constexpr Duration stale_valid_for = std::chrono::seconds(5);
/// For so long after a request has hung, stale reads wait for no other.
constexpr Duration hang_valid_for = std::chrono::seconds(30);
/// Beside older members, reads of a larger object ask the directory once in this time.
constexpr std::uint64_t single_read_bytes_max = 256 * limits::KiB;
constexpr Duration home_check_period = std::chrono::seconds(1);

std::optional<Duration> validity_of(const content::CachePolicy& policy, const Resolution& answer) {
  if (answer.known) return policy.revalidate;
  return std::min(policy.revalidate.value_or(absence_valid_max), absence_valid_max);
}

/// A response with a range has no checksums, which is no change of the object.
bool is_same_object(ObjectVersion one, ObjectVersion other) {
  for (ObjectVersion* version : {&one, &other}) {
    version->drop_checksums();
    version->note_checksums_told();
  }
  return one == other;
}

bool contradicts(const Resolution& answer, const std::shared_ptr<KnownVersion>& before) {
  if (!before || answer.known == before) return false;
  if (answer.known) return !is_same_object(answer.known->version, before->version);
  return answer.status == 401 || answer.status == 403 || answer.status == 404;
}

}  // namespace

Verdict VersionTable::judge(TimePoint now, const VersionQuery& query, const Answer& answer) const {
  content::CachePolicy policy = query.policy;
  policy.revalidate = validity_of(policy, answer.resolution);
  return freshness_.judge(now, policy, answer.evidence);
}

// A client plans its reads by a HEAD, and reads a large object in several requests.
bool VersionTable::needs_home(TimePoint now, const VersionQuery& query, const Entry& entry) const {
  const auto& known = entry.answer.resolution.known;
  if (!freshness_.has_older_members() || !query.has_record || !known) return false;
  return query.is_head ||
         (known->version.size > single_read_bytes_max && now - entry.landed >= home_check_period);
}

std::optional<Resolution> VersionTable::find(TimePoint now, const VersionQuery& query) const {
  freshness_.note_read(now, query.policy.subject);
  const auto found = entries_.find(query.name);
  if (found == entries_.end() || found->second.is_refuted || query.needs_server)
    return std::nullopt;
  const Entry& entry = found->second;
  const Verdict verdict = judge(now, query, entry.answer);
  const bool is_stale =
      verdict == Verdict::fallback && (now < entry.retry_at || is_overdue(now, query));
  const bool is_unshareable = !entry.answer.resolution.is_cacheable() && now < entry.retry_at;
  if (!is_stale && !is_unshareable && (verdict != Verdict::fresh || needs_home(now, query, entry)))
    return std::nullopt;
  Resolution resolution = entry.answer.resolution;
  resolution.source = content::Source::local;
  resolution.is_stale = is_stale;
  return resolution;
}

bool VersionTable::is_overdue(TimePoint now, const VersionQuery& query) const {
  const auto oldest = flights_.lower_bound({query.name, 0});
  return !query.policy.subject.is_writable() && oldest != flights_.end() &&
         oldest->first.name == query.name && now - oldest->second.began >= hang_time_min;
}

bool VersionTable::may_join(TimePoint now, const Flight& flight) const {
  if (flight.is_detached || flight.phase >= Phase::failed) return false;
  if (!flight.asked) return true;
  // The server may have answered before this read began.
  const content::CachePolicy& policy = flight.query.policy;
  return policy.revalidate != Duration::zero() && freshness_.is_current(now, policy.subject) &&
         freshness_.is_certain(policy.subject, *flight.asked) &&
         !freshness_.is_in_doubt(policy.subject, *flight.asked);
}

VersionTable::FlightId VersionTable::join(TimePoint now, const VersionQuery& query) {
  const Entry& entry = entry_of(query.name);
  const bool needs_server = query.needs_server || entry.is_refuted;
  for (auto running = flights_.lower_bound({query.name, 0});
       running != flights_.end() && running->first.name == query.name; ++running) {
    const Flight& flight = running->second;
    if (may_join(now, flight) && (flight.query.needs_server || !needs_server))
      return running->first;
  }
  Flight flight{query};
  flight.query.needs_server = needs_server;
  flight.is_refuted = entry.is_refuted;
  flight.began = now;
  flight.last = entry.answer;
  flight.last.resolution.source = content::Source::local;
  const bool uses_cache = !needs_server && query.policy.revalidate != Duration::zero();
  flight.wait_until = uses_cache ? now + Freshness::recovery_wait_max : now;
  return flights_.emplace(FlightId{query.name, ++flight_count_}, std::move(flight)).first->first;
}

VersionTable::Step VersionTable::next(TimePoint now, const FlightId& id) {
  Flight& flight = flights_.at(id);
  const content::Subject& subject = flight.query.policy.subject;
  freshness_.note_read(now, subject);
  switch (flight.phase) {
    case Phase::begun:
    case Phase::recalled:
      if (now < flight.wait_until &&
          freshness_.should_wait(now, subject, freshness_.recovery_wait()))
        return Step::wait;
      if (flight.phase == Phase::begun && flight.query.has_record) return Step::find_record;
      return choose_source(now, id, flight);
    case Phase::has_turn:
      flight.asked = freshness_.stamp(now, subject);
      return Step::ask_server;
    case Phase::failed:
    case Phase::searched:
      return fall_back(now, flight);
    case Phase::answered:
      break;
  }
  return Step::land;
}

VersionTable::Step VersionTable::choose_source(TimePoint now, const FlightId& id, Flight& flight) {
  const VersionQuery& query = flight.query;
  if (!query.needs_server && judge(now, query, flight.last) == Verdict::fresh) {
    accept(now, flight, flight.last);
    return Step::land;
  }
  const auto hang = hangs_.find(query.server);
  if (hang != hangs_.end() && now - hang->second.seen <= hang_valid_for &&
      serve_stale(now, flight)) {
    flight.needs_follow_up = !std::exchange(hang->second.is_being_checked, true);
    return Step::land;
  }
  flight.asked = freshness_.stamp(now, query.policy.subject);
  flight.sharing_key = freshness_.sharing_key(query.policy.subject);
  // Only one lookup of a name may be open on a node.
  const bool is_shared = !query.needs_server && !flight.is_first && is_only_flight(id) &&
                         query.policy.revalidate != Duration::zero() &&
                         freshness_.accepts_shared(now, query.policy.subject);
  return is_shared ? Step::ask_cluster : Step::ask_server;
}

VersionTable::Step VersionTable::fall_back(TimePoint now, Flight& flight) {
  const content::CachePolicy& policy = flight.query.policy;
  const bool may_search = policy.stale_if_error > Duration::zero() || flight.has_skipped_zones;
  if (serve_stale(now, flight)) return Step::land;
  if (!flight.is_refuted && (may_search || flight.last.evidence)) {
    if (now < flight.wait_until &&
        freshness_.should_wait(now, policy.subject, Freshness::outage_wait_max))
      return Step::wait;
    if (flight.phase == Phase::failed && may_search && flight.query.has_record)
      return Step::find_record;
  }
  flight.phase = Phase::answered;
  return Step::land;
}

bool VersionTable::serve_stale(TimePoint now, Flight& flight) {
  if (flight.is_refuted || judge(now, flight.query, flight.last) == Verdict::unusable) return false;
  accept(now, flight, flight.last);
  flight.result.resolution.is_stale = true;
  return true;
}

bool VersionTable::has_fallback(TimePoint now, const FlightId& id) const {
  const Flight& flight = flights_.at(id);
  return !flight.is_refuted && judge(now, flight.query, flight.last) != Verdict::unusable;
}

bool VersionTable::is_only_flight(const FlightId& id) const {
  const auto first = flights_.lower_bound({id.name, 0});
  return std::next(first) == flights_.upper_bound({id.name, UINT64_MAX});
}

content::RecordQuery VersionTable::record_query(TimePoint now, const FlightId& id) const {
  const Flight& flight = flights_.at(id);
  const content::CachePolicy& policy = flight.query.policy;
  content::RecordQuery query{id.name, policy.subject};
  query.confirmed_after = TimePoint::min();
  const auto hang = hangs_.find(flight.query.server);
  query.can_use_server = flight.phase != Phase::failed &&
                         (hang == hangs_.end() || now - hang->second.seen > hang_valid_for);
  if (flight.phase == Phase::failed) {
    query.reach = content::RecordQuery::Reach::members;
    query.age_max = Duration::zero();
    // Another holder may have confirmed its copy later than this node.
    query.confirmed_after = policy.usable_after(now);
  } else if (policy.revalidate != Duration::zero() && freshness_.is_current(now, policy.subject)) {
    query.age_max = policy.revalidate;
    // The directory knows whether that listing has named another version.
    if (listed_at_)
      query.age_max = std::min(query.age_max.value_or(Duration::max()), now - *listed_at_);
    if (freshness_.has_older_members()) query.age_max = Duration::zero();
  }
  return query;
}

std::uint64_t VersionTable::sharing_key(const FlightId& id) const {
  return flights_.at(id).sharing_key;
}

std::shared_ptr<KnownVersion> VersionTable::last_version(const FlightId& id) const {
  const Flight& flight = flights_.at(id);
  return flight.last.resolution.known ? flight.last.resolution.known : flight.recorded;
}

VersionTable::Effects VersionTable::handle_record(TimePoint now, const FlightId& id,
                                                  const content::RecordSearch& search,
                                                  const std::optional<ObjectVersion>& version) {
  Flight& flight = flights_.at(id);
  WAGGLE_ASSERT(flight.phase == Phase::begun || flight.phase == Phase::failed);
  flight.phase = flight.phase == Phase::begun ? Phase::recalled : Phase::searched;
  flight.is_first = search.is_first;
  flight.has_skipped_zones = search.has_skipped_zones;
  if (!version) return {};
  Answer& last = flight.last;
  flight.recorded = known_version(*version, last.resolution.known);
  flight.stored = search.stored;
  const bool is_last_later =
      last.evidence &&
      !freshness_.is_outdated(flight.query.policy.subject, last.evidence->checked) &&
      (!search.evidence || last.evidence->confirmed > search.evidence->confirmed);
  if (!is_last_later)
    last = {{flight.recorded, 200, {}, {}, search.record->source}, search.evidence};
  if (search.is_superseded && last.resolution.known == flight.recorded) {
    flight.is_refuted = flight.query.needs_server = true;
    flight.stored.reset();
  }
  if (flight.query.needs_server || judge(now, flight.query, last) != Verdict::fresh) return {};
  Effects effects = accept(now, flight, last);
  effects.stores_record = effects.removes_record = false;
  return effects;
}

VersionTable::Effects VersionTable::handle_shared(
    TimePoint now, const FlightId& id, const std::optional<content::SharedAnswer>& answer) {
  Flight& flight = flights_.at(id);
  WAGGLE_ASSERT(flight.phase <= Phase::recalled && flight.asked);
  flight.phase = Phase::has_turn;
  if (!answer) return {};
  auto resolution = Resolution::from_shared(answer->value, last_version(id));
  if (!resolution) return {};
  // The answer does not tell its age, only how long it is valid.
  const Duration validity =
      validity_of(flight.query.policy, *resolution).value_or(shared_version_valid_max);
  const Duration shared_for = std::min(validity, shared_version_valid_max) - answer->valid_for;
  if (now - shared_for < expired_at_) return {};
  const Duration age = validity - answer->valid_for;
  const content::Evidence evidence{now - std::max(age, Duration::zero()), *flight.asked};
  return accept(now, flight, {*std::move(resolution), evidence});
}

VersionTable::Effects VersionTable::handle_server(TimePoint now, const FlightId& id,
                                                  Resolution resolution, TimePoint sent) {
  Flight& flight = flights_.at(id);
  WAGGLE_ASSERT(flight.phase <= Phase::has_turn && flight.asked);
  const content::CachePolicy& policy = flight.query.policy;
  content::Evidence evidence{std::max(sent, *flight.asked), *flight.asked};
  // A refusal outdates all copies, whichever node has them and whatever a listing says later.
  const auto& before = flight.last.evidence;
  const bool is_change = policy.subject.is_writable() && before &&
                         !freshness_.is_outdated(policy.subject, before->checked) &&
                         contradicts(resolution, flight.last.resolution.known);
  if (is_change) {
    const bool is_latest = freshness_.is_certain(policy.subject, evidence.checked);
    on_change_(id);
    WAGGLE_ASSERT(freshness_.is_outdated(policy.subject, evidence.checked));
    if (is_latest) evidence.confirmed = evidence.checked = freshness_.stamp(now, policy.subject);
  }
  Answer answer{std::move(resolution), evidence};
  if (!answer.resolution.is_cacheable()) answer.evidence.reset();
  Effects effects = accept(now, flight, std::move(answer));
  const Resolution& result = flight.result.resolution;
  note_hang(now, flight);
  effects.confirms = effects.known && (!flight.is_first || flight.recorded);
  effects.finishes_lookup = !flight.is_first || !result.known || flight.query.needs_server;
  const auto value = effects.finishes_lookup ? result.to_shared() : std::nullopt;
  if (value && !flight.is_detached) {
    const Duration valid_for = validity_of(policy, result).value_or(Duration::max()) - (now - sent);
    effects.shared = {*value, std::clamp(valid_for, Duration::zero(), shared_version_valid_max)};
  }
  if (result.is_server_failing() && !flight.is_detached) {
    flight.phase = Phase::failed;
    flight.wait_until = now + Freshness::outage_wait_max;
  }
  return effects;
}

void VersionTable::note_hang(TimePoint now, const Flight& flight) {
  const bool has_hung = flight.result.resolution.is_server_failing() &&
                        now - flight.asked.value_or(now) >= hang_time_min;
  if (!has_hung) {
    hangs_.erase(flight.query.server);
  } else if (flight.query.policy.subject.is_writable()) {
    Hang& hang = hangs_[flight.query.server];
    hang = {now, hang.is_being_checked && !flight.is_detached};
  }
}

VersionTable::Effects VersionTable::accept(TimePoint now, Flight& flight, Answer answer) {
  flight.phase = Phase::answered;
  flight.answered = now;
  flight.result = std::move(answer);
  const content::CachePolicy& policy = flight.query.policy;
  const auto& evidence = flight.result.evidence;
  if (!evidence || flight.is_detached || !flight.query.has_record ||
      freshness_.is_outdated(policy.subject, evidence->checked))
    return {};
  Effects effects{flight.result.resolution.known, evidence->confirmed};
  if (!effects.known) {
    effects.removes_record = flight.recorded != nullptr;
    return effects;
  }
  effects.known->confirmed = freshness_.time_to_store(policy.subject, *evidence);
  const auto& stored = flight.stored;
  effects.stores_record = !stored || flight.recorded->version != effects.known->version ||
                          !freshness_.is_certain(policy.subject, stored->checked) ||
                          freshness_.is_in_doubt(policy.subject, stored->confirmed);
  effects.renews_record =
      stored && !effects.stores_record && policy.is_worth_renewing(*stored, evidence->confirmed);
  return effects;
}

VersionTable::Landing VersionTable::land(const FlightId& id) {
  const auto extracted = flights_.extract(id);
  WAGGLE_ASSERT(extracted && extracted.mapped().phase == Phase::answered);
  const Flight& flight = extracted.mapped();
  Landing landing{flight.result.resolution, std::nullopt};
  if (flight.needs_follow_up) {
    Flight check{flight.query, Phase::has_turn};
    check.is_detached = true;
    landing.follow_up = {id.name, ++flight_count_};
    flights_.emplace(*landing.follow_up, std::move(check));
  }
  if (flight.is_detached) return landing;
  Entry& entry = entry_of(id.name);
  const auto& evidence = flight.result.evidence;
  const auto& other = entry.answer.evidence;
  if (!evidence) {
    if (!landing.resolution.error) mark_unshareable(flight.answered, id.name);
    // A later outage must not open a refused URL again. For a bucket, handle_server() sees to that.
    if (!landing.resolution.is_server_failing() && !flight.query.policy.subject.is_writable())
      entry.answer.evidence.reset();
    return landing;
  }
  // A flight that began later may have landed already.
  if (other && other->confirmed > evidence->confirmed && other->checked > evidence->checked)
    return landing;
  entry = {flight.result, flight.query.policy.subject, flight.answered};
  entry.answer.resolution.excerpt = {};
  if (std::exchange(entry.answer.resolution.is_stale, false))
    entry.retry_at = flight.answered + stale_valid_for;
  return landing;
}

void VersionTable::refute(const Digest& name, std::string_view tag) {
  const auto& known = entry_of(name).answer.resolution.known;
  if (known && known->tag != tag) return;
  for (auto running = flights_.lower_bound({name, 0});
       running != flights_.end() && running->first.name == name; ++running)
    running->second.is_detached = true;
  entry_of(name).is_refuted = true;
}

void VersionTable::handle_listed(const Digest& name, const ObjectVersion& version, TimePoint at) {
  listed_at_ = std::max(listed_at_.value_or(at), at);
  const auto entry = entries_.find(name);
  if (entry == entries_.end()) return;
  const Answer& cached = entry->second.answer;
  if (!cached.evidence || cached.evidence->confirmed > at ||
      freshness_.is_outdated(entry->second.subject, cached.evidence->checked))
    return;
  const auto known = cached.resolution.known;
  if (!known || known->version.etag != version.etag) refute(name, known ? known->tag : "");
}

void VersionTable::mark_unshareable(TimePoint now, const Digest& name) {
  entry_of(name) = {{}, {}, now, now + unshareable_for};
}

void VersionTable::clear() {
  entries_.clear();
  by_age_.clear();
}

void VersionTable::expire(TimePoint now) {
  clear();
  expired_at_ = now;
}

VersionTable::Entry& VersionTable::entry_of(const Digest& name) {
  const auto [entry, is_new] = entries_.try_emplace(name);
  if (is_new) by_age_.push_back(name);
  if (by_age_.size() > entries_max) {
    entries_.erase(by_age_.front());
    by_age_.pop_front();
  }
  return entry->second;
}

}  // namespace waggle::mirror
