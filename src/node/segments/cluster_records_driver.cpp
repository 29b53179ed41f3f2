// Ages cross the network and wall-clock times go to the disk, so the nodes' clocks need not agree.
#include "node/segments/cluster_records_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/core_loop_driver.hpp"
#include "node/names/cluster_lookups_driver.hpp"
#include "node/names/lookup_message.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

using DirectoryKind = DirectoryMessage::Kind;

/// A reader that waits for this node's fetch or upload gets its reply before it takes the node for
/// silent.
constexpr Duration attempt_wait_max = Directory::reply_time_max * 4 / 5;
constexpr int search_rounds_max = 3;

/// nullopt for an outdated record, and for one from the future: the clock was set back.
std::optional<Duration> age_of(const PackedRecord& record) {
  const std::uint64_t now_ms = unix_now_ms();
  if (record.confirmed_unix_ms == 0 || record.confirmed_unix_ms > now_ms) return std::nullopt;
  return std::chrono::milliseconds(now_ms - record.confirmed_unix_ms + 1);
}

std::uint64_t confirmed_unix_ms(const content::CachedRecord& record) {
  if (!record.confirmed) return 0;
  const auto age = std::chrono::ceil<std::chrono::milliseconds>(steady_now() - *record.confirmed);
  return unix_now_ms() - std::min(unix_now_ms(), static_cast<std::uint64_t>(age.count()));
}

std::uint64_t content_bytes_of(ByteView body) {
  const auto record = decode_record(body);
  return record && record->is_object() ? record->bytes.size() : 0;
}

/// Null unless the body is a record that answers the query.
std::shared_ptr<content::CachedRecord> accepted_record(ByteView body, std::optional<Duration> age,
                                                       const content::RecordQuery& query) {
  auto record = decode_record(body);
  if (!record || record->name != query.name) return nullptr;
  if (age) record->confirmed = steady_now() - *age;
  if (query.accepts && !query.accepts(*record)) return nullptr;
  return std::make_shared<content::CachedRecord>(*std::move(record));
}

/// @param asked  when the request for `reply` was sent
void apply_confirmation(content::CachedRecord& record, const DirectoryMessage& reply,
                        TimePoint asked) {
  if (!reply.age || reply.values.empty()) return;
  const TimePoint at = asked - *reply.age;
  if (std::ranges::count(record.tags, reply.values.front()) > 0) {
    record.confirmed = std::max(at, record.confirmed.value_or(at));
  } else if (record.confirmed < steady_now() - *reply.age) {
    record.confirmed.reset();
  }
}

}  // namespace

struct ClusterRecords::Attempt {
  std::weak_ptr<Attempts> all;
  DirectoryKey key = 0;
  bool waits_for_peer = false;
  std::vector<std::function<void(Result<void>)>> waiting;

  Attempt(std::weak_ptr<Attempts> attempts, DirectoryKey own_key)
      : all(std::move(attempts)), key(own_key) {}
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;
  ~Attempt() {
    const auto attempts = all.lock();
    if (!attempts) return;
    const auto own = attempts->find(key);
    if (own != attempts->end() && own->second.expired()) attempts->erase(own);
    for (const auto& wake : waiting) wake({});
  }
};

ClusterRecords::ClusterRecords(const boost::asio::any_io_executor& executor,
                               const PackStore::Deps& deps, ClusterLookups& lookups,
                               const TransferLimits& limits, const std::string& data_dir)
    : executor_(executor),
      core_(deps.core),
      lookups_(lookups),
      upload_limit_(limits.upload),
      written_(data_dir + "/names-written", written_names_max),
      packs_(executor, deps, data_dir + "/packs"),
      directory_(executor, deps.core, limits.download, holdings()),
      small_copies_(executor, deps, directory_) {}

void ClusterRecords::recover() {
  packs_.recover();
  for (const auto& [key, name] : lookups_.segments().all()) {
    if (held_segment(key) != nullptr)
      core_.inventory().set_kind(name.value.digest, cache::CopyKind::segment);
  }
  core_.inventory().announce_displaced(core_.now());
  lookups_.on_segment_kept([this](DirectoryKey key) { directory_.publish(key); });
}

ClusterRecords::~ClusterRecords() { lookups_.on_segment_kept({}); }

Directory::Holdings ClusterRecords::holdings() {
  Directory::Holdings own;
  own.keys = [this](std::size_t partition, std::vector<DirectoryKey>& keys) {
    packs_.index().append_keys(partition, keys);
    const auto& names = lookups_.segments().all();
    for (auto name = names.lower_bound(first_key_of(partition));
         name != names.end() && partition_of(name->first) == partition; ++name) {
      if (core_.inventory().size_here(name->second.value.digest)) keys.push_back(name->first);
    }
  };
  own.has = [this](DirectoryKey key) {
    return packs_.index().find(key) || held_segment(key) != nullptr;
  };
  own.handle = [this](const NodeId& from, const DirectoryMessage& message) {
    spawn(executor_, answer_read(from, message));
  };
  return own;
}

bool ClusterRecords::is_shared() {
  return !core_.is_paused() && directory_.do_all_members_take_part();
}

