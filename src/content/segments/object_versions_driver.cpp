// One coroutine for each flight does the steps that the table names.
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

/// Older members know only the name without a sharing key.
std::string version_name(const ObjectSource& source, std::uint64_t sharing_key) {
  const std::string key = sharing_key == 0 ? "" : "-" + std::to_string(sharing_key);
  return "version" + key + ":" + source.question;
}

}  // namespace

struct ObjectVersions::Flight {
  VersionTable::FlightId id;
  std::shared_ptr<const ObjectSource> source;
  ReadIntent intent;
  ObjectRecords::Recalled recalled;
  std::optional<VersionProbe> probe;
  std::vector<content::Callback<Resolution>> waiting;
  std::vector<Demand> demands;  ///< of the readers that wait for a slow server

  /// The answer's own bytes, or else the record's if they are of that version.
  [[nodiscard]] const Excerpt& bytes_of(const KnownVersion& known, const Excerpt& own) const {
    const auto& version = recalled.version;
    const bool is_same =
        version && version->size == known.version.size && version->etag == known.version.etag;
    return !own.bytes && is_same ? recalled.tail : own;
  }
};

ObjectVersions::ObjectVersions(asio::any_io_executor executor, content::SharedLookups& lookups,
                               content::ClusterWrites& writes, VersionProbe::Deps deps)
    : executor_(std::move(executor)),
      lookups_(lookups),
      freshness_(writes.freshness()),
      deps_(deps),
      table_(writes.freshness(), [this, &writes](const VersionTable::FlightId& id) {
        static_cast<void>(writes.announce(flights_.at(id)->source->changed_subjects()));
      }) {}

// The executor destroys the suspended coroutines later than the upstream client.
ObjectVersions::~ObjectVersions() {
  for (const auto& [id, flight] : flights_) {
    if (flight->probe) flight->probe->abandon();
  }
}

asio::awaitable<Resolution> ObjectVersions::resolve(std::shared_ptr<const ObjectSource> source,
                                                    ReadIntent intent) {
  const VersionQuery query{
      source->name(),      {source->subject, source->revalidate, source->stale_if_error},
      source->server,      deps_.records != nullptr && source->is_s3,
      intent.needs_server, !intent.range};
  if (auto cached = table_.find(steady_now(), query)) co_return *std::move(cached);
  // Stale versions of other members are searched for only after a timeout, so that must be short.
  for (bool is_patient = source->stale_if_error == Duration::zero();; is_patient = true) {
    CallbackGate<Resolution> gate(executor_);
    enter(table_.join(steady_now(), query), source, intent, gate.callback(),
          is_patient && !intent.has_fallback);
    const bool is_done =
        co_await gate.is_done_by(std::chrono::steady_clock::now() + VersionTable::hang_time_min);
    if (auto stale = is_done ? std::nullopt : table_.find(steady_now(), query))
      co_return *std::move(stale);
    auto resolution =
        co_await gate.wait_while(&intent.demand, std::chrono::steady_clock::time_point::max());
    if (!resolution) co_return Resolution{nullptr, 0, resolution.error()};
    if (is_patient || intent.has_fallback || resolution->error != MirrorError::timeout)
      co_return *std::move(resolution);
  }
}

void ObjectVersions::enter(const VersionTable::FlightId& id,
                           std::shared_ptr<const ObjectSource> source, const ReadIntent& intent,
                           content::Callback<Resolution> done, bool is_patient) {
  std::shared_ptr<Flight>& flight = flights_[id];
  const bool is_new = !flight;
  if (is_new) flight = std::make_shared<Flight>();
  flight->waiting.push_back(std::move(done));
  if (is_patient) flight->demands.push_back(intent.demand);
  if (!is_new) return;
  flight->id = id;
  flight->source = std::move(source);
  flight->intent = intent;
  flight->intent.demand = [this, weak = std::weak_ptr(flight)] {
    const auto open = weak.lock();
    return open && !std::ranges::all_of(open->demands, has_ended) &&
           !table_.has_fallback(steady_now(), open->id);
  };
  spawn(executor_, run(flight));
}

void ObjectVersions::expire_all() { table_.expire(steady_now()); }

