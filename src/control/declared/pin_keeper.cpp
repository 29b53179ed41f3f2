// The actions follow from the state alone, so it does not matter which changes a node has missed.
#include "control/declared/pin_keeper.hpp"

#include "base/assert.hpp"
#include "base/user_text.hpp"
#include "control/declared/pin_status.hpp"
#include "control/engine/pin_owner.hpp"
#include "k8s/json_fields.hpp"
#include "naming/content_name.hpp"

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

namespace waggle::node {
namespace {

/// What the tenants' Pins take on this node.
class PinQuota {
 public:
  explicit PinQuota(const PinKeeper::Settings& settings) : settings_(settings) {}

  /// Counts the bytes if they fit; otherwise says why not. It does not tell what others hold.
  std::optional<PinProblem> take(const PinKey& key, std::uint64_t bytes) {
    std::uint64_t& own = by_namespace_[key.namespace_name()];
    if (bytes > settings_.namespace_bytes_max - own)
      return PinProblem{
          FailureCause::no_room,
          "it needs " + format_bytes(bytes) + " more, but the Pins of a namespace may hold " +
              format_bytes(settings_.namespace_bytes_max) + " on this node, and have " +
              format_bytes(own) + "; pin less, or have the chart's pins.quota raised"};
    if (bytes > settings_.tenants_bytes_max - total_)
      return PinProblem{FailureCause::no_room,
                        "the Pins of all namespaces together may hold " +
                            format_bytes(settings_.tenants_bytes_max) +
                            " on this node; have the chart's cache.maxBytes raised"};
    own += bytes;
    total_ += bytes;
    return std::nullopt;
  }

