// A session loses nothing unless it ends, as one does when two nodes dial each other at once. Only
// then is a request sent again.
#include "node/objects/segments/directory_node.hpp"

#include "base/assert.hpp"
#include "base/queue.hpp"
#include "node/core/distributor.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

/// A refresh reads all members, so refreshes are so far apart for each one: 50 ms among 1,000.
constexpr Duration directory_refresh_gap = std::chrono::microseconds(50);
/// For so long after a change of members, holders may not have told a new home their keys.
constexpr Duration directory_settling_time = std::chrono::seconds(10);
/// Repairs what lost messages and displaced entries have left out. The homes take turns.
constexpr Duration directory_republish_period = std::chrono::minutes(10);
/// Each turn may need a new session, so the period is longer in a large cluster.
constexpr Duration directory_turn_time_min = std::chrono::seconds(6);

}  // namespace

DirectoryNode::DirectoryNode(const gossip::Gossip& gossip, const NodeId& self, Holdings holdings,
                             CallId first_id, TimePoint now)
    : gossip_(gossip),
      self_(self),
      holdings_(std::move(holdings)),
      table_(
          [&gossip](const NodeId& node) {
            const gossip::Member* member = gossip.find(node);
            return member != nullptr && gossip::is_live(member->state);
          },
          [&gossip](const NodeId& node) -> std::uint64_t {
            const gossip::Member* member = gossip.find(node);
            return member == nullptr ? 0 : std::hash<std::string>()(member->zone);
          }),
      republished_at_(now),
      swept_at_(now),
      last_id_(first_id) {}

DirectoryNode::CallId DirectoryNode::call(TimePoint now, std::optional<NodeId> to,
                                          DirectoryMessage request) {
  WAGGLE_ASSERT(!request.values.empty() && (to || request.kind <= DirectoryMessage::Kind::claim));
  const NodeId node = to ? *to : home_of(now, request.values.front());
  return begin(now, to ? Purpose::direct : Purpose::home, node, std::move(request));
}

DirectoryNode::CallId DirectoryNode::begin(TimePoint now, Purpose purpose, const NodeId& to,
                                           DirectoryMessage request) {
  request.id = ++last_id_;
  start(now, {purpose, to, std::move(request)});
  return last_id_;
}

void DirectoryNode::start(TimePoint now, Call call) {
  while (call.to == self_ || (call.purpose != Purpose::notice && is_silent(now, call.to))) {
    std::optional<DirectoryMessage> reply;
    if (call.to == self_) reply = answer(now, self_, call.request);
    if (!finish(now, call, std::move(reply))) return;
  }
  call.sent = now;
  call.deadline = now + reply_time_max;
  outputs_.emplace_back(Send{call.to, call.request});
  const CallId id = call.request.id;
  calls_.emplace(id, std::move(call));
}

bool DirectoryNode::finish(TimePoint now, Call& call, std::optional<DirectoryMessage> reply) {
  if (call.purpose == Purpose::notice) return false;
  if (call.purpose == Purpose::batch) {
    const auto batch = std::exchange(batch_, std::nullopt);
    WAGGLE_ASSERT(batch);
    if (reply) homes_.published(*batch);
    return false;
  }
  if (call.purpose == Purpose::former_home) {
    if (reply) call.home_reply.nodes = reply->nodes;
    reply = std::move(call.home_reply);
  } else if (call.purpose == Purpose::home && reply && reply->nodes.empty() &&
             call.request.nodes.empty() && now - changed_at_ <= directory_settling_time) {
    const NodeId former = homes_.of(partition_of(call.request.values.front()))[1];
    if (std::exchange(call.to, former) != former) {
      call.purpose = Purpose::former_home;
      call.request.kind = DirectoryMessage::Kind::ask;
      call.home_reply = *std::move(reply);
      return true;
    }
  }
  outputs_.emplace_back(Done{call.request.id, std::move(reply)});
  return false;
}

void DirectoryNode::publish(TimePoint now, DirectoryKey key) {
  begin(now, Purpose::notice, home_of(now, key), {DirectoryMessage::Kind::publish, 0, {key}});
}

void DirectoryNode::confirm(TimePoint now, std::span<const content::Confirmation> confirmations,
                            TimePoint at) {
  std::map<NodeId, DirectoryMessage> batches;
  for (const content::Confirmation& confirmation : confirmations) {
    const DirectoryKey key = directory_key(confirmation.name);
    const NodeId home = home_of(now, key);
    DirectoryMessage& batch = batches[home];
    batch.kind = DirectoryMessage::Kind::confirm;
    batch.age = std::max(now - at, Duration::zero());
    batch.values.insert(batch.values.end(), {key, confirmation.tag});
    if (batch.values.size() == DirectoryMessage::values_max)
      begin(now, Purpose::notice, home, std::move(batches.extract(home).mapped()));
  }
  for (auto& [home, batch] : batches) begin(now, Purpose::notice, home, std::move(batch));
}

void DirectoryNode::handle_payload(TimePoint now, const NodeId& from, ByteView payload) {
  using Kind = DirectoryMessage::Kind;
  if (payload.empty()) return repeat_calls(now, from);
  auto message = DirectoryMessage::decode(payload);
  if (!message) return;
  if (silent_until_.erase(from) > 0) is_publishing_ = true;
  if (message->kind == Kind::read || message->kind == Kind::read_blob) {
    outputs_.emplace_back(Read{from, *std::move(message)});
  } else if (message->kind != Kind::reply) {
    DirectoryMessage reply = answer(now, from, *message);
    reply.id = message->id;
    if (reply.id != 0) outputs_.emplace_back(Send{from, std::move(reply)});
  } else if (const auto open = calls_.find(message->id);
             open != calls_.end() && open->second.to == from) {
    Call call = std::move(calls_.extract(open).mapped());
    if (finish(now, call, *std::move(message))) start(now, std::move(call));
  }
}

