// A node releases its copy only after enough others have confirmed theirs under a later revision,
// and they release only under a still later one, so concurrent repairs cannot release the last
// copy.
#include "table/repair/repairer.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::objects {
namespace {

constexpr std::size_t repairs_max = 16;
/// Repairs that have failed before leave room for the others.
constexpr std::size_t retries_max = repairs_max / 2;
/// Further changes are left to a sweep.
constexpr std::size_t suspects_max = 4096;
constexpr std::size_t step_work_max = 1000;
constexpr Duration step_interval = std::chrono::milliseconds(10);
constexpr Duration pause_after_failure = std::chrono::milliseconds(100);
constexpr Duration sweep_interval_min = std::chrono::seconds(5);
constexpr Duration sweep_interval_per_record = std::chrono::milliseconds(1);
/// The delay after a failed repair doubles between these. An attempt reads the object, so a large
/// one waits longer.
constexpr Duration repair_retry_min = std::chrono::seconds(1);
constexpr Duration urgent_retry_max = std::chrono::seconds(16);
constexpr Duration move_retry_max = std::chrono::minutes(10);
constexpr std::uint64_t retry_bytes_per_second = 8 * limits::MiB;
constexpr std::uint32_t hopeless_failures = 4;
constexpr std::size_t hopeless_failures_in_a_row = 1024;
constexpr Duration hopeless_time = std::chrono::seconds(10);

}  // namespace

Repairer::Repairer(Context& context, const Roster& roster, const Census& census, RecordStore& store,
                   Coordinator& coordinator, Broadcaster& broadcaster)
    : context_(context),
      store_(store),
      coordinator_(coordinator),
      broadcaster_(broadcaster),
      planner_(context, roster, census),
      losses_due_{context.now() + context.config().repair_after} {}

void Repairer::members_changed(const Roster::Change& change) {
  if (change.is_any) {
    failures_.clear();
    retries_.clear();
    hopeless_count_ = failures_in_a_row_ = 0;
    progress_at_ = context_.now();
    sweep_by(context_.now());
  }
  take_due_losses();
  if (!change.departed.empty())
    losses_due_.push_back(context_.now() + context_.config().repair_after);
}

void Repairer::start_over() {
  members_changed({.is_any = true});
  sweep_next_.reset();
}

void Repairer::take_due_losses() {
  const TimePoint now = context_.now();
  for (; !losses_due_.empty() && losses_due_.front() <= now; losses_due_.pop_front()) sweep_by(now);
}

void Repairer::suspect(std::string name) {
  if (const auto failure = failures_.find(name); failure != failures_.end()) {
    TimePoint& retry_at = failure->second.retry_at;
    retries_.erase({retry_at, name});
    retry_at = std::min(retry_at, failure->second.failed_at + repair_retry_min);
    retries_.emplace(retry_at, std::move(name));
  } else if (suspects_.size() < suspects_max) {
    suspects_.push_back(std::move(name));
  } else {
    sweep_by(context_.now());
  }
}

void Repairer::sweep_by(TimePoint time) { next_sweep_ = std::min(next_sweep_, time); }

void Repairer::advance() {
  const TimePoint now = context_.now();
  if (deadline() > now) return;
  next_step_ = now + step_interval;
  take_due_losses();
  const RecordTable& table = store_.table();
  if (!sweep_next_ && next_sweep_ <= now) {
    sweep_next_.emplace();
    next_sweep_ =
        now + std::max(sweep_interval_min, sweep_interval_per_record * std::ssize(table.entries()));
  }
  std::size_t work = 0;
  const auto may_go_on = [&] { return work < step_work_max && repairing_.size() < repairs_max; };
  while (!suspects_.empty() && may_go_on()) {
    const std::string name = std::move(suspects_.front());
    suspects_.pop_front();
    work += inspect_named(name, false);
  }
  while (next_retry() <= now && may_go_on())
    work += inspect_named(retries_.extract(retries_.begin()).value().second, true);
  if (!sweep_next_) return;
  auto next = table.entries().lower_bound(*sweep_next_);
  while (next != table.entries().end() && may_go_on()) {
    const RecordTable::Entry& entry = *(next++)->second;
    work += inspect(entry, false);
    if (planner_.can_rescue(entry)) store_.keep_copy(entry);
  }
  if (next == table.entries().end()) return sweep_next_.reset();
  sweep_next_ = next->first;
}

TimePoint Repairer::next_retry() const {
  if (retries_.empty() || retrying_.size() >= retries_max) return never;
  return std::max(retries_.begin()->first, retry_after_);
}