boost::asio::awaitable<content::RecordSearch> ClusterRecords::find(content::RecordQuery query) {
  const DirectoryKey key = directory_key(query.name);
  Record record = co_await read_local(&query);
  if (!record && attempts_->contains(key)) {
    co_await await_attempt(key, false);
    record = co_await read_local(&query);
  }
  if (!record && !core_.is_paused()) co_return co_await search_cluster(&query);
  if (record) apply_own_write(*record);
  const TimePoint now = steady_now();
  const bool is_fresh =
      record && record->confirmed && (!query.age_max || now - *record->confirmed < *query.age_max);
  if (!is_fresh && !core_.is_paused() && query.age_max != Duration::zero()) {
    DirectoryMessage ask{DirectoryKind::ask, 0, {key}};
    const auto reply = co_await directory_.ask_home(std::move(ask));
    if (reply) apply_confirmation(*record, *reply, now);
    apply_own_write(*record);
  }
  content::RecordSearch search;
  search.record = std::move(record);
  co_return search;
}

boost::asio::awaitable<ClusterRecords::Record> ClusterRecords::read_local(
    const content::RecordQuery* query) {
  const auto packed = co_await packs_.read(directory_key(query->name));
  if (!packed) co_return nullptr;
  co_return accepted_record(packed->body, age_of(*packed), *query);
}

boost::asio::awaitable<content::RecordSearch> ClusterRecords::search_cluster(
    const content::RecordQuery* query) {
  const DirectoryKey key = directory_key(query->name);
  const auto attempt = std::make_shared<Attempt>(attempts_, key);
  (*attempts_)[key] = attempt;
  content::RecordSearch search;
  DirectoryMessage claim{DirectoryKind::claim, 0, {key}};
  const DirectoryMessage read{DirectoryKind::read, 0, {key}};
  bool is_silent = false;
  for (int round = 0; round < search_rounds_max && !is_silent; ++round) {
    const TimePoint asked = steady_now();
    const auto home = co_await directory_.ask_home(claim);
    search.is_first = home && home->nodes.empty() && round == 0;
    if (!home || home->nodes.empty()) break;
    attempt->waits_for_peer = true;
    for (const NodeId& holder : home->nodes) {
      auto reply = co_await directory_.call(holder, read);
      is_silent = is_silent || !reply;
      if (!reply) continue;
      const Record record = accepted_record(reply->body, reply->age, *query);
      if (!record) {
        if (claim.nodes.size() < DirectoryMessage::nodes_max) claim.nodes.push_back(holder);
        continue;
      }
      apply_confirmation(*record, *home, asked);
      apply_own_write(*record);
      record->source = content::Source::peer;
      const PackedRecord copy{confirmed_unix_ms(*record), std::move(reply->body)};
      packs_.put(*record, copy, query->supply);
      search.record = record;
      co_return search;
    }
    attempt->waits_for_peer = false;
  }
  search.claim = attempt;
  co_return search;
}

boost::asio::awaitable<void> ClusterRecords::await_attempt(DirectoryKey key, bool is_for_peer) {
  mirror::CallbackGate<void> gate(executor_);
  {
    const auto found = attempts_->find(key);
    const auto attempt = found == attempts_->end() ? nullptr : found->second.lock();
    // Two nodes must never wait for each other.
    if (!attempt || (is_for_peer && attempt->waits_for_peer)) co_return;
    attempt->waiting.push_back(gate.callback());
  }
  static_cast<void>(co_await gate.wait(std::chrono::steady_clock::now() + attempt_wait_max));
}

boost::asio::awaitable<void> ClusterRecords::answer_read(NodeId from, DirectoryMessage request) {
  const TimePoint deadline = steady_now() + attempt_wait_max;
  const DirectoryKey key = request.values.front();
  DirectoryMessage reply{DirectoryKind::reply, request.id};
  std::uint64_t content_bytes = 0;
  if (request.kind == DirectoryKind::read_blob) {
    reply.body = small_copies_.answer(request);
    content_bytes = reply.body.size();
  } else if (const content::NamedBlob* segment = held_segment(key)) {
    reply.body = LookupMessage{LookupMessage::Kind::answer, key, {*segment}}.encode();
  } else {
    if (attempts_->contains(key)) co_await await_attempt(key, true);
    auto packed = co_await packs_.read(key);
    if (packed) {
      reply.age = age_of(*packed);
      reply.body = std::move(packed->body);
      content_bytes = content_bytes_of(reply.body);
    }
  }
  if (content_bytes > 0) {
    const TimePoint read_at = steady_now();
    const bool may_send = co_await await_upload(content_bytes, deadline);
    if (reply.age) *reply.age += steady_now() - read_at;
    if (!may_send) reply = {DirectoryKind::reply, request.id};
  }
  directory_.send(from, reply);
}

boost::asio::awaitable<bool> ClusterRecords::await_upload(std::uint64_t bytes, TimePoint deadline) {
  const TimePoint now = steady_now();
  const TimePoint turn = upload_limit_->spend(now, 0);
  if (turn > std::max(now, deadline)) co_return false;
  static_cast<void>(upload_limit_->spend(now, bytes));
  core_.distributor().count_upload(bytes);
  if (turn > now) co_await sleep_for(turn - now);
  co_return true;
}