void DirectoryNode::repeat_calls(TimePoint now, const NodeId& to) {
  for (const auto& [id, call] : calls_) {
    if (call.to != to) continue;
    DirectoryMessage request = call.request;
    if (request.age) *request.age += now - call.sent;
    outputs_.emplace_back(Send{to, std::move(request)});
  }
}

DirectoryMessage DirectoryNode::answer(TimePoint now, const NodeId& from,
                                       const DirectoryMessage& request) {
  DirectoryMessage reply = table_.handle(now, from, request);
  // This node may not have published its keys yet.
  if (request.kind <= DirectoryMessage::Kind::claim && reply.nodes.empty() &&
      request.nodes.empty() && from != self_ && holdings_.has(request.values.front()))
    reply.nodes = {self_};
  return reply;
}

void DirectoryNode::handle_timeout(TimePoint now, TimePoint next_read) {
  refresh_members(now);
  expire_calls(now, next_read);
  if (std::erase_if(silent_until_, [now](const auto& entry) { return entry.second <= now; }) > 0)
    is_publishing_ = true;
  const Duration turn_time =
      directory_republish_period / static_cast<Duration::rep>(homes_.member_count());
  if (now - republished_at_ >= std::max(turn_time, directory_turn_time_min)) {
    republished_at_ = now;
    homes_.forget_next_home(self_.prefix());
    is_publishing_ = true;
  }
  if (now - swept_at_ >= directory_republish_period) {
    swept_at_ = now;
    if (now - changed_at_ > directory_settling_time) forget_foreign_partitions();
  }
  if (is_publishing_ && !batch_) publish_batch(now);
}

void DirectoryNode::expire_calls(TimePoint now, TimePoint next_read) {
  for (auto next = calls_.begin(); next != calls_.end();) {
    Call& call = next->second;
    if (now >= call.deadline && next_read > now)
      call.deadline = std::min(next_read + reply_time_max, call.sent + queued_reply_time_max);
    if (now < call.deadline) {
      ++next;
      continue;
    }
    if (call.purpose != Purpose::notice) silent_until_[call.to] = now + silent_for;
    const bool goes_on = finish(now, call, std::nullopt);
    WAGGLE_ASSERT(!goes_on);
    next = calls_.erase(next);
  }
}

void DirectoryNode::publish_batch(TimePoint now) {
  batch_ =
      homes_.next_batch(holdings_.keys, [&](const NodeId& node) { return is_silent(now, node); });
  is_publishing_ = batch_.has_value();
  if (!batch_) return;
  DirectoryMessage message{DirectoryMessage::Kind::publish, 0, std::move(batch_->keys)};
  message.values.resize(std::min(message.values.size(), DirectoryMessage::values_max));
  const NodeId home = batch_->home.id;
  begin(now, Purpose::batch, home, std::move(message));
}

std::optional<DirectoryNode::Output> DirectoryNode::poll_output() { return take_front(outputs_); }

Duration DirectoryNode::upkeep_delay() const {
  if (is_publishing_) return std::chrono::milliseconds(2);  // clients come first
  return std::chrono::milliseconds(calls_.empty() ? 500 : 50);
}

bool DirectoryNode::do_all_members_take_part(TimePoint now) {
  refresh_members(now);
  return do_all_take_part_;
}

NodeId DirectoryNode::home_of(TimePoint now, DirectoryKey key) {
  refresh_members(now);
  const auto ranked = homes_.of(partition_of(key));
  return is_silent(now, ranked[0]) ? ranked[1] : ranked[0];
}

std::vector<NodeId> DirectoryNode::others(std::size_t count_max) const {
  std::vector<NodeId> nodes;
  for (const NodeId& node : gossip_.live()) {
    if (nodes.size() == count_max) break;
    if (node != self_ && gossip_.find(node)->version_max >= directory_version)
      nodes.push_back(node);
  }
  return nodes;
}

bool DirectoryNode::is_in_own_zone(const NodeId& node) const {
  const gossip::Member* own = gossip_.find(self_);
  const gossip::Member* other = gossip_.find(node);
  return own != nullptr && other != nullptr && own->zone == other->zone;
}

void DirectoryNode::refresh_members(TimePoint now) {
  if (members_version_ == gossip_.members_version()) return;
  const auto member_count = static_cast<Duration::rep>(homes_.member_count());
  if (refreshed_at_ && now - *refreshed_at_ < member_count * directory_refresh_gap) return;
  refreshed_at_ = now;
  members_version_ = gossip_.members_version();
  std::vector<DirectoryHomes::Member> members;
  do_all_take_part_ = true;
  for (const NodeId& node : gossip_.registrar_candidates()) {
    const gossip::Member& member = *gossip_.find(node);
    if (member.version_max >= directory_version) members.push_back({node, member.incarnation});
    do_all_take_part_ = do_all_take_part_ && member.version_max >= directory_version;
  }
  if (members.empty()) members.push_back({self_, 0});
  if (!homes_.set_members(std::move(members))) return;
  changed_at_ = now;
  is_publishing_ = true;
}

bool DirectoryNode::is_silent(TimePoint now, const NodeId& node) const {
  const auto found = silent_until_.find(node);
  return found != silent_until_.end() && now < found->second;
}

void DirectoryNode::forget_foreign_partitions() {
  for (std::size_t partition = 0; table_.size() > 0 && partition < partition_count; ++partition) {
    if (homes_.of(partition)[0] != self_) table_.forget(partition);
  }
}

}  // namespace waggle::node
