// An object's version is its size.
#include "sim/buckets/bucket_node.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

namespace waggle::sim {
namespace {

using content::Subject;
using Verdict = content::Freshness::Verdict;

constexpr std::string_view bucket_name = "bucket";
constexpr Duration stale_if_error = std::chrono::hours(1);

Digest name_of(const std::string& key) { return sha256_of(as_bytes(key)); }

mirror::ObjectVersion object_version(std::uint64_t version) {
  return {version, fmt::format("\"{}\"", version), 1, {}};
}

ReadOutcome outcome_of(const mirror::Resolution& resolution) {
  if (!resolution.is_cacheable()) return {};
  auto source = resolution.source == content::Source::upstream ? ReadOutcome::Source::store
                                                               : ReadOutcome::Source::cache;
  if (resolution.is_stale) source = ReadOutcome::Source::stale;
  return {source, resolution.known ? std::to_string(resolution.known->version.size) : "null"};
}

}  // namespace

struct BucketNode::Search {
  content::RecordQuery query;
  SearchDone done;
  std::unique_ptr<node::RecordLookup> lookup;
};

BucketNode::BucketNode(Node& node, BucketWorld& world, BucketDisk& disk)
    : node_(node),
      world_(world),
      disk_(disk),
      // Small datagrams, so that catching up takes several.
      sync_({.self = node.core().self(),
             .writer = node::make_writer_id(unix_ms(), world.prng.next()),
             .payload_bytes_max = 128,
             .members = [&node] { return node::WriteMembers::of(node.core().gossip()); },
             .entries_max = world.log_entries_max,
             .members_version = [&node] { return node.core().gossip().members_version(); },
             .period_per_member = world.period_per_member},
            now(), unix_ms(), disk.journal),
      table_(sync_.freshness(),
             [this](const FlightId& id) {
               sync_.write(now(), Subject::changed_by(bucket_name, flights_.at(id).key));
               drain();
             }),
      directory_(node, holdings(), [this](const node::DirectoryMessage& read) {
        return node::reply_with_record(now(), sync_.freshness(), read,
                                       held(read.values.front()).value_or(node::HeldRecord()));
      }) {
  disk_.journal = sync_.snapshot();
  sync_.freshness().on_wake([this](TimePoint at) {
    sync_.wake(at);
    drain();
  });
  sync_.activate(now());
  later({}, [this] { tick(); });
}

std::uint64_t BucketNode::unix_ms() const {
  const Duration time = node_.simulator().now().time_since_epoch() + disk_.wall_error;
  return static_cast<std::uint64_t>(1'800'000'000'000 + (time / std::chrono::milliseconds(1)));
}

void BucketNode::later(Duration delay, const std::function<void()>& action) {
  node_.simulator().at_node(node_.index(), delay, [action](Node&) { action(); });
}

void BucketNode::ask_store(const std::function<std::function<void()>()>& request) {
  const auto delay = [this] {
    return std::chrono::microseconds(
        world_.prng.below(world_.prng.chance(0.05 * world_.trouble_share) ? 2'500'000 : 9000));
  };
  Simulator& simulator = node_.simulator();
  const Duration back = delay();
  simulator.events().after(delay(), [&simulator, request, back, index = node_.index(),
                                     life = simulator.life_of(node_.index())] {
    simulator.at_life(index, life, back, [respond = request()](Node&) { respond(); });
  });
}

void BucketNode::receive(const gossip::AppMessage& message) {
  if (message.kind != static_cast<std::uint8_t>(node::AppKind::writes))
    return directory_.receive(message);
  sync_.handle_message(now(), message.from, node::decode_write_message(message.payload).value());
  drain();
}

void BucketNode::tick() {
  sync_.handle_timeout(now());
  drain();
  later(node::WriteSync::tick_period, [this] { tick(); });
}

void BucketNode::drain() {
  if (disk_.journal) append(*disk_.journal, sync_.journal().take_frames());
  while (const auto send = sync_.poll_send())
    node_.send_app(send->to, node::AppKind::writes, node::encode_write_message(send->message));
  while (const auto address = sync_.poll_contact()) node_.contact(*address);
  while (!writes_.empty() && writes_.begin()->first <= sync_.passed_count())
    writes_.extract(writes_.begin()).mapped()();
}

void BucketNode::write(const std::string& key, std::optional<std::uint64_t> version,
                       const std::function<void(bool)>& done) {
  ask_store([this, &world = world_, key, version, done] {
    if (!world.is_store_down) world.objects.erase(key);
    if (!world.is_store_down && version) world.objects[key] = *version;
    const bool is_response_lost = version && world.prng.chance(0.03 * world.trouble_share);
    return [this, key, done, is_ok = !world.is_store_down && !is_response_lost] {
      auto ids = Subject::changed_by(bucket_name, key);
      if (is_ok) confirm({name_of(key)}, now());
      if (!is_ok) std::ranges::transform(ids, ids.begin(), content::attempt_of);
      writes_.emplace(sync_.write(now(), ids), [done, is_ok] { done(is_ok); });
      drain();
    };
  });
}

void BucketNode::get(const std::string& key, const ReadDone& done) {
  const mirror::VersionQuery query{
      name_of(key),
      {Subject::of_object(bucket_name, key), world_.revalidate, stale_if_error},
      "store",
      true};
  if (world_.prng.chance(0.02 * world_.trouble_share))
    table_.clear();  // as if other objects had displaced the entries
  if (const auto cached = table_.find(now(), query)) return done(outcome_of(*cached));
  const FlightId id = table_.join(now(), query);
  const auto [flight, is_new] = flights_.try_emplace(id, Flight{key, {}});
  flight->second.waiting.push_back(done);
  if (is_new) advance(id);
}

void BucketNode::advance(const FlightId& id) {
  using Step = mirror::VersionTable::Step;
  switch (table_.next(now(), id)) {
    case Step::wait:
      return later(mirror::VersionTable::wait_period, [this, id] { advance(id); });
    case Step::find_record:
      return find(table_.record_query(now(), id), [this, id](const content::RecordSearch& search) {
        const auto version = search.record ? mirror::version_in(*search.record) : std::nullopt;
        apply(id, table_.handle_record(now(), id, search, version));
      });
    case Step::ask_cluster:
      return later(std::chrono::milliseconds(1), [this, id] {
        const auto answer = world_.shared.find(node_.simulator().now(), shared_key(id));
        apply(id, table_.handle_shared(now(), id, answer));
      });
    case Step::ask_server:
      return ask_server(id);
    case Step::land:
      return land(id);
  }
}

void BucketNode::ask_server(const FlightId& id) {
  ask_store([this, &world = world_, id, key = flights_.at(id).key, sent = now(),
             before = table_.last_version(id)] {
    mirror::Resolution answer{nullptr, 404, mirror::MirrorError::not_found, {}};
    if (world.is_store_down) {
      answer = {nullptr, 503, mirror::MirrorError::unavailable, {}};
    } else if (world.objects.contains(key)) {
      answer = {mirror::known_version(object_version(world.objects.at(key)), before), 200, {}, {}};
    }
    return [this, id, answer, sent] { apply(id, table_.handle_server(now(), id, answer, sent)); };
  });
}

std::uint64_t BucketNode::shared_key(const FlightId& id) const {
  return node::directory_key(id.name) ^ table_.sharing_key(id);
}

void BucketNode::apply(const FlightId& id, const mirror::VersionTable::Effects& effects) {
  if (effects.stores_record) store(mirror::record_of(id.name, *effects.known));
  if (effects.confirms)
    confirm(mirror::confirmation_of(id.name, effects.known->version), effects.confirmed);
  if (effects.removes_record) confirm({id.name}, effects.confirmed);
  if (effects.shared)
    world_.shared.insert(node_.simulator().now(), shared_key(id), *effects.shared);
  later({}, [this, id] { advance(id); });
}

void BucketNode::land(const FlightId& id) {
  const auto landing = table_.land(id);
  const auto flight = flights_.extract(id);
  for (const ReadDone& done : flight.mapped().waiting) done(outcome_of(landing.resolution));
  if (!landing.follow_up) return;
  flights_[*landing.follow_up].key = flight.mapped().key;
  later({}, [this, check = *landing.follow_up] { advance(check); });
}

void BucketNode::list(const std::string& prefix, const ReadDone& done) {
  const content::CachePolicy policy{Subject::of_listing(bucket_name, prefix), world_.revalidate};
  sync_.freshness().note_read(now(), policy.subject);
  content::RecordQuery query{name_of("listing:" + prefix), policy.subject};
  query.confirmed_after = policy.usable_after(now());
  find(query, [this, prefix, policy, done](const content::RecordSearch& search) {
    if (sync_.freshness().judge(now(), policy, search.evidence) == Verdict::fresh)
      return done({ReadOutcome::Source::cache, search.record->bytes});
    list_at_store(prefix, search, done);
  });
}

void BucketNode::hold(const std::string& key) {
  content::CachedRecord record;
  record.name = name_of(key);
  record.confirmed = now();
  store(record);
}

void BucketNode::list_at_store(const std::string& prefix, const content::RecordSearch& cached,
                               const ReadDone& done) {
  const content::CachePolicy policy{Subject::of_listing(bucket_name, prefix), world_.revalidate,
                                    stale_if_error};
  const TimePoint stamp = sync_.freshness().stamp(now(), policy.subject);
  const auto fall_back = [this, policy, cached, done] {
    if (sync_.freshness().judge(now(), policy, cached.evidence) == Verdict::unusable)
      return done({});
    done({ReadOutcome::Source::stale, cached.record->bytes});
  };
  ask_store([=, this, &world = world_]() -> std::function<void()> {
    if (world.is_store_down) return fall_back;
    return [=, this, objects = world.objects] {
      std::vector<std::string> entries;
      for (const auto& [key, version] : objects) {
        if (!key.starts_with(prefix)) continue;
        entries.push_back(fmt::format("\"{}\":{}", key, version));
        table_.handle_listed(name_of(key), object_version(version), stamp);
        confirm(mirror::confirmation_of(name_of(key), object_version(version)), stamp);
      }
      content::CachedRecord page;
      page.name = name_of("listing:" + prefix);
      page.bytes = fmt::format("{{{}}}", fmt::join(entries, ","));
      page.confirmed = stamp;
      store(page);
      done({ReadOutcome::Source::store, page.bytes});
    };
  });
}

node::DirectoryNode::Holdings BucketNode::holdings() {
  const auto append_keys = [this](std::size_t partition, std::vector<node::DirectoryKey>& keys) {
    for (auto next = disk_.records.lower_bound(node::first_key_of(partition));
         next != disk_.records.end() && node::partition_of(next->first) == partition; ++next)
      keys.push_back(next->first);
  };
  return {append_keys, [this](node::DirectoryKey key) { return disk_.records.contains(key); }};
}

std::optional<node::HeldRecord> BucketNode::held(node::DirectoryKey key) {
  const auto found = disk_.records.find(key);
  if (found == disk_.records.end()) return std::nullopt;
  node::HeldRecord record{found->second.body, std::nullopt};
  if (const auto time = sync_.from_disk(now(), found->second.confirmed_unix_ms))
    record.evidence = {*time, *time};
  return record;
}

void BucketNode::store(const content::CachedRecord& record) {
  const node::DirectoryKey key = node::directory_key(record.name);
  disk_.records[key] = {sync_.to_disk(now(), unix_ms(), record.confirmed),
                        node::encode_record(record)};
  drain();
  directory_.core().publish(now(), key);
  directory_.drain();
}

void BucketNode::confirm(const content::Confirmation& confirmation, TimePoint at) {
  if (confirmation.tag == content::Confirmation::written)
    disk_.records.erase(node::directory_key(confirmation.name));
  directory_.core().confirm(now(), {&confirmation, 1}, at);
  directory_.drain();
}

void BucketNode::find(content::RecordQuery query, SearchDone done) {
  const auto search = std::make_shared<Search>(Search{std::move(query), std::move(done), nullptr});
  search->lookup =
      std::make_unique<node::RecordLookup>(search->query, sync_.freshness(), directory_.core());
  search->lookup->offer_local(held(node::directory_key(search->query.name)));
  continue_search(search);
}

void BucketNode::continue_search(const std::shared_ptr<Search>& search) {
  if (auto request = search->lookup->next(now())) {
    return directory_.call(request->to, std::move(request->message),
                           [this, search](std::optional<node::DirectoryMessage> reply) {
                             search->lookup->handle_reply(now(), std::move(reply));
                             continue_search(search);
                           });
  }
  const content::RecordSearch result = search->lookup->result(now());
  if (!search->lookup->take_copy().empty()) store(*result.record);
  search->done(result);
}

}  // namespace waggle::sim