 private:
  const PinKeeper::Settings& settings_;
  std::map<std::string, std::uint64_t> by_namespace_;
  std::uint64_t total_ = 0;
};

}  // namespace

void PinKeeper::set_wanted(const WantedPins& wanted) {
  knows_wanted_ = true;
  std::erase_if(entries_, [&](const auto& entry) { return !wanted.contains(entry.first); });
  by_age_.clear();
  for (const auto& [key, record] : wanted) {
    Entry& entry = entries_[key];
    if (entry.record != record && entry.owner != record->owner())
      entry = {.record = record,
               .owner = record->owner(),
               .stamp = record->stamp(),
               .rank = PinPlacement::rank_of(key, settings_.node),
               .bytes = record->bytes};
    // Whoever edits a Pin that has failed has probably removed the cause.
    if (entry.record->generation != record->generation) entry.due = {};
    entry.record = record;
    by_age_.push_back(&entry);
  }
  std::ranges::stable_sort(
      by_age_, {}, [](const Entry* entry) -> const std::string& { return entry->record->created; });
  select();
}

void PinKeeper::set_labels(k8s::Labels labels) {
  labels_ = std::move(labels);
  select();
}

void PinKeeper::set_held(HeldPins held) {
  if (held == held_) return;
  held_ = std::move(held);
  due_ = {};
}

void PinKeeper::select() {
  for (auto& [key, entry] : entries_) {
    const PinPlacement& placement = entry.record->placement;
    if (placement.holders && !placement.holders->contains(entry.rank)) {
      entry.is_selected = false;
    } else if (labels_) {
      entry.is_selected = placement.selector.matches(*labels_);
    } else {
      entry.is_selected =
          placement.selector.requirements.empty() ? std::optional(true) : std::nullopt;
    }
  }
  due_ = {};
}

PinKeeper::Entry* PinKeeper::entry_of(std::string_view owner) {
  const auto found = entries_.find(PinKey{std::string(key_of_owner(owner))});
  return found == entries_.end() ? nullptr : &found->second;
}

PinKeeper::HeldRange PinKeeper::held_of(const PinKey& key) const {
  return {held_.lower_bound(key.text + "/"), held_.lower_bound(key.text + char{'/' + 1})};
}

bool PinKeeper::is_whole(const Entry& entry) const {
  const auto held = held_.find(entry.owner);
  return held != held_.end() && held->second.is_whole &&
         (entry.record->version.empty() || held->second.version == entry.record->version);
}

bool PinKeeper::needs_job(const Entry& entry) const {
  return entry.is_selected == true && !entry.record->is_frozen && !entry.is_over_quota &&
         !is_whole(entry);
}

bool PinKeeper::handle_job_end(TimePoint now, const std::string& owner,
                               std::optional<PinProblem> problem) {
  WAGGLE_ASSERT(running_.contains(owner));
  running_.erase(owner);
  due_ = {};
  Entry* entry = entry_of(owner);
  if (canceled_.erase(owner) > 0 || entry == nullptr || entry->owner != owner) return false;
  if (is_whole(*entry)) return false;
  const auto before = entry->problem;
  PinProblem news =
      problem.value_or(PinProblem{FailureCause::changed, "the cache lacks a part of it"});
  const bool is_corrupt = news.cause == FailureCause::corrupt;
  if (is_corrupt) news.message += "; its bytes from the origin do not match their digest";
  note_pin_problem(entry->problem, std::move(news));
  entry->due = now + (is_corrupt ? entry->waste_backoff : entry->backoff).next_delay();
  return entry->problem != before;
}

void PinKeeper::handle_label_answer(TimePoint now, std::optional<PinProblem> problem) {
  WAGGLE_ASSERT(patched_to_ && labels_);
  const k8s::Labels patched = std::exchange(patched_to_, std::nullopt).value_or(k8s::Labels());
  due_ = {};
  // After a success too, in case something else keeps removing the labels.
  label_due_ = now + (problem ? label_backoff_.next_delay() : pin_retry_policy.delay_min);
  if (problem) return note_pin_problem(label_problem_, *std::move(problem));
  label_problem_.reset();
  label_backoff_.reset();
  k8s::Labels labels = labels_.value_or(k8s::Labels());
  std::erase_if(labels, [](const auto& label) { return is_pin_label(label.first); });
  labels.insert(patched.begin(), patched.end());
  labels_ = std::move(labels);
}

PinKeeper::Actions PinKeeper::advance(TimePoint now) {
  Actions actions;
  if (!knows_wanted_ || now < due_) return actions;
  due_ = TimePoint::max();
  release_unwanted(actions);
  apply_quota(actions);
  run_jobs(now, actions);
  label_node(now, actions);
  summarize();
  return actions;
}

void PinKeeper::release_unwanted(Actions& actions) {
  for (const auto& [owner, held] : held_) {
    const Entry* entry = entry_of(owner);
    if (entry == nullptr || entry->is_selected == false ||
        (entry->owner != owner && is_whole(*entry)))
      actions.release.push_back(owner);
  }
  for (const std::string& owner : actions.release) held_.erase(owner);
}

// What is held counts first, so a Pin that grows does not displace another. Its sizes are measured,
// because an origin may understate them.
void PinKeeper::apply_quota(Actions& actions) {
  PinQuota quota(settings_);
  std::vector<std::pair<Entry*, std::uint64_t>> counted;
  for (Entry* entry : by_age_) {
    const PinKey& key = entry->record->key;
    if (entry->is_selected == false || !key.is_tenant(settings_.own_namespace)) continue;
    std::uint64_t bytes = 0;
    std::vector<std::string> owners;
    for (const auto& [owner, held] : held_of(key)) {
      bytes = std::max(bytes, held.bytes);
      owners.push_back(owner);
      if (owner == entry->owner) entry->bytes = std::max(entry->bytes, held.bytes);
    }
    if (quota.take(key, bytes)) {
      bytes = 0;
      for (const std::string& owner : owners) held_.erase(owner);
      actions.release.insert(actions.release.end(), owners.begin(), owners.end());
    }
    counted.emplace_back(entry, bytes);
  }
  for (const auto& [entry, bytes] : counted) {
    const bool grows = entry->is_selected == true && !entry->record->is_frozen &&
                       !is_whole(*entry) && entry->bytes > bytes;
    const auto problem = quota.take(entry->record->key, grows ? entry->bytes - bytes : 0);
    if (std::exchange(entry->is_over_quota, problem.has_value()) || problem)
      entry->problem = problem;
  }
}

void PinKeeper::run_jobs(TimePoint now, Actions& actions) {
  std::map<std::string, std::size_t> counts;
  for (const std::string& owner : running_) {
    ++counts[PinKey{owner}.namespace_name()];
    const Entry* entry = entry_of(owner);
    const bool is_wanted = entry != nullptr && entry->owner == owner &&
                           entry->is_selected != false && !entry->is_over_quota &&
                           !entry->record->is_frozen;
    if (!is_wanted && canceled_.insert(owner).second) actions.cancel.push_back(owner);
  }
  // All nodes take the same order, so they share the downloads.
  for (Entry* entry : by_age_) {
    if (entry->is_selected == false || is_whole(*entry)) {
      entry->problem.reset();
      entry->backoff.reset();
      entry->waste_backoff.reset();
    }
    if (!needs_job(*entry) || running_.contains(entry->owner)) continue;
    if (now < entry->due) {
      due_ = std::min(due_, entry->due);
      continue;
    }
    const PinKey& key = entry->record->key;
    std::size_t& count = counts[key.namespace_name()];
    if (running_.size() >= jobs_max ||
        (key.is_tenant(settings_.own_namespace) && count >= namespace_jobs_max))
      continue;
    ++count;
    running_.insert(entry->owner);
    actions.fetch.push_back(entry->record);
  }
}

k8s::Labels PinKeeper::wanted_labels() const {
  k8s::Labels labels;
  for (const auto& [key, entry] : entries_) {
    if (!entry.record->placement.labels_nodes) continue;
    for (const auto& [owner, held] : held_of(key)) {
      if (held.is_whole) labels[key.label()] = short_pin_version(held.version);
    }
  }
  return labels;
}

void PinKeeper::label_node(TimePoint now, Actions& actions) {
  if (!labels_ || patched_to_) return;
  k8s::Labels wanted = wanted_labels();
  nlohmann::json changes;
  for (const auto& [label, value] : *labels_) {
    if (is_pin_label(label) && !wanted.contains(label)) changes[label] = nullptr;
  }
  for (const auto& [label, value] : wanted) {
    const auto present = labels_->find(label);
    if (present == labels_->end() || present->second != value) changes[label] = value;
  }
  if (changes.is_null()) return;
  if (now < label_due_) {
    due_ = std::min(due_, label_due_);
    return;
  }
  patched_to_ = std::move(wanted);
  actions.label_patch = dump_json(nlohmann::json{{"metadata", {{"labels", changes}}}});
}

// Whoever waits for a Pin may schedule by its label next, so the label is part of being ready.
PinReport::Row PinKeeper::row_of(const Entry& entry) const {
  if (!is_whole(entry)) return {false, entry.problem};
  if (!entry.record->placement.labels_nodes) return {true};
  if (!labels_) return {};
  const auto label = labels_->find(entry.record->key.label());
  const bool is_labelled =
      label != labels_->end() && label->second == short_pin_version(entry.record->version);
  return {is_labelled, is_labelled ? std::nullopt : label_problem_};
}

void PinKeeper::summarize() {
  Summary& summary = summary_.emplace(Summary());
  report_.rows.clear();
  for (const auto& [key, entry] : entries_) {
    if (entry.is_selected == false || entry.record->is_frozen) continue;
    const PinReport::Row row = row_of(entry);
    if (!key.is_preload()) report_.rows[entry.stamp] = row;
    if (row.is_ready) {
      ++summary.ready_count;
    } else if (row.problem) {
      ++summary.failed_count;
    } else {
      ++(entry.is_selected ? summary.fetching_count : summary.undecided_count);
    }
    if (key.is_preload() && row.problem) {
      const mirror::ContentName name = mirror::read_content_name(entry.record->content.source);
      const std::string& typed = entry.record->content.source;
      summary.preload_problem += (summary.preload_problem.empty() ? "" : "; ") +
                                 printable_text(std::holds_alternative<std::string>(name)
                                                    ? typed.substr(0, typed.find('?'))
                                                    : mirror::shown_name(name)) +
                                 ": " + row.problem->message;
    }
  }
}

}  // namespace waggle::node
