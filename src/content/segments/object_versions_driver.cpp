// All readers of an object on this node share one flight, which tries each source of an answer.
#include "content/segments/object_versions_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/callback_gate_driver.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// Then a node asks the server itself. Some clients give up after 4 s without a byte.
constexpr Duration version_wait_max = std::chrono::seconds(1);
constexpr Duration absence_valid_max = std::chrono::seconds(1);
constexpr Duration shared_version_valid_max = std::chrono::minutes(1);
constexpr Duration unshareable_for = std::chrono::minutes(10);
/// A version that is served because the server fails is served so long before the next attempt.
constexpr Duration stale_valid_for = std::chrono::seconds(5);
/// A request that fails after this time has hung. For `hang_valid_for`, stale reads wait for no
/// other.
constexpr Duration hang_time_min = std::chrono::seconds(2);
constexpr Duration hang_valid_for = std::chrono::seconds(30);
constexpr std::string_view absent_answer = "absent";

std::string version_name(const ObjectSource& source) { return "version:" + source.question; }

}  // namespace

struct ObjectVersions::Flight {
  std::shared_ptr<const ObjectSource> source;
  Digest name;
  ReadIntent intent;
  bool is_forced = false;                ///< only the server's answer will do
  std::shared_ptr<KnownVersion> before;  ///< the last version that was known
  ObjectRecords::Recalled recalled;
  std::optional<VersionProbe> probe;
  std::vector<content::Callback<Resolution>> waiting;
  Resolution resolution;
  TimePoint valid_until{};
  bool is_outdated = false;  ///< the object was written after the flight began

  void set_validity(TimePoint from, std::optional<Duration> time) {
    if (!resolution.known) time = std::min(time.value_or(absence_valid_max), absence_valid_max);
    valid_until = time ? from + *time : TimePoint::max();
  }
  /// What other nodes may be told.
  [[nodiscard]] std::optional<content::SharedAnswer> answer() const {
    const Duration left = std::min(valid_until - steady_now(), shared_version_valid_max);
    const Duration valid_for = std::max(left, Duration::zero());
    if (is_outdated) return std::nullopt;
    if (resolution.status == 404) {
      const auto absence = static_cast<std::uint64_t>(resolution.absence);
      return content::SharedAnswer{{Digest(), absence, std::string(absent_answer)}, valid_for};
    }
    if (!resolution.known || resolution.known->version.size > limits::blob_bytes_max)
      return std::nullopt;
    return content::SharedAnswer{resolution.known->version.to_answer(), valid_for};
  }
  /// Answers with the last version, if the bucket allows that.
  bool serve_stale() {
    const auto confirmed = before ? before->confirmed : std::nullopt;
    if (is_forced || !confirmed) return false;
    const TimePoint end =
        *confirmed + source->revalidate.value_or(Duration::zero()) + source->stale_if_error;
    if (source->stale_if_error == Duration::zero() || steady_now() >= end) return false;
    resolution = {before, 200, {}, {}, content::Source::local};
    resolution.is_stale = true;
    valid_until = std::min(end, steady_now() + stale_valid_for);
    return true;
  }
  /// Gives the readers the record's bytes if they are of the version that was found.
  void use_recalled_tail() {
    const auto& version = recalled.version;
    if (resolution.known && !resolution.excerpt.bytes && version &&
        version->size == resolution.known->version.size &&
        version->etag == resolution.known->version.etag)
      resolution.excerpt = recalled.tail;
  }
};

ObjectVersions::ObjectVersions(asio::any_io_executor executor, content::SharedLookups& lookups,
                               VersionProbe::Deps deps)
    : executor_(std::move(executor)), lookups_(lookups), deps_(deps) {}

// The executor destroys the suspended coroutines later than the upstream client.
ObjectVersions::~ObjectVersions() {
  for (const auto& [key, flight] : flights_) {
    if (flight->probe) flight->probe->abandon();
  }
}

asio::awaitable<Resolution> ObjectVersions::resolve(std::shared_ptr<const ObjectSource> source,
                                                    ReadIntent intent) {
  const Digest name = source->name();
  if (const auto entry = entries_.find(name);
      !intent.needs_server && entry != entries_.end() && steady_now() < entry->second.valid_until) {
    Resolution resolution = entry->second.resolution;
    resolution.source = content::Source::local;
    co_return resolution;
  }
  const Entry& entry = entry_of(name);
  const bool is_forced = entry.must_ask_server || intent.needs_server;
  auto [running, end] = flights_.equal_range(name);
  while (running != end &&
         (running->second->is_outdated || (is_forced && !running->second->is_forced)))
    ++running;
  const bool is_new = running == end;
  const auto flight = is_new ? std::make_shared<Flight>() : running->second;
  CallbackGate<Resolution> gate(executor_);
  flight->waiting.push_back(gate.callback());
  if (is_new) {
    flight->source = std::move(source);
    flight->name = name;
    flight->intent = intent;
    flight->is_forced = is_forced;
    flight->before = entry.resolution.known;
    flights_.emplace(name, flight);
    spawn(executor_, run(flight));
  }
  const auto resolution = co_await gate.wait(std::chrono::steady_clock::time_point::max());
  co_return resolution.value();
}

