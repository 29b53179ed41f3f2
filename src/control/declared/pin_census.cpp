// A live member that misses one round keeps its last report, so a lost datagram changes no status.
#include "control/declared/pin_census.hpp"

#include "k8s/json_fields.hpp"

#include <algorithm>
#include <set>
#include <tuple>

namespace waggle::node {

std::pair<std::string, k8s::Labels> PinCensus::read_node(const nlohmann::json& node) {
  k8s::Labels labels = k8s::labels_of(node);
  std::erase_if(labels, [](const auto& label) { return is_pin_label(label.first); });
  return {k8s::metadata_in(node, "name"), std::move(labels)};
}

void PinCensus::set_nodes(Nodes nodes) {
  std::erase_if(members_, [&nodes](const auto& member) { return !nodes.contains(member.first); });
  nodes_ = std::move(nodes);
}

bool PinCensus::add_round(TimePoint now, std::vector<MemberPins> members) {
  bool has_changed = !std::exchange(has_round_, true);
  std::set<NodeId> answered;
  std::set<NodeId> silent;
  live_count_ = absent_count_ = 0;
  for (MemberPins& one : members) {
    ++(one.is_live ? live_count_ : absent_count_);
    if (one.is_live && !one.has_answered) silent.insert(one.id);
    if (!one.report) continue;
    answered.insert(one.id);
    Member& member = members_[one.report->node];
    has_changed = has_changed || member.report != one.report;
    member = {one.id, std::move(one.report), now};
  }
  for (auto& [node, member] : members_) {
    const bool is_given_up = now - member.seen_at >= absence_max;
    if (std::exchange(member.is_given_up, is_given_up) != is_given_up) has_changed = true;
    if (answered.contains(member.id) || (silent.contains(member.id) && !is_given_up)) continue;
    if (std::exchange(member.report, std::nullopt)) has_changed = true;
  }
  return has_changed;
}

std::vector<const std::string*> PinCensus::desired_nodes(const DeclaredPin& pin,
                                                         std::uint64_t& rank_max) const {
  std::vector<const std::string*> desired;
  if (!nodes_) return desired;
  for (const auto& [name, labels] : *nodes_) {
    if (pin.spec.placement.selector.matches(labels)) desired.push_back(&name);
  }
  if (pin.spec.copies == 0) return desired;
  // Nodes without a member come last, and count only if there are too few others.
  std::vector<std::tuple<bool, std::uint64_t, const std::string*>> ranked;
  for (const std::string* name : desired) {
    const auto member = members_.find(*name);
    ranked.emplace_back(member == members_.end() || member->second.is_given_up,
                        PinPlacement::rank_of(pin.key, *name), name);
  }
  std::ranges::sort(ranked);
  ranked.resize(std::min<std::size_t>(ranked.size(), pin.spec.copies));
  desired.clear();
  rank_max = 0;
  for (const auto& [is_absent, rank, name] : ranked) {
    desired.push_back(name);
    rank_max = std::max(rank_max, rank);
  }
  return desired;
}

PinCensus::Count PinCensus::count(const DeclaredPin& pin, std::optional<std::uint64_t> stamp,
                                  PinStatus& status) const {
  Count count;
  const std::vector<const std::string*> desired = desired_nodes(pin, count.rank_max);
  status.desired_count = desired.size();
  if (!stamp) return count;
  for (const std::string* node : desired) {
    const auto member = members_.find(*node);
    const PinReport* report = nullptr;
    if (member != members_.end()) {
      if (const auto& latest = member->second.report) report = &*latest;
    }
    if (report == nullptr) {
      status.add({*node, "NoDaemon", "no waggled with pins.enabled answers on this Node"});
      continue;
    }
    const auto found = report->rows.find(*stamp);
    const PinReport::Row row = found == report->rows.end() ? PinReport::Row() : found->second;
    if (row.is_ready) {
      ++status.ready_count;
    } else if (row.problem) {
      const FailureCause cause = row.problem->cause;
      status.add({*node, pin_reason_of(cause), row.problem->message});
      if (cause == FailureCause::changed || cause == FailureCause::not_found)
        count.is_version_lost = true;
    } else {
      count.is_fetching = true;
    }
  }
  return count;
}

}  // namespace waggle::node