void ObjectVersions::withdraw(const ObjectSource& source) {
  const content::Confirmation written{source.name()};
  if (freshness_.has_older_members())
    lookups_.finish(version_name(source, 0), content::SharedAnswer{});
  if (deps_.records != nullptr) deps_.records->cache().confirm({&written, 1}, steady_now());
}

void ObjectVersions::listed(std::span<const std::pair<Digest, ObjectVersion>> objects,
                            TimePoint at) {
  std::vector<content::Confirmation> confirmations;
  for (const auto& [name, version] : objects) {
    confirmations.push_back(confirmation_of(name, version));
    table_.handle_listed(name, version, at);
  }
  if (deps_.records != nullptr) deps_.records->cache().confirm(confirmations, at);
}

void ObjectVersions::mark_unshareable(const ObjectSource& source) {
  table_.mark_unshareable(steady_now(), source.name());
}

asio::awaitable<void> ObjectVersions::run(std::shared_ptr<Flight> flight) {
  using Step = VersionTable::Step;
  for (;;) {
    const Step step = table_.next(steady_now(), flight->id);
    if (step == Step::land) break;
    if (step == Step::wait) {
      co_await sleep_for(VersionTable::wait_period);
    } else if (step == Step::ask_cluster) {
      co_await ask_cluster(flight.get());
    } else if (step == Step::ask_server) {
      co_await ask_server(flight.get());
    } else {
      co_await find_record(flight.get());
    }
  }
  land(*flight);
}

asio::awaitable<void> ObjectVersions::find_record(Flight* flight) {
  content::RecordQuery query = table_.record_query(steady_now(), flight->id);
  query.supply = flight->source->supply;
  ObjectRecords::Recalled& recalled = flight->recalled;
  recalled = {};  // a search would wait for the claim of an earlier one
  recalled = co_await deps_.records->find(std::move(query));
  apply(*flight, table_.handle_record(steady_now(), flight->id, recalled.search, recalled.version),
        {});
}

asio::awaitable<void> ObjectVersions::ask_cluster(Flight* flight) {
  using Shared = std::optional<content::SharedAnswer>;
  CallbackGate<Shared> turn(executor_);
  lookups_.begin(version_name(*flight->source, table_.sharing_key(flight->id)), version_wait_max,
                 [done = turn.callback()](Shared shared) { done(std::move(shared)); });
  const auto taken = co_await turn.wait(std::chrono::steady_clock::time_point::max());
  apply(*flight, table_.handle_shared(steady_now(), flight->id, taken.value()), {});
}

asio::awaitable<void> ObjectVersions::ask_server(Flight* flight) {
  VersionProbe& probe =
      flight->probe.emplace(deps_, flight->source, flight->intent, table_.last_version(flight->id));
  const Resolution answer = co_await probe.run();
  apply(*flight, table_.handle_server(steady_now(), flight->id, answer, probe.sent_at()),
        answer.excerpt);
}

void ObjectVersions::apply(const Flight& flight, const VersionTable::Effects& effects,
                           const Excerpt& excerpt) {
  const ObjectSource& source = *flight.source;
  if (effects.stores_record) {
    deps_.records->keep(source, *effects.known, flight.bytes_of(*effects.known, excerpt),
                        flight.recalled.search.claim != nullptr);
  }
  if (effects.renews_record)
    deps_.records->cache().renew(flight.id.name, flight.recalled.search, effects.confirmed);
  if (effects.confirms || effects.removes_record) {
    content::Confirmation confirmation{flight.id.name};
    if (effects.confirms) confirmation = confirmation_of(flight.id.name, effects.known->version);
    deps_.records->cache().confirm({&confirmation, 1}, effects.confirmed);
  }
  if (effects.finishes_lookup)
    lookups_.finish(version_name(source, table_.sharing_key(flight.id)), effects.shared);
}

void ObjectVersions::land(Flight& flight) {
  auto [resolution, follow_up] = table_.land(flight.id);
  if (resolution.known) resolution.excerpt = flight.bytes_of(*resolution.known, resolution.excerpt);
  flight.recalled = {};  // ends the claim
  flights_.erase(flight.id);
  for (const auto& done : flight.waiting) done(resolution);
  if (follow_up) enter(*follow_up, flight.source, {}, [](const Result<Resolution>&) {}, false);
}

}  // namespace waggle::mirror
