// Each step does for each node what DeclaredPins does in waggled.
#include "sim/pins/pin_world.hpp"

#include "base/assert.hpp"

#include <fmt/format.h>

namespace waggle::sim {

PinWorld::PinWorld(const Settings& settings) : settings_(settings), random_(settings.seed) {
  for (std::size_t index = 0; index < settings.node_count; ++index) {
    NodeId id;
    for (std::byte& byte : id.bytes) byte = static_cast<std::byte>(random_.next());
    nodes_.push_back({id, name_of(index)});
    ids_.push_back(id);
    indexes_[id] = index;
    api_.label(name_of(index), nlohmann::json::object());
    start(index);
  }
}

std::string PinWorld::publish(const std::string& source) {
  return versions_[source] = fmt::format("{:016x}", random_.next());
}

void PinWorld::kill(std::size_t node) {
  if (!nodes_[node].process) return;
  nodes_[node].process.reset();
  nodes_[node].killed_at = now_;
  members_change_at_ = now_ + detection_time;
}

void PinWorld::start(std::size_t node) {
  Node& started = nodes_[node];
  if (started.process) return;
  ++started.incarnation;
  ++members_version_;
  started.process = std::make_unique<Process>(
      node::PinKeeper({started.name, "waggle", settings_.namespace_bytes_max, UINT64_MAX}));
  started.process->keeper.set_held(started.held);
}

void PinWorld::partition(std::size_t count) {
  Side& all = sides_[0];
  if (cut_ > 0) {
    for (const auto& [key, write] : sides_[1].written)
      write_record(all, key, write.first, write.second);
    if (sides_[1].claim.first > all.claim.first) all.claim = sides_[1].claim;
  }
  all.version = ++change_count_;
  sides_[1] = all;
  cut_ = count;
  cut_at_ = now_;
  ++members_version_;
  members_change_at_ = now_ + detection_time;
}

void PinWorld::write_record(Side& side, const node::PinKey& key, TimePoint time,
                            const node::PinRecordPtr& record) {
  if (time < side.written[key].first) return;
  side.written[key] = {time, record};
  side.records.erase(key);
  side.version = ++change_count_;
  if (!record) return;
  auto decoded = node::PinRecord::decode(key, record->encode());
  WAGGLE_ASSERT(decoded == *record);
  if (decoded) side.records[key] = std::make_shared<const node::PinRecord>(*std::move(decoded));
}

bool PinWorld::looks_live(std::size_t node, std::size_t other) const {
  const bool is_cut = (node < cut_) != (other < cut_) && now_ >= cut_at_ + detection_time;
  return !is_cut && (nodes_[other].process || now_ < nodes_[other].killed_at + detection_time);
}

std::vector<std::size_t> PinWorld::reporters() const {
  std::vector<std::size_t> found;
  for (std::size_t index = 0; index < nodes_.size(); ++index) {
    if (nodes_[index].process && nodes_[index].process->term) found.push_back(index);
  }
  return found;
}

void PinWorld::run_for(Duration time) {
  for (const TimePoint end = now_ + time; now_ < end;) {
    now_ += std::chrono::seconds(1);
    if (now_ == members_change_at_) ++members_version_;
    for (std::size_t index = 0; index < nodes_.size(); ++index) {
      if (!nodes_[index].process) continue;
      keep(index);
      follow_role(index);
    }
  }
}

void PinWorld::end_jobs(Node& node) {
  node::PinKeeper& keeper = node.process->keeper;
  std::vector<std::pair<std::string, std::optional<node::PinProblem>>> ended;
  for (const auto& [owner, job] : node.process->jobs) {
    if (now_ < job.end) continue;
    std::optional<node::PinProblem> problem;
    // A job may be too far to be canceled.
    if (node.is_full || (job.is_canceled && random_.chance(0.5)))
      problem = {FailureCause::no_room, fmt::format("{} bytes are free", random_.below(1000))};
    if (!problem) node.held[owner] = {job.record->version, version_bytes, true};
    ended.emplace_back(owner, problem);
  }
  if (!ended.empty()) keeper.set_held(node.held);
  for (const auto& [owner, problem] : ended) {
    node.process->jobs.erase(owner);
    keeper.handle_job_end(now_, owner, problem);
  }
}

void PinWorld::keep(std::size_t index) {
  Node& node = nodes_[index];
  Process& process = *node.process;
  const Side& side = side_of(index);
  if (std::exchange(process.records_version, side.version) != side.version)
    process.keeper.set_wanted(side.records);
  if (const std::uint64_t version = api_.version_of(node.name);
      node.reaches_api && std::exchange(process.labels_version, version) != version)
    process.keeper.set_labels(api_.labels_of(node.name));
  end_jobs(node);
  const node::PinKeeper::Actions actions = process.keeper.advance(now_);
  for (const std::string& owner : actions.cancel)
    process.jobs.at(owner) = {now_, process.jobs.at(owner).record, true};
  for (const std::string& owner : actions.release) node.held.erase(owner);
  for (const node::PinRecordPtr& record : actions.fetch) {
    const Duration time =
        std::chrono::duration_cast<Duration>(settings_.job_time_max * random_.unit());
    const bool is_new = process.jobs.emplace(record->owner(), Job{now_ + time, record}).second;
    WAGGLE_ASSERT(is_new && process.jobs.size() <= node::PinKeeper::jobs_max);
    ++job_count_;
  }
  if (actions.label_patch.empty()) return;
  if (node.reaches_api) api_.patch_node(node.name, actions.label_patch);
  process.keeper.handle_label_answer(
      now_, node.reaches_api ? std::nullopt : std::optional(node::PinProblem{.message = "no API"}));
}

void PinWorld::follow_role(std::size_t index) {
  const Node& node = nodes_[index];
  Process& process = *node.process;
  Side& side = side_of(index);
  const node::ReporterRole::Claim claim = side.claim.second;
  const auto claimant = indexes_.find(claim.node);
  const bool is_valid = claimant != indexes_.end() && looks_live(index, claimant->second) &&
                        nodes_[claimant->second].incarnation == claim.incarnation;
  if (const auto news = process.role.see(
          now_, {{node.id, node.incarnation}, claim, is_valid, node.reaches_api, ids_}))
    side.claim = {now_, *news};
  if (process.role.is_reporter() != (process.term != nullptr))
    process.term = process.role.is_reporter() ? std::make_unique<Term>() : nullptr;
  if (process.term && node.reaches_api) report(index, *process.term);
}

void PinWorld::report(std::size_t index, Term& term) {
  Side& side = side_of(index);
  if (std::exchange(term.pins_version, api_.pins_version()) != api_.pins_version())
    term.core.set_pins(now_, api_.pins());
  if (std::exchange(term.nodes_version, api_.nodes_version()) != api_.nodes_version())
    term.core.set_nodes(now_, api_.nodes());
  if (std::exchange(term.members_version, members_version_) != members_version_)
    term.core.note_members_changed(now_);
  term.core.set_records(now_, side.records);
  const node::PinReporter::Actions actions =
      term.core.advance(now_, std::to_string(now_.time_since_epoch().count()));
  for (const auto& [key, record] : actions.records) write_record(side, key, now_, record);
  record_write_count_ += actions.records.size();
  for (const auto& [key, content] : actions.resolve) {
    if (const auto version = versions_.find(content.source); version != versions_.end()) {
      term.core.handle_resolved(now_, key, {version->second, version_bytes});
    } else {
      term.core.handle_unresolved(now_, key, {FailureCause::not_found, "no such repository"});
    }
  }
  if (actions.asks_members) term.core.handle_round(now_, ask_members(index));
  for (const auto& [key, patch] : actions.statuses) {
    api_.patch_status(now_, key, patch);
    term.core.handle_written(key);
  }
}

std::vector<node::MemberPins> PinWorld::ask_members(std::size_t index) {
  ++round_count_;
  std::vector<node::MemberPins> members;
  for (std::size_t other = 0; other < nodes_.size(); ++other) {
    const Node& node = nodes_[other];
    const bool answers = node.process && (index < cut_) == (other < cut_) &&
                         (other == index || !random_.chance(settings_.lost_report_share));
    members.push_back({node.id, looks_live(index, other), answers,
                       answers && node.process->keeper.summary()
                           ? std::optional(node.process->keeper.report())
                           : std::nullopt,
                       node.is_draining});
  }
  return members;
}

}  // namespace waggle::sim