void ObjectVersions::expire_all() {
  for (auto& [name, entry] : entries_) entry.valid_until = {};
}

void ObjectVersions::forget(const ObjectSource& source) {
  const content::Confirmation written{source.name()};
  const auto [first, end] = flights_.equal_range(written.name);
  for (auto flight = first; flight != end; ++flight) flight->second->is_outdated = true;
  Entry& entry = entry_of(written.name);
  entry.valid_until = {};
  entry.must_ask_server = true;
  lookups_.finish(version_name(source), content::SharedAnswer{});  // replaces the registrar's
  if (deps_.records != nullptr && source.is_s3)
    deps_.records->cache().confirm({&written, 1}, steady_now());
}

void ObjectVersions::listed(std::span<const std::pair<Digest, ObjectVersion>> objects,
                            TimePoint at) {
  listed_at_ = std::max(listed_at_.value_or(at), at);
  std::vector<content::Confirmation> confirmations;
  for (const auto& [name, version] : objects) {
    confirmations.push_back(ObjectRecords::listed(name, version));
    const auto entry = entries_.find(name);
    if (entry == entries_.end()) continue;
    const Resolution& cached = entry->second.resolution;
    const bool differs =
        cached.known ? cached.known->version.etag != version.etag : cached.status == 404;
    if (differs) entry->second = {cached, {}, true};
  }
  if (deps_.records != nullptr) deps_.records->cache().confirm(confirmations, at);
}

void ObjectVersions::mark_unshareable(const ObjectSource& source) {
  entry_of(source.name()) = {Resolution(), steady_now() + unshareable_for, false};
}

asio::awaitable<void> ObjectVersions::run(std::shared_ptr<Flight> flight) {
  const ObjectSource& source = *flight->source;
  const bool has_record = deps_.records != nullptr && source.is_s3;
  bool is_recalled = false;
  if (has_record) is_recalled = co_await recall(flight);
  if (is_recalled || pass_over_hang(*flight)) co_return land(flight);
  // The claim makes other nodes wait for this one, unless they are too old to know of it.
  const bool is_first = flight->recalled.search.is_first && deps_.records->cache().is_shared();
  // Only one lookup of a name may be open on a node.
  const bool is_shared = !flight->is_forced && !is_first && flights_.count(flight->name) == 1 &&
                         source.revalidate != Duration::zero();
  bool is_answered = false;
  if (is_shared) is_answered = co_await ask_cluster(flight);
  if (!is_answered) {
    co_await ask_server(flight);
    if (!is_first || !flight->resolution.known || flight->is_forced)
      lookups_.finish(version_name(source), flight->answer());
  }
  if (has_record && !flight->is_outdated) update_record(*flight);
  if (flight->resolution.is_server_failing()) flight->serve_stale();
  land(flight);
}

bool ObjectVersions::pass_over_hang(Flight& flight) {
  const auto hang = hangs_.find(flight.source->server);
  if (hang == hangs_.end() || steady_now() - hang->second.seen > hang_valid_for ||
      !flight.serve_stale())
    return false;
  if (std::exchange(hang->second.is_being_checked, true)) return true;
  const auto check = std::make_shared<Flight>();
  check->source = flight.source;
  check->name = flight.name;
  check->is_outdated = true;  // no reader joins it, and its answer is not kept
  flights_.emplace(check->name, check);
  spawn(executor_, check_hang(check));
  return true;
}

asio::awaitable<void> ObjectVersions::check_hang(std::shared_ptr<Flight> flight) {
  co_await ask_server(flight);
  if (const auto hang = hangs_.find(flight->source->server); hang != hangs_.end())
    hang->second.is_being_checked = false;
  land(flight);
}

asio::awaitable<bool> ObjectVersions::recall(std::shared_ptr<Flight> flight) {
  flight->recalled = co_await deps_.records->recall(flight->source, listed_at_);
  const ObjectRecords::Recalled& recalled = flight->recalled;
  if (!recalled.version) co_return false;
  auto confirmed = recalled.search.record->confirmed;
  if (flight->before && flight->before->confirmed > confirmed && confirmed) {
    // This node may know a later version than the record that it got.
    if (flight->before->version != *recalled.version) co_return false;
    confirmed = flight->before->confirmed;
  }
  flight->before = known_version(*recalled.version, flight->before);
  flight->before->confirmed = confirmed;
  const auto& revalidate = flight->source->revalidate;
  if (flight->is_forced || !confirmed || (revalidate && steady_now() - *confirmed >= *revalidate))
    co_return false;
  flight->resolution = {flight->before, 200, {}, {}, recalled.search.record->source};
  flight->set_validity(*confirmed, revalidate);
  co_return true;
}

