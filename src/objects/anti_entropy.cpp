// Equal tables cost two datagrams and no session. A node with an empty table compares only when it
// starts: the others find it.
#include "objects/anti_entropy.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::objects {
namespace {

constexpr Duration comparison_interval = std::chrono::seconds(2);
constexpr Duration comparison_retry_delay = std::chrono::milliseconds(400);
constexpr std::uint32_t comparison_attempts_max = 4;
constexpr Duration start_silence_max = std::chrono::seconds(3);
/// Further partners wait for a periodic round.
constexpr std::size_t partners_queued_max = 128;

}  // namespace

AntiEntropy::AntiEntropy(Context& context, const Roster& roster, RecordStore& store)
    : context_(context),
      roster_(roster),
      store_(store),
      next_round_(context.now() + comparison_interval),
      give_up_at_(never) {}

void AntiEntropy::member_returned(const NodeId& node) {
  if (is_synced_ && store_.table().entries().empty()) return;
  if (std::ranges::count(roster_.neighbours(), node) > 0) enqueue({node, false});
}

void AntiEntropy::expect_no_members() {
  if (is_synced_ || roster_.size() > 1) return;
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

void AntiEntropy::answer_summary(const NodeId& from, const Message& message) {
  if (message.hashes.size() != 1) return;
  if (message.hashes.front() == store_.table().root_hash())
    return context_.send(from, {Message::Kind::equal, message.id}, Host::Route::datagram);
  Message reply{Message::Kind::ranges, message.id};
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
  std::size_t bytes = 0;
  for (auto theirs = message.hashes.begin();
       theirs != message.hashes.end() && bytes < batch_bytes_max; ++theirs, ++bucket) {
    if (*theirs == table.bucket_hash(bucket)) continue;
    for (const auto* entry = table.first_in_bucket(bucket); entry; entry = entry->next_in_bucket) {
      records.push_back(entry->record);
      bytes += entry->record.encoded_bytes;
    }
  }
  auto batches = split_into_batches(std::move(records));
  if (batches.empty()) batches.emplace_back();
  for (auto& batch : batches) {
    Message reply{Message::Kind::records, message.id};
    reply.number = &batch == &batches.back() ? static_cast<std::uint32_t>(bucket) : 0;
    reply.records = std::move(batch);
    context_.send(from, std::move(reply));
  }
}

void AntiEntropy::take_reply(Comparison& comparison, const Message& message) {
  const bool is_pulling = !comparison.their_ranges.empty();
  std::size_t& next = comparison.next_bucket;
  if (message.kind == Message::Kind::equal) {
    next = bucket_count;
  } else if (message.kind == Message::Kind::ranges && message.hashes.size() == range_count) {
    comparison.their_ranges = message.hashes;
  } else if (message.kind == Message::Kind::records && is_pulling && message.number > next) {
    next = message.number;
  } else {
    return;
  }
  give_up_at_ = context_.now() + start_silence_max;
  while (next < bucket_count) {
    const std::size_t range = next / buckets_per_range;
    const std::uint64_t theirs = comparison.their_ranges[range];
    if (theirs != 0 && theirs != store_.table().range_hashes()[range]) break;
    next = (range + 1) * buckets_per_range;
  }
  if (next >= bucket_count) {
    has_compared_ = true;
    return comparison_.reset();
  }
  comparison.request_id = context_.next_id();
  comparison.unanswered = 0;
  ask(comparison);
}

void AntiEntropy::ask(Comparison& comparison) {
  ++comparison.unanswered;
  comparison.retry_at = context_.now() + comparison_retry_delay;
  Message message{Message::Kind::summary, comparison.request_id};
  if (comparison.their_ranges.empty()) {
    message.number = comparison.partner.is_in_return ? 1 : 0;
    message.hashes.push_back(store_.table().root_hash());
    return context_.send(comparison.partner.node, std::move(message), Host::Route::datagram);
  }
  message.kind = Message::Kind::pull;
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
  if (give_up_at_ == never) give_up_at_ = now + start_silence_max;
  if (now >= next_round_ && !store_.table().entries().empty()) {
    next_round_ = now + comparison_interval;
    store_.trim_tombstones();
    const std::vector<NodeId>& nodes = roster_.neighbours();
    if (!nodes.empty() && queue_.empty())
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
  is_synced_ = is_synced_ || (has_compared_ && !comparison_) || now >= give_up_at_;
}

TimePoint AntiEntropy::deadline() const {
  return std::min({store_.table().entries().empty() ? never : next_round_,
                   comparison_ ? comparison_->retry_at : never, is_synced_ ? never : give_up_at_});
}

}  // namespace waggle::objects
