// Ages cross the network and the node's own times go to the disk, so clocks need not agree.
#include "node/objects/segments/cluster_records_driver.hpp"

#include "base/io/async_driver.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/cluster_lookups_driver.hpp"
#include "node/names/lookup_message.hpp"
#include "node/objects/writes/write_sync_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

using DirectoryKind = DirectoryMessage::Kind;

/// A reader that waits for this node's fetch or upload gets its reply before it takes the node for
/// silent.
constexpr Duration attempt_wait_max = DirectoryNode::reply_time_max * 4 / 5;

Digest stored_time_digest(std::uint64_t node_ms) {
  return sha256_of(as_bytes(std::to_string(node_ms)));
}

std::uint64_t content_bytes_of(ByteView body) {
  const auto record = decode_record(body);
  return record && record->is_object() ? record->bytes.size() : 0;
}

/// Rounded up by more than the file system's clock can lag.
std::uint64_t modified_ms(const std::string& path) {
  const auto status = cache::posix_file_ops().stat(path);
  return status ? static_cast<std::uint64_t>(status->modified_ns / 1'000'000) + 20 : unix_now_ms();
}

}  // namespace

struct ClusterRecords::Attempt {
  std::weak_ptr<Attempts> all;
  DirectoryKey key = 0;
  AwaitedPeer awaited = AwaitedPeer::none;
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
                               const TransferLimits& limits, const std::string& data_dir,
                               bool zones_use_origin)
    : executor_(executor),
      core_(deps.core),
      lookups_(lookups),
      zones_use_origin_(zones_use_origin),
      upload_limit_(limits.upload),
      writes_(std::make_unique<WriteSyncDriver>(deps.writer, deps.committers, deps.core,
                                                data_dir + "/writes")),
      written_(deps.writer, data_dir + "/names-written", SIZE_MAX),
      distrusted_until_ms_(written_.was_damaged() ? modified_ms(data_dir + "/names-written") : 0),
      renewals_(deps.writer, data_dir + "/names-renewed", renewals_max),
      packs_(executor, deps, data_dir + "/packs"),
      directory_(executor, deps.core, limits.download, holdings(),
                 [this](DirectoryNode::Read read) {
                   spawn(executor_, answer_read(read.from, std::move(read.request)));
                 }),
      small_copies_(executor, deps, directory_) {}

void ClusterRecords::recover() {
  packs_.recover();
  for (const auto& [key, name] : lookups_.segments().all()) {
    if (held_segment(key) != nullptr)
      core_.inventory().set_kind(name.value.digest, cache::CopyKind::segment);
  }
  core_.inventory().announce_displaced(core_.now());
  lookups_.on_segment_kept([this](DirectoryKey key) { directory_.publish(key); });
  directory_.start();
}

ClusterRecords::~ClusterRecords() { lookups_.on_segment_kept({}); }

DirectoryNode::Holdings ClusterRecords::holdings() {
  DirectoryNode::Holdings own;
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
  return own;
}

void ClusterRecords::close() { writes_->close(); }

content::ClusterWrites& ClusterRecords::writes() { return *writes_; }

bool ClusterRecords::is_shared() {
  return !core_.is_paused() && directory_.node().do_all_members_take_part(steady_now());
}

boost::asio::awaitable<content::RecordSearch> ClusterRecords::find(content::RecordQuery query) {
  using Reach = content::RecordQuery::Reach;
  const DirectoryKey key = directory_key(query.name);
  if (core_.is_paused()) query.reach = Reach::node;
  RecordLookup lookup(query, writes_->freshness(), directory_.node(), zones_use_origin_);
  auto held = co_await read_local(key);
  lookup.offer_local(held);
  if (!lookup.is_satisfied() && query.reach == Reach::directory && attempts_->contains(key)) {
    co_await await_attempt(key, std::nullopt);
    held = co_await read_local(key);
    lookup.offer_local(held);
  }
  std::shared_ptr<Attempt> attempt;
  if (!lookup.is_satisfied() && query.reach == Reach::directory)
    (*attempts_)[key] = attempt = std::make_shared<Attempt>(attempts_, key);
  while (auto request = lookup.next(steady_now())) {
    if (attempt) attempt->awaited = lookup.awaited_peer();
    auto reply = co_await directory_.call(request->to, std::move(request->message));
    if (reply && request->to && lookup.awaited_peer() == AwaitedPeer::in_other_zone)
      core_.distributor().count_download(*request->to, content_bytes_of(reply->body));
    if (reply && reply->age && is_written_since(key, steady_now() - *reply->age))
      reply->age.reset();
    lookup.handle_reply(steady_now(), reply ? std::optional(*std::move(reply)) : std::nullopt);
  }
  if (attempt) attempt->awaited = AwaitedPeer::none;
  content::RecordSearch search = lookup.result(steady_now());
  if (Bytes copy = lookup.take_copy(); !copy.empty()) {
    packs_.put(*search.record, {writes_->to_disk(search.record->confirmed), std::move(copy)},
               query.supply);
  }
  if (!lookup.is_satisfied()) search.claim = std::move(attempt);
  co_return search;
}

