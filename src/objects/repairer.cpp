// Every repair is a Coordinator plan that asks the record's remaining holders too. A node releases
// its copy only after enough others have confirmed theirs under a later revision, and they release
// only under a still later one, so concurrent repairs cannot release the last copy.
#include "objects/repairer.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::objects {
namespace {

constexpr std::size_t repairs_max = 16;
/// Further changes are left to a sweep.
constexpr std::size_t suspects_max = 4096;
constexpr std::size_t step_work_max = 1000;
constexpr Duration step_interval = std::chrono::milliseconds(10);
constexpr Duration pause_after_failure = std::chrono::milliseconds(100);
constexpr Duration sweep_interval_min = std::chrono::seconds(5);
constexpr Duration sweep_interval_per_record = std::chrono::milliseconds(1);

}  // namespace

Repairer::Repairer(Context& context, const Roster& roster, RecordStore& store,
                   Coordinator& coordinator, Broadcaster& broadcaster)
    : context_(context),
      roster_(roster),
      store_(store),
      coordinator_(coordinator),
      broadcaster_(broadcaster),
      losses_due_{context.now() + context.config().repair_after} {}

void Repairer::members_changed(const Roster::Change& change) {
  if (!change.joined.empty()) sweep_by(context_.now());
  take_due_losses();
  if (change.has_departure) losses_due_.push_back(context_.now() + context_.config().repair_after);
}

void Repairer::take_due_losses() {
  for (; !losses_due_.empty() && losses_due_.front() <= context_.now(); losses_due_.pop_front())
    sweep_by(context_.now());
}

void Repairer::suspect(std::string name) {
  if (suspects_.size() >= suspects_max) return sweep_by(context_.now());
  suspects_.push_back(std::move(name));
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
  for (; !suspects_.empty() && may_go_on(); suspects_.pop_front()) {
    if (const auto* entry = table.find(suspects_.front())) work += inspect(*entry);
  }
  if (!sweep_next_) return;
  auto next = table.entries().lower_bound(*sweep_next_);
  for (; next != table.entries().end() && may_go_on(); ++next) work += inspect(*next->second);
  if (next == table.entries().end()) return sweep_next_.reset();
  sweep_next_ = next->first;
}

std::size_t Repairer::inspect(const RecordTable::Entry& entry) {
  const Record& record = entry.record;
  if (!entry.is_held || repairing_.contains(record.name)) return 1;
  const std::size_t work = record.pieces().size();
  Coordinator::Plan plan;
  bool is_waiting = false;  // for a holder that may be restarting
  for (const NodeId& node : record.holders) {
    if (roster_.is_live(node)) {
      plan.holders.push_back(node);
    } else if (!roster_.is_lost(node)) {
      is_waiting = true;
    }
  }
  if (is_waiting) return work;
  const std::size_t live = plan.holders.size();
  const bool is_named = record.has_holder(context_.self());
  const bool has_copy = std::ranges::all_of(
      record.pieces(), [this](const Piece& piece) { return context_.host().has(piece); });
  plan.wanted = std::max(live, std::min(context_.config().replicas, roster_.size()));
  const bool is_short = live < plan.wanted;
  // One of the live holders repairs; the hash spreads that work.
  if (is_named && has_copy && (!is_short || plan.holders[record.hash % live] != context_.self()))
    return work;
  plan.needed = is_short ? live + 1 : plan.wanted;
  plan.records.push_back(record);
  plan.candidates = roster_.candidates(record.name);
  plan.done = [this, name = record.name](Coordinator::Outcome outcome) {
    finished(name, std::move(outcome));
  };
  repairing_.insert(record.name);
  coordinator_.start(std::move(plan));
  return work;
}

void Repairer::finished(const std::string& name, Coordinator::Outcome outcome) {
  repairing_.erase(name);
  if (outcome.failure || outcome.is_superseded) {
    next_step_ = context_.now() + pause_after_failure;
    return sweep_by(context_.now() + sweep_interval_min);
  }
  const Record record = outcome.records.front();
  broadcaster_.publish(std::move(outcome.records), {});
  if (record.holders.size() >= context_.config().replicas) store_.release_surplus(record);
  // A record that arrived during the repair was passed over.
  const RecordTable::Entry* entry = store_.table().find(name);
  if (entry != nullptr && entry->record.hash != record.hash) suspect(name);
}

TimePoint Repairer::deadline() const {
  if (store_.table().totals().held_objects == 0 || repairing_.size() >= repairs_max) return never;
  if (sweep_next_ || !suspects_.empty()) return next_step_;
  return std::max(next_step_,
                  std::min(next_sweep_, losses_due_.empty() ? never : losses_due_.front()));
}

}  // namespace waggle::objects
