// A session loses nothing unless it ends, as one does when two nodes dial each other at once. Only
// then is a request sent again.
#include "node/segments/directory_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/core_loop_driver.hpp"

#include <algorithm>
#include <random>
#include <utility>

namespace waggle::node {
namespace {

constexpr Duration directory_members_age_max = std::chrono::milliseconds(50);
constexpr Duration directory_upkeep_period = std::chrono::milliseconds(500);
/// For so long after a change of members, holders may not have told a new home their keys.
constexpr Duration directory_settling_time = std::chrono::seconds(10);
/// Repairs what lost messages and displaced entries have left out.
constexpr Duration directory_republish_period = std::chrono::minutes(10);

}  // namespace

Directory::Directory(const boost::asio::any_io_executor& executor, CoreLoop& core,
                     std::shared_ptr<RateLimit> download_limit, Holdings holdings)
    : executor_(executor),
      core_(core),
      download_limit_(std::move(download_limit)),
      holdings_(std::move(holdings)),
      self_(core.distributor().self()),
      table_([this](const NodeId& node) { return is_live(node); }),
      last_id_(std::random_device()()) {
  core_.on_app(AppKind::directory, [this](const NodeId& from, ByteView payload) {
    if (payload.empty()) return repeat_calls(from);
    if (auto message = DirectoryMessage::decode(payload)) receive(from, *std::move(message));
  });
  spawn(executor_, maintain());
}

Directory::~Directory() {
  core_.on_app(AppKind::directory, [](const NodeId&, ByteView) {});
}

boost::asio::awaitable<Result<DirectoryMessage>> Directory::ask_home(DirectoryMessage request) {
  const DirectoryKey key = request.values.front();
  const NodeId home = home_of(key);
  auto reply = co_await call(home, request);
  const NodeId former = homes_.of(partition_of(key))[1];
  if (!reply || !reply->nodes.empty() || !request.nodes.empty() || former == home ||
      steady_now() - changed_at_ > directory_settling_time)
    co_return reply;
  request.kind = DirectoryMessage::Kind::ask;
  const auto earlier = co_await call(former, request);
  if (earlier) reply->nodes = earlier->nodes;
  co_return reply;
}

boost::asio::awaitable<Result<DirectoryMessage>> Directory::call(NodeId to,
                                                                 DirectoryMessage request) {
  if (to == self_) co_return answer(self_, request);
  if (is_silent(to)) co_return mirror::MirrorError::timeout;
  mirror::CallbackGate<DirectoryMessage> gate(executor_);
  const CallKey key = begin_call(to, std::move(request), gate.callback());
  const TimePoint last_moment = steady_now() + queued_reply_time_max;
  for (Duration wait = reply_time_max; wait > Duration::zero();) {
    const bool is_done = co_await gate.is_done_by(std::chrono::steady_clock::now() + wait);
    if (is_done) break;
    const TimePoint now = steady_now();
    const TimePoint next_read = download_limit_->spend(now, 0);
    wait = next_read > now ? std::min(next_read + reply_time_max, last_moment) - now
                           : Duration::zero();
  }
  auto reply = co_await gate.wait(std::chrono::steady_clock::now());
  calls_.erase(key);
  if (!reply) silent_until_[to] = steady_now() + silent_for;
  co_return reply;
}

Directory::CallKey Directory::begin_call(const NodeId& to, DirectoryMessage request,
                                         std::function<void(Result<DirectoryMessage>)> done) {
  request.id = ++last_id_;
  const CallKey key(to, request.id);
  calls_[key] = {request, steady_now(), std::move(done)};
  send(to, request);
  return key;
}

void Directory::repeat_calls(const NodeId& to) {
  std::vector<DirectoryMessage> requests;
  for (auto call = calls_.lower_bound({to, 0}); call != calls_.end() && call->first.first == to;
       ++call) {
    auto& age = requests.emplace_back(call->second.request).age;
    if (age) *age += steady_now() - call->second.sent;
  }
  for (const DirectoryMessage& request : requests) send(to, request);
}

void Directory::send(const NodeId& to, const DirectoryMessage& message) {
  if (to == self_) return receive(self_, message);
  core_.send_on_session(to, AppKind::directory, message.encode());
}

void Directory::publish(DirectoryKey key) {
  begin_call(home_of(key), {DirectoryMessage::Kind::publish, 0, {key}});
}

void Directory::confirm(std::span<const content::Confirmation> confirmations, TimePoint at) {
  std::map<NodeId, DirectoryMessage> batches;
  for (const content::Confirmation& confirmation : confirmations) {
    const DirectoryKey key = directory_key(confirmation.name);
    const NodeId home = home_of(key);
    DirectoryMessage& batch = batches[home];
    batch.kind = DirectoryMessage::Kind::confirm;
    batch.age = steady_now() - at;
    batch.values.insert(batch.values.end(), {key, confirmation.tag});
    if (batch.values.size() == DirectoryMessage::values_max)
      begin_call(home, std::move(batches.extract(home).mapped()));
  }
  for (auto& [home, batch] : batches) begin_call(home, std::move(batch));
}

bool Directory::do_all_members_take_part() {
  refresh_members();
  return do_all_take_part_;
}

void Directory::receive(const NodeId& from, DirectoryMessage message) {
  using Kind = DirectoryMessage::Kind;
  silent_until_.erase(from);
  if (message.kind == Kind::read || message.kind == Kind::read_blob)
    return holdings_.handle(from, message);
  if (message.kind == Kind::reply) {
    const auto call = calls_.extract({from, message.id});
    if (call && call.mapped().done) call.mapped().done(std::move(message));
    return;
  }
  DirectoryMessage reply = answer(from, message);
  reply.id = message.id;
  if (reply.id != 0) send(from, reply);
}

DirectoryMessage Directory::answer(const NodeId& from, const DirectoryMessage& request) {
  using Kind = DirectoryMessage::Kind;
  DirectoryMessage reply = table_.handle(steady_now(), from, request);
  // This node may not have published its keys yet.
  if (request.kind <= Kind::claim && reply.nodes.empty() && request.nodes.empty() &&
      from != self_ && holdings_.has(request.values.front()))
    reply.nodes = {self_};
  return reply;
}

void Directory::refresh_members() {
  const TimePoint now = steady_now();
  if (refreshed_at_ && now - *refreshed_at_ < directory_members_age_max) return;
  refreshed_at_ = now;
  const gossip::Gossip& gossip = core_.distributor().gossip();
  std::vector<DirectoryHomes::Member> members;
  do_all_take_part_ = true;
  for (const NodeId& node : gossip.registrar_candidates()) {
    const gossip::Member& member = *gossip.find(node);
    if (member.version_max >= directory_version) members.push_back({node, member.incarnation});
    do_all_take_part_ = do_all_take_part_ && member.version_max >= directory_version;
  }
  if (members.empty()) members.push_back({self_, 0});
  if (!homes_.set_members(std::move(members))) return;
  changed_at_ = now;
  is_publishing_due_ = true;
}

bool Directory::is_silent(const NodeId& node) const {
  const auto found = silent_until_.find(node);
  return found != silent_until_.end() && steady_now() < found->second;
}

bool Directory::is_live(const NodeId& node) const {
  const gossip::Member* member = core_.distributor().gossip().find(node);
  return member != nullptr && gossip::is_live(member->state);
}

NodeId Directory::home_of(DirectoryKey key) {
  refresh_members();
  const auto ranked = homes_.of(partition_of(key));
  return is_silent(ranked[0]) ? ranked[1] : ranked[0];
}

boost::asio::awaitable<void> Directory::maintain() {
  for (TimePoint renewed = steady_now();;) {
    co_await sleep_for(directory_upkeep_period);
    refresh_members();
    const TimePoint now = steady_now();
    std::erase_if(silent_until_, [now](const auto& entry) { return entry.second <= now; });
    std::erase_if(calls_, [now](const auto& entry) {
      return !entry.second.done && now - entry.second.sent > reply_time_max;
    });
    if (now - renewed >= directory_republish_period) {
      renewed = now;
      homes_.forget_published();
      is_publishing_due_ = true;
      if (now - changed_at_ > directory_settling_time) forget_foreign_partitions();
    }
    if (!std::exchange(is_publishing_due_, false)) continue;
    const bool is_done = co_await publish_all();
    is_publishing_due_ = is_publishing_due_ || !is_done;
  }
}

boost::asio::awaitable<bool> Directory::publish_all() {
  const std::function<bool(const NodeId&)> passed_over = [this](const NodeId& node) {
    return is_silent(node);
  };
  for (;;) {
    auto batch = homes_.next_batch(holdings_.keys, passed_over);
    if (!batch) co_return silent_until_.empty();
    DirectoryMessage message{DirectoryMessage::Kind::publish, 0, std::move(batch->keys)};
    message.values.resize(std::min(message.values.size(), DirectoryMessage::values_max));
    const auto reply = co_await call(batch->home.id, std::move(message));
    if (reply) homes_.published(*batch);
    co_await sleep_for(std::chrono::milliseconds(1));  // clients come first
  }
}

void Directory::forget_foreign_partitions() {
  for (std::size_t partition = 0; table_.size() > 0 && partition < partition_count; ++partition) {
    if (homes_.of(partition)[0] != self_) table_.forget(partition);
  }
}

}  // namespace waggle::node
