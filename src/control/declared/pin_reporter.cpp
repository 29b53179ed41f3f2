// All that a new reporter needs is in the API and in the records, so it takes nothing over.
#include "control/declared/pin_reporter.hpp"

#include "base/assert.hpp"
#include "k8s/json_fields.hpp"

#include <algorithm>
#include <ranges>

namespace waggle::node {
namespace {

/// Pins times Nodes in one call of advance(), which takes some milliseconds.
constexpr std::size_t counted_nodes_max = 32'768;
/// Between two resolutions that a node's problem has caused.
constexpr Duration lost_version_gap = std::chrono::seconds(15);

Duration busy_round_gap(std::size_t node_count) {
  return std::clamp<Duration>(std::chrono::milliseconds(10) * node_count, std::chrono::seconds(1),
                              std::chrono::seconds(10));
}

}  // namespace

void PinReporter::note_change(TimePoint now) { changed_at_ = now; }

void PinReporter::mark_all_stale() {
  for (auto& [key, entry] : entries_) entry.is_stale = true;
}

void PinReporter::set_pins(TimePoint now, const std::map<std::string, DeclaredPin>& pins) {
  knows_pins_ = true;
  bool has_new_specs = std::erase_if(entries_, [&](const auto& entry) {
                         return !pins.contains(entry.first.text);
                       }) > 0;
  for (const auto& [text, pin] : pins) {
    Entry& entry = entries_[pin.key];
    if (entry.pin.resource_version == pin.resource_version) continue;
    if (entry.pin.status != pin.status && entry.sent != pin.status) {
      entry.write_due = now + write_gap;
      if (minority_since_) has_rival_ = true;
    }
    if (entry.pin.generation != pin.generation) {
      has_new_specs = true;
      entry.changed_at = now;
      entry.resolved.reset();
      entry.problem.reset();
      entry.backoff.reset();
      entry.resolve_due = now;
      note_change(now);
    }
    entry.pin = pin;
    entry.unsent.reset();
    entry.is_stale = true;
  }
  if (has_new_specs) refuse_beyond_limits();
}

// Pins that have a record come first, so a new one never displaces them.
void PinReporter::refuse_beyond_limits() {
  std::vector<Entry*> ordered;
  ordered.reserve(entries_.size());
  for (auto& [key, entry] : entries_) ordered.push_back(&entry);
  std::ranges::stable_sort(ordered, {}, [this](const Entry* entry) {
    return std::pair(!records_ || !records_->contains(entry->pin.key), entry->pin.created);
  });
  std::map<std::string, std::size_t> counts;
  std::size_t total = 0;
  for (Entry* entry : ordered) {
    std::string refusal = entry->pin.spec.problem;
    if (++counts[entry->pin.key.namespace_name()] > namespace_pins_max) {
      refusal = "a namespace has the limit of 256 Pins; delete some";
    } else if (++total > pins_max) {
      refusal = "the cluster has the limit of 2048 Pins; delete some";
    }
    if (std::exchange(entry->refusal, refusal) != refusal) entry->is_stale = true;
  }
}

void PinReporter::set_nodes(TimePoint now, PinCensus::Nodes nodes) {
  census_.set_nodes(std::move(nodes));
  mark_all_stale();
  note_change(now);
}

void PinReporter::set_records(TimePoint now, WantedPins records) {
  const auto is_same = [](const auto& a, const auto& b) {
    return a.second == b.second || *a.second == *b.second;
  };
  if (records_ && std::ranges::equal(*records_, records, is_same)) return;
  records_ = std::move(records);
  refuse_beyond_limits();
  mark_all_stale();
  note_change(now);
}

const PinRecord* PinReporter::current_record(const Entry& entry) const {
  if (!records_ || !entry.refusal.empty()) return nullptr;
  const auto record = records_->find(entry.pin.key);
  const bool is_current =
      record != records_->end() && record->second->content == entry.pin.spec.content;
  return is_current ? record->second.get() : nullptr;
}

PinReporter::Entry* PinReporter::end_resolution(TimePoint now, const PinKey& key) {
  const auto resolution = resolving_.extract(key);
  WAGGLE_ASSERT(!resolution.empty());
  const auto found = entries_.find(key);
  if (found == entries_.end() || found->second.pin.generation != resolution.mapped())
    return nullptr;
  Entry& entry = found->second;
  entry.tried_generation = entry.pin.generation;
  entry.resolved_at = now;
  entry.is_stale = true;
  const Duration refresh = entry.pin.spec.refresh;
  entry.resolve_due = refresh > Duration::zero() && refresh < TimePoint::max() - now
                          ? now + refresh
                          : TimePoint::max();
  return &entry;
}

void PinReporter::handle_resolved(TimePoint now, const PinKey& key, const Resolved& resolved) {
  const auto known = entries_.find(key);
  if (!resolved.is_confirmed && known != entries_.end() && current_record(known->second) != nullptr)
    return handle_unresolved(
        now, key, {.message = "the origin does not answer, so the nodes keep this version"});
  Entry* entry = end_resolution(now, key);
  if (entry == nullptr) return;
  entry->resolved = resolved;
  entry->problem.reset();
  entry->backoff.reset();
}

void PinReporter::handle_unresolved(TimePoint now, const PinKey& key, PinProblem problem) {
  Entry* entry = end_resolution(now, key);
  if (entry == nullptr) return;
  note_pin_problem(entry->problem, std::move(problem));
  entry->resolve_due = std::min(entry->resolve_due, now + entry->backoff.next_delay());
}

void PinReporter::handle_round(TimePoint now, std::vector<MemberPins> members) {
  WAGGLE_ASSERT(is_asking_);
  is_asking_ = false;
  round_at_ = now;
  if (census_.add_round(now, std::move(members))) {
    mark_all_stale();
    note_change(now);
  }
  if (!census_.is_minority()) has_rival_ = false;
  minority_since_ =
      census_.is_minority() ? std::optional(minority_since_.value_or(now)) : std::nullopt;
}

// Its outcome does not matter: the watch shows the new status, or the write is due again.
void PinReporter::handle_written(const PinKey& key) {
  WAGGLE_ASSERT(writing_.contains(key));
  writing_.erase(key);
}

PinReporter::Actions PinReporter::advance(TimePoint now, const std::string& clock) {
  Actions actions;
  if (!knows_pins_ || !records_ || !census_.has_nodes()) return actions;
  for (const auto& [key, record] : *records_) {
    if (!entries_.contains(key)) actions.records.emplace_back(key, nullptr);
  }
  for (const auto& [key, tombstone] : actions.records) records_->erase(key);
  if (entries_.empty()) return actions;
  start_resolutions(now, actions);
  start_round(now, actions);
  if (!census_.has_round()) return actions;
  std::size_t budget = 1 + counted_nodes_max / (census_.node_count() + 1);
  auto next = entries_.upper_bound(worked_out_);
  for (std::size_t left = entries_.size(); left > 0 && budget > 0; --left, ++next) {
    if (next == entries_.end()) next = entries_.begin();
    if (!std::exchange(next->second.is_stale, false)) continue;
    --budget;
    worked_out_ = next->first;
    work_out(now, next->second, clock, actions);
  }
  write_statuses(now, actions);
  return actions;
}

void PinReporter::start_resolutions(TimePoint now, Actions& actions) {
  std::vector<Entry*> due;
  for (auto& [key, entry] : entries_) {
    if (now < entry.resolve_due || !entry.refusal.empty() || resolving_.contains(key)) continue;
    const PinRecord* record = current_record(entry);
    // An earlier reporter has resolved it, once and for all.
    if (entry.tried_generation != entry.pin.generation && record != nullptr &&
        record->generation == entry.pin.generation && entry.pin.spec.refresh == Duration::zero()) {
      entry.tried_generation = entry.pin.generation;
      entry.resolve_due = TimePoint::max();
      continue;
    }
    due.push_back(&entry);
  }
  std::ranges::stable_sort(due, {}, &Entry::resolve_due);
  for (const Entry* entry : due) {
    const PinKey& key = entry->pin.key;
    if (resolving_.size() >= resolutions_max) break;
    const auto own_count = std::ranges::count(resolving_ | std::views::keys, key.namespace_name(),
                                              &PinKey::namespace_name);
    if (std::cmp_greater_equal(own_count, namespace_resolutions_max)) continue;
    resolving_[key] = entry->pin.generation;
    actions.resolve.emplace_back(key, entry->pin.spec.content);
  }
}

void PinReporter::start_round(TimePoint now, Actions& actions) {
  const bool is_busy = now - changed_at_ < idle_round_gap ||
                       std::ranges::any_of(entries_ | std::views::values, &Entry::is_fetching);
  const Duration gap = is_busy ? busy_round_gap(census_.node_count()) : idle_round_gap;
  if (is_asking_ || (round_at_ && now - *round_at_ < gap)) return;
  actions.asks_members = is_asking_ = true;
}

void PinReporter::write_record(TimePoint now, PinRecord record, Actions& actions) {
  if (!records_) return;
  PinRecordPtr& kept = (*records_)[record.key];
  if (kept && *kept == record) return;
  kept = std::make_shared<const PinRecord>(std::move(record));
  actions.records.emplace_back(kept->key, kept);
  note_change(now);
}

void PinReporter::work_out(TimePoint now, Entry& entry, const std::string& clock,
                           Actions& actions) {
  const DeclaredPin& pin = entry.pin;
  // An invalid or unresolved spec leaves the nodes with what they have.
  std::optional<PinRecord> record;
  if (records_ && records_->contains(pin.key)) record = *records_->at(pin.key);
  if (const auto resolved = std::exchange(entry.resolved, std::nullopt)) {
    const bool is_same =
        record && record->content == pin.spec.content && record->version == resolved->version;
    PinPlacement placement = record ? record->placement : pin.spec.placement;
    if (!record && pin.spec.copies > 0) placement.holders.emplace();
    record = PinRecord{pin.key,       pin.spec.content,  std::move(placement),
                       pin.created,   resolved->version, is_same ? record->bytes : resolved->bytes,
                       pin.generation};
  }
  const bool is_current = record && entry.refusal.empty() && record->content == pin.spec.content;
  PinStatus status{pin.generation};
  const PinCensus::Count count = census_.count(pin, is_current ? &*record : nullptr, status);
  std::string kept;
  if (record) {
    if (is_current) {
      status.version = record->version;
      status.bytes = record->bytes;
    } else {
      kept = "; nodes that hold " + record->content.source + " keep it meanwhile";
    }
    if (entry.refusal.empty()) {
      const PinPlacement::Holders holders = is_current ? count.holders : record->placement.holders;
      record->placement = pin.spec.placement;
      record->placement.holders = holders;
    }
    record->is_frozen = !is_current;
    write_record(now, *std::move(record), actions);
  }
  entry.is_fetching = count.is_fetching;
  if (count.is_version_lost && !entry.problem)
    entry.resolve_due = std::min(entry.resolve_due, entry.resolved_at + lost_version_gap);
  // The record has gone, or another reporter has written an older spec's.
  if (!is_current && !entry.problem) entry.resolve_due = std::min(entry.resolve_due, now);

  std::optional<PinStatus::Problem> own;
  if (entry.problem)
    own = {"", pin_reason_of(entry.problem->cause),
           pin.spec.content.source + ": " + entry.problem->message + kept};
  if (!entry.refusal.empty()) own = {"", "Invalid", entry.refusal + kept};
  status.conclude(pin.spec.needed_of(status.desired_count), own);
  status.date(pin.status, clock);
  entry.unsent = status == pin.status ? std::nullopt : std::optional(std::move(status));
}

bool PinReporter::may_write(TimePoint now, const Entry& entry) const {
  if (!entry.unsent || now < entry.write_due || writing_.contains(entry.pin.key)) return false;
  const bool is_new_spec = entry.pin.status.observed_generation != entry.pin.generation;
  const bool is_tried = entry.tried_generation == entry.pin.generation || !entry.refusal.empty();
  // The status of an earlier reporter says more than "Resolving".
  if (!is_tried && !is_new_spec && entry.unsent->version.empty()) return false;
  // Until the new spec is resolved, `Ready` would be about the old version.
  if (!is_tried && is_new_spec && entry.unsent->ready.is_true) return false;
  // The reporter before this one, for example, may only be restarting.
  const PinStatus& written = entry.pin.status;
  if (!census_.is_settled() && !is_new_spec && entry.unsent->version == written.version &&
      entry.unsent->problems != written.problems &&
      entry.unsent->ready_count <= written.ready_count)
    return false;
  const bool is_final = entry.unsent->ready.is_true || entry.unsent->stalled.is_true;
  return is_final || now - entry.changed_at >= first_write_delay;
}

void PinReporter::write_statuses(TimePoint now, Actions& actions) {
  if (minority_since_ && (has_rival_ || now - *minority_since_ < minority_silence)) return;
  std::vector<Entry*> due;
  for (auto& [key, entry] : entries_) {
    if (may_write(now, entry)) due.push_back(&entry);
  }
  std::ranges::stable_sort(due, {}, &Entry::write_due);
  for (Entry* entry : due | std::views::take(open_writes_max - writing_.size())) {
    entry->write_due = now + write_gap;
    entry->sent = entry->unsent;
    writing_.insert(entry->pin.key);
    const nlohmann::json patch{{"metadata", {{"resourceVersion", entry->pin.resource_version}}},
                               {"status", entry->unsent.value_or(PinStatus()).to_json()}};
    actions.statuses.push_back({entry->pin.key, dump_json(patch)});
  }
}

}  // namespace waggle::node
