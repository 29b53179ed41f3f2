// Admission of writes, and the routing of inputs to the parts.
#include "table/table_core.hpp"

#include "table/repair/replication.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace waggle::objects {

using Failure = content::ObjectWriteFailure;

TableCore::TableCore(const TableConfig& config, Host& host, TimePoint now)
    : context_(config, host, now),
      roster_(context_),
      store_(context_),
      holder_(context_, store_),
      coordinator_(context_, roster_, store_.table()),
      broadcaster_(context_, roster_, store_),
      anti_entropy_(context_, roster_, store_),
      census_(context_, roster_, store_),
      repairer_(context_, roster_, census_, store_, coordinator_, broadcaster_),
      handover_(context_, roster_, store_.table(), holder_, coordinator_, repairer_),
      locks_(context_, roster_) {}

Result<JournalSummary> TableCore::load(ByteView journal) {
  auto summary = store_.load(journal);
  broadcaster_.resume();
  return summary;
}

void TableCore::set_members(TimePoint now, std::vector<Member> members, bool expects_members) {
  context_.set_now(now);
  const Roster::Change change = roster_.update(std::move(members));
  for (const NodeId& node : change.joined) anti_entropy_.member_returned(node);
  if (!expects_members) anti_entropy_.expect_no_members();
  census_.members_changed(change);
  repairer_.members_changed(change);
  settle();
}

void TableCore::handle_message(TimePoint now, const NodeId& from, ByteView bytes) {
  context_.set_now(now);
  auto message = Message::decode(bytes);
  if (!message || from == context_.self()) return;
  context_.clock().observe(now, from, message->clock >> clock_counter_bits);
  if (roster_.note_heard(from)) anti_entropy_.member_returned(from);
  route(from, *std::move(message));
  settle();
}

void TableCore::handle_timeout(TimePoint now) {
  context_.set_now(now);
  settle();
}

void TableCore::copy_finished(TimePoint now, CopyId id, CopyResult result) {
  context_.set_now(now);
  holder_.copy_finished(id, result);
  settle();
}

void TableCore::journal_written(TimePoint now, JournalResult result) {
  context_.set_now(now);
  store_.journal().written(result);
  settle();
}

void TableCore::piece_lost(TimePoint now, const Digest& digest) {
  context_.set_now(now);
  store_.piece_lost(digest);
  settle();
}

void TableCore::files_checked(TimePoint now) {
  context_.set_now(now);
  census_.files_checked(is_synced());
  settle();
}

void TableCore::put(TimePoint now, std::string_view space, std::string_view key,
                    StoredObject object, std::string_view placement, Written done,
                    std::optional<NodeId> spool) {
  context_.set_now(now);
  if (space.size() + key.size() > content::ObjectTable::name_bytes_max || !is_well_formed(object)) {
    return done(Failure{Failure::Kind::not_stored,
                        "the object's name, metadata or list of parts exceeds the object table's "
                        "limits; use a shorter name, less metadata or fewer parts"});
  }
  Record record;
  record.name = make_name(space, key);
  record.object = std::make_shared<const StoredObject>(std::move(object));
  submit({{std::move(record)}, std::string(placement), std::move(done), spool});
  settle();
}

void TableCore::remove(TimePoint now, std::string_view space, const std::vector<std::string>& keys,
                       Written done) {
  context_.set_now(now);
  std::vector<Record> tombstones;
  for (const std::string& key : keys) {
    if (space.size() + key.size() > content::ObjectTable::name_bytes_max) continue;
    Record& tombstone = tombstones.emplace_back();
    tombstone.name = make_name(space, key);
    tombstone.seal();
  }
  if (tombstones.empty()) return done(std::nullopt);
  auto batches = split_into_batches(std::move(tombstones));
  struct Progress {
    std::size_t batches_left;
    Written done;
    std::optional<Failure> failure;
  };
  const auto progress = std::make_shared<Progress>(Progress{batches.size(), std::move(done), {}});
  for (auto& batch : batches) {
    std::string placement = batch.front().name;
    submit({std::move(batch), std::move(placement), [progress](std::optional<Failure> failure) {
              if (failure) progress->failure = std::move(failure);
              if (--progress->batches_left == 0) progress->done(progress->failure);
            }});
  }
  settle();
}