asio::awaitable<bool> ObjectVersions::ask_cluster(std::shared_ptr<Flight> flight) {
  using Shared = std::optional<content::SharedAnswer>;
  const ObjectSource& source = *flight->source;
  CallbackGate<Shared> turn(executor_);
  lookups_.begin(version_name(source), version_wait_max,
                 [done = turn.callback()](Shared shared) { done(std::move(shared)); });
  const auto taken = co_await turn.wait(std::chrono::steady_clock::time_point::max());
  if (!taken || !*taken) co_return false;
  const content::SharedAnswer& answer = **taken;
  Resolution& resolution = flight->resolution;
  if (answer.value.media_type == absent_answer) {
    resolution.status = 404;
    resolution.error = MirrorError::not_found;
    if (answer.value.size <= static_cast<std::uint64_t>(Resolution::Absence::delete_marker))
      resolution.absence = static_cast<Resolution::Absence>(answer.value.size);
  } else if (flight->before && flight->before->version.to_answer() == answer.value) {
    resolution.known = flight->before;
  } else if (auto version = ObjectVersion::parse(answer.value.size, answer.value.media_type)) {
    resolution.known = known_version(*std::move(version), flight->before);
  } else {
    co_return false;
  }
  resolution.source = content::Source::peer;
  auto time = source.revalidate;
  if (time) time = std::min(*time, answer.valid_for);
  flight->set_validity(steady_now(), time);
  if (resolution.known) {
    // The answer does not tell its age, only how long it is valid.
    const Duration age = source.revalidate.value_or(shared_version_valid_max) - answer.valid_for;
    resolution.known->confirmed = steady_now() - std::max(age, Duration::zero());
  }
  co_return true;
}

asio::awaitable<void> ObjectVersions::ask_server(std::shared_ptr<Flight> flight) {
  VersionProbe& probe =
      flight->probe.emplace(deps_, flight->source, flight->intent, flight->before);
  const TimePoint began = steady_now();
  flight->resolution = co_await probe.run();
  if (!flight->resolution.is_server_failing() || steady_now() - began < hang_time_min) {
    hangs_.erase(flight->source->server);
  } else if (flight->source->stale_if_error > Duration::zero()) {
    hangs_[flight->source->server].seen = steady_now();
  }
  flight->set_validity(probe.sent_at(), flight->source->revalidate);
  if (flight->resolution.known) flight->resolution.known->confirmed = probe.sent_at();
}

void ObjectVersions::update_record(Flight& flight) {
  const Resolution& resolution = flight.resolution;
  const ObjectRecords::Recalled& recalled = flight.recalled;
  if (!resolution.known) {
    const content::Confirmation deleted{flight.name};
    if (resolution.status == 404 && recalled.version)
      deps_.records->cache().confirm({&deleted, 1}, steady_now());
    return;
  }
  flight.use_recalled_tail();
  const KnownVersion& known = *resolution.known;
  if (recalled.version != known.version || !recalled.search.record->confirmed)
    deps_.records->keep(*flight.source, known, resolution.excerpt,
                        recalled.search.claim != nullptr);
  if (flight.probe && !recalled.search.is_first)
    deps_.records->confirm(*flight.source, known.version, flight.probe->sent_at());
}

void ObjectVersions::land(const std::shared_ptr<Flight>& flight) {
  flight->use_recalled_tail();
  flight->recalled = {};  // ends the claim
  Resolution kept = flight->resolution;
  kept.excerpt = {};
  Entry& entry = entry_of(flight->name);
  // A flight that began later may have landed already.
  const auto& other = entry.resolution.known;
  const bool is_overtaken =
      other && kept.known && other != flight->before && other->confirmed > kept.known->confirmed;
  if (!flight->is_outdated && !is_overtaken && (flight->is_forced || !entry.must_ask_server)) {
    if (kept.known || kept.status == 404) {
      entry = {std::move(kept), flight->valid_until, false};
    } else if (!kept.error) {
      mark_unshareable(*flight->source);
    }
  }
  auto own = flights_.lower_bound(flight->name);
  while (own->second != flight) ++own;
  flights_.erase(own);
  for (const auto& done : flight->waiting) done(flight->resolution);
}

ObjectVersions::Entry& ObjectVersions::entry_of(const Digest& name) {
  const auto [entry, is_new] = entries_.try_emplace(name);
  if (is_new) by_age_.push_back(name);
  if (by_age_.size() > entries_max) {
    entries_.erase(by_age_.front());
    by_age_.pop_front();
  }
  return entry->second;
}

}  // namespace waggle::mirror