boost::asio::awaitable<bool> ClusterRecords::keep(content::RecordQuery query,
                                                  content::PackListener listener, bool is_for_pin) {
  const Record record = co_await read_local(&query);
  co_return record&& packs_.keep(directory_key(query.name), std::move(listener), is_for_pin);
}

void ClusterRecords::put(const content::CachedRecord& record, const content::Supply& supply,
                         bool is_claimed) {
  const DirectoryKey key = directory_key(record.name);
  if (core_.is_paused() ||
      record.description.size() + record.bytes.size() > content::CachedRecord::bytes_max)
    return packs_.index().remove_record(key);
  packs_.put(record, {confirmed_unix_ms(record), encode_record(record)}, supply);
  if (!is_claimed) directory_.publish(key);
}

void ClusterRecords::confirm(std::span<const content::Confirmation> confirmations, TimePoint at) {
  for (const content::Confirmation& confirmation : confirmations) {
    if (confirmation.tag != content::Confirmation::written) continue;
    const DirectoryKey key = directory_key(confirmation.name);
    written_.insert({key, unix_now_ms(), {}});
    packs_.index().remove_record(key);
  }
  directory_.confirm(confirmations, at);
}

TimePoint ClusterRecords::own_write_time(const Digest& name) const {
  const auto write = written_.all().find(directory_key(name));
  if (write == written_.all().end()) return TimePoint::min();
  const std::uint64_t now_ms = unix_now_ms();
  const std::uint64_t age_ms = now_ms - std::min(now_ms, write->second.observed_ms + 1);
  return steady_now() - std::chrono::milliseconds(age_ms);
}

void ClusterRecords::apply_own_write(content::CachedRecord& record) const {
  if (record.confirmed <= own_write_time(record.name)) record.confirmed.reset();
}

boost::asio::awaitable<bool> ClusterRecords::is_superseded(Digest name,
                                                           content::CachedRecord::Tags tags,
                                                           TimePoint confirmed) {
  if (core_.is_paused()) co_return false;
  content::CachedRecord record;
  record.tags = tags;
  record.confirmed = confirmed;
  DirectoryMessage ask{DirectoryKind::ask, 0, {directory_key(name)}};
  const TimePoint asked = steady_now();
  const auto reply = co_await directory_.ask_home(std::move(ask));
  if (reply) apply_confirmation(record, *reply, asked);
  co_return !record.confirmed;
}

boost::asio::awaitable<TimePoint> ClusterRecords::last_confirmation(Digest name) {
  DirectoryMessage ask{DirectoryKind::ask, 0, {directory_key(name)}};
  const auto reply = co_await directory_.ask_home(std::move(ask));
  if (!reply) co_return steady_now();
  // The age was rounded up to a millisecond.
  if (reply->age)
    co_return std::max(steady_now() - *reply->age + std::chrono::milliseconds(1),
                       own_write_time(name));
  // A former home may have had one. The margin lets what is fetched next count as later.
  const TimePoint assumed = steady_now() - std::chrono::milliseconds(100);
  const content::Confirmation written{name};
  directory_.confirm({&written, 1}, assumed);
  co_return std::max(assumed, own_write_time(name));
}

boost::asio::awaitable<std::vector<NodeId>> ClusterRecords::holders(Digest name) {
  DirectoryMessage ask{DirectoryKind::ask, 0, {directory_key(name)}};
  const auto reply = co_await directory_.ask_home(std::move(ask));
  std::vector<NodeId> nodes;
  if (reply) nodes = reply->nodes;
  if (packs_.index().find(directory_key(name))) nodes.push_back(core_.distributor().self());
  co_return nodes;
}

boost::asio::awaitable<std::optional<content::HeldSegment>> ClusterRecords::locate(
    std::string name) {
  if (core_.is_paused()) co_return std::nullopt;
  DirectoryMessage request{DirectoryKind::ask, 0, {lookups_.key_of(name)}};
  const auto home = co_await directory_.ask_home(request);
  if (!home) co_return std::nullopt;
  request.kind = DirectoryKind::read;
  for (const NodeId& holder : home->nodes) {
    const auto reply = co_await directory_.call(holder, request);
    if (!reply) continue;
    if (auto segment = LookupMessage::decode(reply->body))
      co_return content::HeldSegment{std::move(segment->answer.value), holder.to_string()};
  }
  co_return std::nullopt;
}

std::map<Digest, bool> ClusterRecords::packs() {
  std::map<Digest, bool> blobs;
  for (const auto& [id, pack] : packs_.index().packs()) {
    if (pack.head) blobs[pack.head->digest] = pack.head->has_objects;
  }
  return blobs;
}

const content::NamedBlob* ClusterRecords::held_segment(DirectoryKey key) const {
  const auto name = lookups_.segments().all().find(key);
  if (name == lookups_.segments().all().end()) return nullptr;
  return core_.inventory().size_here(name->second.value.digest) ? &name->second.value : nullptr;
}

}  // namespace waggle::node