void TableCore::check_copy(TimePoint now, std::string_view space, std::string_view key) {
  context_.set_now(now);
  repairer_.suspect(make_name(space, key));
  settle();
}

LockId TableCore::lock(TimePoint now, std::string_view name, std::function<void()> granted) {
  context_.set_now(now);
  const LockId id = locks_.acquire(name, std::move(granted));
  settle();
  return id;
}

void TableCore::unlock(TimePoint now, LockId id) {
  context_.set_now(now);
  locks_.release(id);
  settle();
}

void TableCore::refresh_status(TimePoint now, std::function<void()> done) {
  context_.set_now(now);
  census_.refresh(std::move(done));
  settle();
}

void TableCore::begin_handover(TimePoint now) {
  context_.set_now(now);
  handover_.begin();
  settle();
}

void TableCore::cancel_handover(TimePoint now) {
  context_.set_now(now);
  handover_.cancel();
  settle();
}

void TableCore::send_transfer(TimePoint now, const NodeId& to, Message message) {
  context_.set_now(now);
  context_.send_to_others({&to, 1}, std::move(message), Host::Route::session);
}

std::uint64_t TableCore::agreed_ms(TimePoint now) {
  context_.set_now(now);
  return context_.agreed_ms();
}

void TableCore::submit(Write write) {
  if (write_count_ >= writes_max) {
    return write.done(Failure{Failure::Kind::too_few_replicas,
                              "this node has " + std::to_string(writes_max) +
                                  " writes in progress, which is its limit; try again"});
  }
  ++write_count_;
  waiting_.push_back(std::move(write));
}

void TableCore::start(Write write) {
  const Record& first = write.records.front();
  if (auto refusal = check_room(first)) {
    --write_count_;
    return write.done(std::move(refusal));
  }
  const std::uint64_t added = first.object && !find(space_of(first.name), key_of(first.name));
  new_object_count_ += added;
  Coordinator::Plan plan;
  plan.candidates = candidates_for(write);
  if (write.spool) plan.sources = {*write.spool};
  // Verifying all parts again would make the end of an upload as slow as reading it.
  plan.trusts_replicas = first.pieces().size() > 1;
  plan.records = std::move(write.records);
  plan.wanted = plan.needed = context_.config().replicas;
  plan.done = [this, added, done = std::move(write.done)](Coordinator::Outcome outcome) {
    --write_count_;
    new_object_count_ -= added;
    if (outcome.failure) return done(std::move(outcome.failure));
    broadcaster_.publish(std::move(outcome.records), [done] { done(std::nullopt); });
  };
  coordinator_.start(std::move(plan));
}

// If the content is elsewhere, the nodes that have it come first.
std::vector<NodeId> TableCore::candidates_for(const Write& write) const {
  std::vector<NodeId> nodes = roster_.candidates(write.placement);
  const std::vector<Piece>& pieces = write.records.front().pieces();
  if (pieces.empty() || context_.host().has(pieces.front())) return nodes;
  std::vector<NodeId> having = table().holders_of(pieces.front().digest);
  if (write.spool) having.push_back(*write.spool);
  std::ranges::stable_partition(
      nodes, [&having](const NodeId& node) { return std::ranges::count(having, node) > 0; });
  return nodes;
}