std::size_t Repairer::inspect_named(const std::string& name, bool is_retry) {
  const RecordTable::Entry* entry = store_.table().find(name);
  if (entry != nullptr && entry->is_held) return inspect(*entry, is_retry);
  forget_failure(name);
  return 1;
}

std::size_t Repairer::inspect(const RecordTable::Entry& entry, bool is_retry) {
  const Record& record = entry.record;
  if (!entry.is_held || repairing_.contains(record.name)) return 1;
  const std::size_t work = record.pieces().size();
  const bool has_copy = !store_.lacking().contains(entry.name_hash) || store_.check_copy(entry);
  auto repair = planner_.plan(entry, has_copy);
  if (!repair) {
    forget_failure(record.name);
    return work;
  }
  if (!is_retry && failures_.contains(record.name)) return work;
  if (is_retry) retrying_.insert(record.name);
  Coordinator::Plan plan = repair->plan;
  plan.records.push_back(record);
  plan.is_repair = true;
  plan.done = [this, name = record.name, kind = *std::move(repair)](Coordinator::Outcome outcome) {
    finished(name, kind, std::move(outcome));
  };
  repairing_.insert(record.name);
  coordinator_.start(std::move(plan));
  return work;
}

void Repairer::finished(const std::string& name, const RepairPlanner::Repair& kind,
                        Coordinator::Outcome outcome) {
  repairing_.erase(name);
  retrying_.erase(name);
  const RecordTable::Entry* entry = store_.table().find(name);
  const Record record = outcome.records.front();
  if (outcome.failure || outcome.is_superseded) {
    if (entry == nullptr || !entry->is_held) return forget_failure(name);
    note_failure(*entry, kind.is_urgent);
    if (!outcome.failure) return;
    last_problem_ = std::string(space_of(name)) + "/" + std::string(key_of(name)) + ": ";
    last_problem_ += kind.plan.only_copies
                         ? "no live node has a good copy; start its other holders, or delete it"
                         : outcome.failure->message;
    return;
  }
  forget_failure(name);
  failures_in_a_row_ = 0;
  progress_at_ = context_.now();
  if (kind.plan.only_copies) {
    if (entry != nullptr && store_.check_copy(*entry)) suspect(name);
    return;
  }
  broadcaster_.publish(std::move(outcome.records), {});
  if (record.holders.size() >= context_.config().replicas) store_.release_surplus(record);
  // A record that arrived during the repair was passed over.
  entry = store_.table().find(name);
  if (entry != nullptr && entry->record.hash != record.hash) suspect(name);
}

void Repairer::note_failure(const RecordTable::Entry& entry, bool is_urgent) {
  const TimePoint now = context_.now();
  const std::string& name = entry.record.name;
  retry_after_ = now + pause_after_failure;
  ++failures_in_a_row_;
  Failure& failure = failures_[name];
  retries_.erase({failure.retry_at, name});
  const Duration delay_max =
      (is_urgent ? urgent_retry_max : move_retry_max) +
      std::chrono::seconds(entry.record.object->size / retry_bytes_per_second);
  failure.failed_at = now;
  failure.retry_at =
      now + std::min<Duration>(repair_retry_min * (1 << std::min(failure.count, 16U)), delay_max);
  retries_.emplace(failure.retry_at, name);
  if (++failure.count == hopeless_failures) ++hopeless_count_;
}

void Repairer::forget_failure(const std::string& name) {
  const auto failure = failures_.extract(name);
  if (!failure) return;
  retries_.erase({failure.mapped().retry_at, name});
  if (failure.mapped().count >= hopeless_failures) --hopeless_count_;
}

std::optional<std::string> Repairer::obstacle() const {
  const std::uint64_t held = store_.table().totals().held_objects;
  const bool is_stuck =
      hopeless_count_ >= held || (failures_in_a_row_ >= hopeless_failures_in_a_row &&
                                  !sweep_next_ && context_.now() - progress_at_ >= hopeless_time);
  return held > 0 && is_stuck ? std::optional(last_problem_) : std::nullopt;
}

TimePoint Repairer::deadline() const {
  const bool has_work = !store_.table().holder_sets().empty() || !failures_.empty();
  if (!has_work || repairing_.size() >= repairs_max) return never;
  if (sweep_next_ || !suspects_.empty()) return next_step_;
  return std::max(
      next_step_,
      std::min({next_sweep_, losses_due_.empty() ? never : losses_due_.front(), next_retry()}));
}

}  // namespace waggle::objects
