// Equal tables cost two datagrams and no session. A node with an empty table compares only when it
// starts: the others find it.
#include "table/anti_entropy.hpp"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

namespace waggle::objects {
namespace {

constexpr Duration comparison_interval = std::chrono::seconds(2);
constexpr Duration comparison_retry_delay = std::chrono::milliseconds(400);
constexpr std::uint32_t comparison_attempts_max = 4;
constexpr Duration unsynced_comparison_interval = std::chrono::milliseconds(250);
/// How long a node with a whole table waits for another: if it is alone, and if members are silent.
constexpr Duration start_alone_max = std::chrono::seconds(3);
constexpr Duration start_silence_max = std::chrono::seconds(20);
/// How long new nodes look for an older one before they begin a table of their own.
constexpr Duration founding_delay = std::chrono::seconds(1);
/// Further partners wait for a periodic round.
constexpr std::size_t partners_queued_max = 128;

History history_in(const Message& message) {
  return message.values.size() < 2 ? History()
                                   : History::from_numbers(std::span(message.values).subspan(2));
}

}  // namespace

AntiEntropy::AntiEntropy(Context& context, const Roster& roster, RecordStore& store)
    : context_(context),
      roster_(roster),
      store_(store),
      run_id_(context.next_id()),
      next_round_(context.now()) {}

void AntiEntropy::member_returned(const NodeId& node) {
  if (is_synced_ && store_.table().entries().empty()) return;
  if (std::ranges::count(roster_.neighbours(), node) > 0) enqueue({node, false});
}

void AntiEntropy::expect_no_members() {
  if (is_synced_ || roster_.size() > 1) return;
  store_.set_whole();
  is_synced_ = std::ranges::all_of(store_.table().holder_sets(), [this](const auto& set) {
    return set.first.size() == 1 && set.first.front() == context_.self();
  });
}

void AntiEntropy::enqueue(Partner partner) {
  if (queue_.size() < partners_queued_max &&
      std::ranges::count(queue_, partner.node, &Partner::node) == 0)
    queue_.push_back(partner);
}

void AntiEntropy::handle(const NodeId& from, const Message& message) {
  if (message.kind == Message::Kind::summary) return answer_summary(from, message);
  if (message.kind == Message::Kind::pull) return answer_pull(from, message);
  for (const Record& record : message.records) store_.merge(record);
  if (comparison_ && comparison_->partner.node == from && comparison_->request_id == message.id)
    take_reply(*comparison_, message);
}

Message AntiEntropy::describe(Message::Kind kind, std::uint64_t id) {
  Message message{kind, id};
  const Version own = store_.note_own_writes();
  message.values = {run_id_, store_.is_partial() ? 1U : 0U};
  const std::vector<std::uint64_t> history =
      kind == Message::Kind::ranges ? store_.history().to_numbers()
                                    : std::vector<std::uint64_t>{0, own.writer, own.clock};
  message.values.insert(message.values.end(), history.begin(), history.end());
  return message;
}

void AntiEntropy::answer_summary(const NodeId& from, const Message& message) {
  if (message.hashes.size() != 1) return;
  if (message.hashes.front() == store_.table().root_hash()) {
    store_.adopt(history_in(message));
    return context_.send(from, describe(Message::Kind::equal, message.id), Host::Route::datagram);
  }
  Message reply = describe(Message::Kind::ranges, message.id);
  reply.hashes = store_.table().range_hashes();
  context_.send(from, std::move(reply));
  if (message.number == 0) enqueue({from, true});
}

void AntiEntropy::answer_pull(const NodeId& from, const Message& message) {
  std::size_t bucket = message.number;
  if (bucket >= bucket_count ||
      message.hashes.size() != buckets_per_range - bucket % buckets_per_range)
    return;
  const RecordTable& table = store_.table();
  std::vector<Record> records;
  std::vector<std::uint64_t> sent_buckets{run_id_};  // then pairs of a number and a hash
  std::size_t bytes = 0;
  for (auto theirs = message.hashes.begin();
       theirs != message.hashes.end() && bytes < batch_bytes_max; ++theirs, ++bucket) {
    if (*theirs == table.bucket_hash(bucket)) continue;
    sent_buckets.insert(sent_buckets.end(), {bucket, table.bucket_hash(bucket)});
    for (const auto* entry = table.first_in_bucket(bucket); entry; entry = entry->next_in_bucket) {
      records.push_back(entry->record);
      bytes += entry->record.encoded_bytes;
    }
  }
  auto batches = split_into_batches(std::move(records));
  if (batches.empty()) batches.emplace_back();
  for (auto& batch : batches) {
    Message reply{Message::Kind::records, message.id};
    if (&batch == &batches.back()) {
      reply.number = static_cast<std::uint32_t>(bucket);
      reply.values = sent_buckets;
    }
    reply.records = std::move(batch);
    context_.send(from, std::move(reply));
  }
}

void AntiEntropy::take_reply(Comparison& comparison, const Message& message) {
  const bool is_pulling = !comparison.their_ranges.empty();
  std::size_t& next = comparison.next_bucket;
  if (message.kind == Message::Kind::records) {
    for (const Record& record : message.records)
      comparison.received[hash_of_name(record.name)] = record.hash;
    if (!is_pulling || message.number <= next) return;
    if (message.value(0) != comparison.their_run_id) {  // its history no longer describes its table
      enqueue(comparison.partner);
      return comparison_.reset();
    }
    close_buckets(comparison, message);
    next = message.number;
  } else {
    const bool is_equal = message.kind == Message::Kind::equal;
    if (is_pulling || (!is_equal && message.hashes.size() != range_count)) return;
    comparison.their_run_id = message.value(0);
    comparison.is_partner_whole = message.value(1) == 0;
    comparison.their_history = history_in(message);
    comparison.their_ranges = message.hashes;
    if (is_equal) next = bucket_count;
  }
  last_reply_ = context_.now();
  while (next < bucket_count) {
    const std::size_t range = next / buckets_per_range;
    const std::uint64_t theirs = comparison.their_ranges[range];
    const bool may_matter = theirs != 0 || comparison.their_history.has_dropped_tombstones();
    if (may_matter && theirs != store_.table().range_hashes()[range]) break;
    next = (range + 1) * buckets_per_range;
  }
  if (next >= bucket_count) {
    finish(comparison);
    return comparison_.reset();
  }
  comparison.request_id = context_.next_id();
  comparison.unanswered = 0;
  ask(comparison);
}

void AntiEntropy::close_buckets(Comparison& comparison, const Message& message) {
  const auto received = std::exchange(comparison.received, {});
  std::map<std::uint64_t, std::uint64_t> hashes;
  for (const auto& [name, hash] : received) hashes[name % bucket_count] ^= hash;
  std::vector<Record> deleted;
  for (std::size_t i = 1; i + 1 < message.values.size(); i += 2) {
    const std::uint64_t bucket = message.values[i];
    if (bucket >= bucket_count || hashes[bucket] != message.values[i + 1]) {
      comparison.has_gap = true;
      continue;
    }
    for (const auto* entry = store_.table().first_in_bucket(bucket); entry != nullptr;
         entry = entry->next_in_bucket) {
      if (comparison.their_history.proves_deleted(entry->record) &&
          !received.contains(entry->name_hash))
        deleted.push_back(entry->record);
    }
  }
  for (const Record& record : deleted) store_.purge(record);
}

void AntiEntropy::finish(const Comparison& comparison) {
  if (comparison.has_gap) return enqueue(comparison.partner);
  store_.adopt(comparison.their_history);
  if (is_synced_) return;
  compared_.insert(comparison.partner.node);
  has_met_whole_table_ = has_met_whole_table_ || comparison.is_partner_whole;
}

void AntiEntropy::ask(Comparison& comparison) {
  ++comparison.unanswered;
  comparison.retry_at = context_.now() + comparison_retry_delay;
  Message message = describe(Message::Kind::summary, comparison.request_id);
  if (comparison.their_ranges.empty()) {
    message.number = comparison.partner.is_in_return ? 1 : 0;
    message.hashes.push_back(store_.table().root_hash());
    return context_.send(comparison.partner.node, std::move(message), Host::Route::datagram);
  }
  message = {Message::Kind::pull, comparison.request_id};
  message.number = static_cast<std::uint32_t>(comparison.next_bucket);
  std::size_t bucket = comparison.next_bucket;
  do {
    message.hashes.push_back(store_.table().bucket_hash(bucket));
  } while (++bucket % buckets_per_range != 0);
  context_.send(comparison.partner.node, std::move(message));
}

void AntiEntropy::advance() {
  const TimePoint now = context_.now();
  // Counted from the first input, because reading the journal and the cache may take long.
  if (!started_) started_ = last_reply_ = now;
  if (now >= next_round_ && has_rounds()) {
    next_round_ = now + (is_synced_ ? comparison_interval : unsynced_comparison_interval);
    store_.trim_tombstones();
    const std::vector<NodeId>& nodes = roster_.neighbours();
    if (!nodes.empty() && queue_.empty() && (is_synced_ || !comparison_))
      enqueue({nodes[context_.prng().below(nodes.size())], false});
  }
  if (comparison_ && now >= comparison_->retry_at) {
    if (comparison_->unanswered < comparison_attempts_max &&
        roster_.is_live(comparison_->partner.node)) {
      ask(*comparison_);
    } else {
      comparison_.reset();
    }
  }
  if (!comparison_ && !queue_.empty()) {
    comparison_ = Comparison{queue_.front()};
    queue_.pop_front();
    comparison_->request_id = context_.next_id();
    ask(*comparison_);
  }
  if (!is_synced_) update_synced();
}

void AntiEntropy::update_synced() {
  const TimePoint now = context_.now();
  const std::vector<NodeId>& nodes = roster_.neighbours();
  const bool has_met_all = !nodes.empty() && std::ranges::all_of(nodes, [this](const NodeId& node) {
    return compared_.contains(node);
  });
  const Duration timeout = nodes.empty() ? start_alone_max : start_silence_max;
  is_synced_ = (has_met_whole_table_ && (has_met_all || !comparison_)) ||
               (has_met_all && (!store_.is_partial() || now - *started_ >= founding_delay)) ||
               (!store_.is_partial() && now - last_reply_ >= timeout);
  if (!is_synced_) return;
  store_.set_whole();
  compared_.clear();
}

bool AntiEntropy::has_rounds() const { return !is_synced_ || !store_.table().entries().empty(); }

TimePoint AntiEntropy::deadline() const {
  return std::min(has_rounds() ? next_round_ : never, comparison_ ? comparison_->retry_at : never);
}

}  // namespace waggle::objects