std::optional<Failure> TableCore::check_room(const Record& record) const {
  if (!record.object) return std::nullopt;
  const TableLimits& bounds = context_.config().limits;
  const RecordTable::Totals& totals = table().totals();
  const RecordTable::Entry* old = table().find(record.name);
  const bool replaces = old != nullptr && old->record.object;
  if (!replaces && totals.objects + new_object_count_ >= bounds.objects_max) {
    return Failure{Failure::Kind::table_full,
                   "local buckets have reached their limit of " +
                       std::to_string(bounds.objects_max) +
                       " objects; delete objects, or use a backed bucket"};
  }
  Record placed = record;
  placed.holders.resize(record.pieces().empty() ? 0 : context_.config().replicas);
  const std::uint64_t needed = RecordTable::memory_bytes(placed);
  const std::uint64_t freed = replaces ? RecordTable::memory_bytes(old->record) : 0;
  if (needed <= freed || totals.object_memory_bytes + needed - freed <= bounds.memory_bytes_max)
    return std::nullopt;
  return Failure{Failure::Kind::table_full,
                 "the names, metadata and parts of " + std::to_string(totals.objects) +
                     " objects have reached their limit of " +
                     std::to_string(bounds.memory_bytes_max / limits::MiB) +
                     " MiB of memory; delete objects, or use a backed bucket"};
}

void TableCore::route(const NodeId& from, Message message) {
  using Kind = Message::Kind;
  switch (message.kind) {
    case Kind::prepare:
    case Kind::poll:
    case Kind::commit:
    case Kind::abort:
      return holder_.handle(from, std::move(message));
    case Kind::answer:
      return coordinator_.handle_answer(from, message);
    case Kind::push:
    case Kind::push_ack:
      return broadcaster_.handle(from, std::move(message));
    case Kind::summary:
    case Kind::equal:
    case Kind::ranges:
    case Kind::pull:
    case Kind::records:
      return anti_entropy_.handle(from, message);
    case Kind::census:
    case Kind::report:
      return census_.handle(from, message, is_synced());
    case Kind::lock:
    case Kind::lock_answer:
    case Kind::unlock:
      return locks_.handle(from, message);
    default:
      return context_.host().handle_transfer(from, std::move(message));
  }
}

void TableCore::settle() {
  store_.check_all_copies();
  anti_entropy_.advance();
  holder_.advance();
  coordinator_.advance();
  census_.advance(is_synced());
  locks_.advance();
  handover_.advance(is_synced());
  if (is_synced()) {
    for (Write& write : std::exchange(waiting_, {})) start(std::move(write));
    repairer_.advance();
  }
  while (auto message = context_.poll_own_message()) route(context_.self(), *std::move(message));
  for (std::string& name : store_.take_changed()) repairer_.suspect(std::move(name));
  broadcaster_.advance();
  store_.journal().advance();
}

TimePoint TableCore::deadline() const {
  return std::min({anti_entropy_.deadline(), holder_.deadline(), coordinator_.deadline(),
                   is_synced() ? repairer_.deadline() : never, broadcaster_.deadline(),
                   store_.journal().deadline(), census_.deadline(), locks_.deadline(),
                   handover_.deadline()});
}

content::ObjectTable::Object TableCore::find(std::string_view space, std::string_view key) const {
  const RecordTable::Entry* entry = table().find(make_name(space, key));
  return entry == nullptr ? nullptr : entry->record.object;
}

void TableCore::scan(std::string_view space, std::string_view first_key,
                     const content::ObjectTable::Visitor& visit) const {
  const auto& objects = table().objects();
  for (auto next = objects.lower_bound(make_name(space, first_key));
       next != objects.end() && space_of(next->first) == space; ++next) {
    if (!visit(key_of(next->first), next->second->object)) return;
  }
}

TableStatus TableCore::status() const {
  const RecordTable::Totals& totals = table().totals();
  TableStatus status;
  status.spaces = table().spaces();
  for (const auto& [space, usage] : status.spaces) status.bytes += usage.bytes;
  status.objects = totals.objects;
  status.tombstones = totals.tombstones;
  status.objects_max = context_.config().limits.objects_max;
  status.memory_bytes = totals.object_memory_bytes;
  status.memory_bytes_max = context_.config().limits.memory_bytes_max;
  status.replicas = context_.config().replicas;
  status.replicas_here = totals.held_objects;
  status.bytes_here = totals.held_bytes;
  Replication(table(), roster_, census_, context_.config().replicas).count(status);
  status.is_synced = is_synced();
  return status;
}

std::vector<std::string> TableCore::lost_names(std::size_t count_max) const {
  return Replication(table(), roster_, census_, context_.config().replicas).lost_names(count_max);
}

}  // namespace waggle::objects