boost::asio::awaitable<std::optional<HeldRecord>> ClusterRecords::read_local(DirectoryKey key) {
  auto packed = co_await packs_.read(key);
  if (!packed) co_return std::nullopt;
  HeldRecord held{std::move(packed->body), std::nullopt};
  const auto stored = writes_->from_disk(packed->confirmed_unix_ms);
  if (!stored || is_written_since(key, *stored)) co_return held;
  held.evidence = {*stored, *stored};
  if (const auto renewal = renewals_.all().find(key);
      renewal != renewals_.all().end() &&
      renewal->second.value.digest == stored_time_digest(packed->confirmed_unix_ms))
    held.evidence->confirmed = writes_->from_disk(renewal->second.observed_ms).value_or(*stored);
  co_return held;
}

boost::asio::awaitable<void> ClusterRecords::await_attempt(DirectoryKey key,
                                                           std::optional<NodeId> reader) {
  mirror::CallbackGate<void> gate(executor_);
  {
    const auto found = attempts_->find(key);
    const auto attempt = found == attempts_->end() ? nullptr : found->second.lock();
    // Two nodes must never wait for each other.
    if (!attempt ||
        (reader && !may_delay_read(attempt->awaited, directory_.node().is_in_own_zone(*reader))))
      co_return;
    attempt->waiting.push_back(gate.callback());
  }
  static_cast<void>(co_await gate.wait(std::chrono::steady_clock::now() + attempt_wait_max));
}

boost::asio::awaitable<void> ClusterRecords::answer_read(NodeId from, DirectoryMessage request) {
  const TimePoint deadline = steady_now() + attempt_wait_max;
  const DirectoryKey key = request.values.front();
  DirectoryMessage reply{DirectoryKind::reply, request.id};
  std::uint64_t content_bytes = 0;
  std::optional<HeldRecord> held;
  if (request.kind == DirectoryKind::read_blob) {
    reply.body = co_await small_copies_.answer(request);
    content_bytes = reply.body.size();
  } else if (const content::NamedBlob* segment = held_segment(key)) {
    reply.body = LookupMessage{LookupMessage::Kind::answer, key, {*segment}}.encode();
  } else {
    if (attempts_->contains(key)) co_await await_attempt(key, from);
    held = co_await read_local(key);
    if (held) content_bytes = content_bytes_of(held->body);
  }
  bool may_send = true;
  if (content_bytes > 0) may_send = co_await await_upload(content_bytes, deadline);
  if (held)
    reply = reply_with_record(steady_now(), writes_->freshness(), request, *std::move(held));
  if (!may_send) reply = {DirectoryKind::reply, request.id};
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
  query.reach = content::RecordQuery::Reach::node;
  const content::RecordSearch search = co_await find(query);
  if (!search.record) co_return false;
  co_return packs_.keep(directory_key(query.name), std::move(listener), is_for_pin);
}

void ClusterRecords::put(const content::CachedRecord& record, const content::Supply& supply,
                         bool is_claimed) {
  const DirectoryKey key = directory_key(record.name);
  if (core_.is_paused() ||
      record.description.size() + record.bytes.size() > content::CachedRecord::bytes_max)
    return packs_.index().remove_record(key);
  packs_.put(record, {writes_->to_disk(record.confirmed), encode_record(record)}, supply);
  if (!is_claimed) directory_.publish(key);
}

void ClusterRecords::confirm(std::span<const content::Confirmation> confirmations, TimePoint at) {
  for (const content::Confirmation& confirmation : confirmations) {
    if (confirmation.tag == content::Confirmation::written)
      packs_.index().remove_record(directory_key(confirmation.name));
  }
  directory_.confirm(confirmations, at);
}

void ClusterRecords::renew(const Digest& name, const content::RecordSearch& search,
                           TimePoint confirmed) {
  if (!search.stored) return;
  const Digest stored = stored_time_digest(writes_->to_disk(search.stored->checked));
  renewals_.insert({directory_key(name), writes_->to_disk(confirmed), {stored, 0, {}}});
}

bool ClusterRecords::is_written_since(DirectoryKey key, TimePoint confirmed) const {
  if (distrusted_until_ms_ > 0 &&
      confirmed <= writes_->from_disk(distrusted_until_ms_).value_or(TimePoint::max()))
    return true;
  const auto write = written_.all().find(key);
  return write != written_.all().end() &&
         confirmed <= writes_->from_disk(write->second.observed_ms);
}

boost::asio::awaitable<TimePoint> ClusterRecords::last_confirmation(Digest name) {
  const auto reply = co_await directory_.ask_home(directory_key(name));
  if (!reply) co_return steady_now();
  // The age was rounded up to a millisecond.
  if (reply->age) co_return steady_now() - *reply->age + std::chrono::milliseconds(1);
  // A former home may have had one. The margin lets what is fetched next count as later.
  const TimePoint assumed = steady_now() - std::chrono::milliseconds(100);
  const content::Confirmation written{name};
  directory_.confirm({&written, 1}, assumed);
  co_return assumed;
}

boost::asio::awaitable<std::vector<NodeId>> ClusterRecords::holders(Digest name) {
  const auto reply = co_await directory_.ask_home(directory_key(name));
  std::vector<NodeId> nodes;
  if (reply) nodes = reply->nodes;
  if (packs_.index().find(directory_key(name))) nodes.push_back(core_.distributor().self());
  co_return nodes;
}

boost::asio::awaitable<std::optional<content::HeldSegment>> ClusterRecords::locate(
    std::string name) {
  if (core_.is_paused()) co_return std::nullopt;
  const DirectoryMessage request{DirectoryKind::read, 0, {lookups_.key_of(name)}};
  const auto home = co_await directory_.ask_home(request.values.front());
  if (!home) co_return std::nullopt;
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
