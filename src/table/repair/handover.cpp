// From begin() on the node commits nothing, so no write that is acknowledged later depends on it.
#include "table/repair/handover.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::objects {
namespace {

using HandoverState = HandoverStatus::State;

constexpr Duration handover_step_interval = std::chrono::milliseconds(50);
constexpr Duration handover_retry_delay = std::chrono::seconds(1);
/// Time for a member that has just started to be seen, and for this node's table to be synced.
constexpr Duration members_timeout = std::chrono::seconds(3);
constexpr Duration sync_timeout = std::chrono::seconds(30);
constexpr std::uint32_t send_failures_max = 4;
constexpr std::size_t entries_per_step_max = 20'000;

}  // namespace

void Handover::begin() {
  if (status_.state == HandoverState::running) return;
  context_.set_retiring(true);
  // A repetition only confirms the result, so it keeps the totals.
  const HandoverStatus earlier = status_.state == HandoverState::done ? status_ : HandoverStatus();
  status_ = {HandoverState::running, earlier.objects + table_.totals().held_objects,
             earlier.bytes + table_.totals().held_bytes};
  next_step_ = unhindered_at_ = context_.now();
  next_name_.emplace();
  send_failures_ = 0;
  repairer_.start_over();
}

void Handover::cancel() {
  if (std::exchange(status_, {}).state == HandoverState::none) return;
  is_send_outdated_ = is_sending_;
  context_.set_retiring(false);
  repairer_.start_over();
}

void Handover::advance(bool is_synced) {
  if (deadline() > context_.now()) return;
  next_step_ = context_.now() + handover_step_interval;
  status_.objects = std::max(status_.objects, table_.totals().held_objects);
  status_.bytes = std::max(status_.bytes, table_.totals().held_bytes);
  // A node that has lost its journal learns from the members that it has replicas.
  if (table_.entries().empty() && !holder_.is_committing() && (is_synced || roster_.size() == 1)) {
    status_.state = HandoverState::done;
    return;
  }
  if (auto obstacle = find_obstacle(is_synced)) return fail(*std::move(obstacle));
  if (unhindered_at_ != context_.now() || table_.totals().held_objects > 0 ||
      holder_.is_committing())
    return;
  if (next_name_ && other_count() > 0) return send_next_records();
  status_.state = HandoverState::done;
}

std::size_t Handover::other_count() const {
  return roster_.staying_count() - (roster_.find(context_.self())->is_draining ? 0 : 1);
}

std::optional<std::string> Handover::find_obstacle(bool is_synced) {
  const std::size_t replicas = context_.config().replicas;
  const Duration hindered = context_.now() - unhindered_at_;
  if (!is_synced) {
    if (hindered < sync_timeout) return std::nullopt;
    return "this node cannot compare its object table with another node's; run `waggle doctor`";
  }
  if (table_.totals().objects > 0 && other_count() < replicas) {
    if (hindered < members_timeout) return std::nullopt;
    return "objects.replicas is " + std::to_string(replicas) + ", but only " +
           std::to_string(other_count()) +
           (other_count() == 1 ? " other node is" : " other nodes are") +
           " up and not draining; add nodes, restart all nodes with fewer objects.replicas, "
           "or delete the local buckets";
  }
  unhindered_at_ = context_.now();
  const auto obstacle = repairer_.obstacle();
  if (!obstacle) return std::nullopt;
  return std::to_string(table_.totals().held_objects) + " objects cannot be handed over, such as " +
         *obstacle;
}

void Handover::send_next_records() {
  Coordinator::Plan plan;
  std::size_t bytes = 0;
  const RecordTable::Entries& entries = table_.entries();
  auto next = entries.lower_bound(next_name_.value());
  for (std::size_t count = 0;
       next != entries.end() && count < entries_per_step_max && bytes < batch_bytes_max;
       ++count, ++next) {
    const Record& record = next->second->record;
    if (!record.holders.empty()) continue;
    plan.records.push_back(record);
    bytes += record.encoded_bytes;
  }
  std::optional<std::string> rest;
  if (next != entries.end()) rest = next->first;
  if (plan.records.empty()) {
    next_name_ = std::move(rest);
    return;
  }
  plan.candidates = roster_.candidates(plan.records.front().name);
  plan.wanted = plan.needed = std::min(context_.config().replicas, other_count());
  plan.done = [this, rest](const Coordinator::Outcome& outcome) {
    is_sending_ = false;
    if (std::exchange(is_send_outdated_, false)) return;
    next_step_ = context_.now() + (outcome.failure ? handover_retry_delay : Duration::zero());
    send_failures_ = outcome.failure ? send_failures_ + 1 : 0;
    if (!outcome.failure) next_name_ = rest;
    if (outcome.failure && send_failures_ >= send_failures_max)
      fail("the object table cannot be handed over: " + outcome.failure->message);
  };
  is_sending_ = true;
  coordinator_.start(std::move(plan));
}

void Handover::fail(std::string problem) {
  status_ = status();
  status_.state = HandoverState::failed;
  status_.problem = std::move(problem);
  context_.set_retiring(false);
  repairer_.start_over();
}

TimePoint Handover::deadline() const {
  return status_.state == HandoverState::running && !is_sending_ ? next_step_ : never;
}

HandoverStatus Handover::status() const {
  HandoverStatus status = status_;
  if (status.state != HandoverState::running) return status;
  status.objects_left = table_.totals().held_objects;
  status.bytes_left = table_.totals().held_bytes;
  status.objects = std::max(status.objects, status.objects_left);
  status.bytes = std::max(status.bytes, status.bytes_left);
  return status;
}

}  // namespace waggle::objects
