// A member keeps its last report for a while, so a lost datagram or a restart changes no status.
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
  bool has_changed = !first_round_at_;
  const auto set = [&has_changed](bool& flag, bool value) {
    has_changed = std::exchange(flag, value) != value || has_changed;
  };
  const auto note_since = [&](std::optional<TimePoint>& since, bool is_so) {
    has_changed = has_changed || since.has_value() != is_so;
    since = is_so ? std::optional(since.value_or(now)) : std::nullopt;
    return now - since.value_or(now);
  };
  const Duration age = note_since(first_round_at_, true);
  is_settled_ = age >= restart_time_max;
  if (members_.size() < node_count()) set(are_unseen_given_up_, age >= absence_max);
  std::map<NodeId, bool> answered;  // whether it is draining
  std::set<NodeId> silent;
  live_count_ = absent_count_ = 0;
  for (MemberPins& one : members) {
    ++(one.is_live ? live_count_ : absent_count_);
    if (one.is_live && !one.has_answered) silent.insert(one.id);
    if (!one.report) continue;
    answered[one.id] = one.is_draining;
    Member& member = members_[one.report->node];
    has_changed = has_changed || member.report != one.report;
    member.id = one.id;
    member.report = std::move(one.report);
  }
  for (auto& [node, member] : members_) {
    const auto answer = answered.find(member.id);
    const bool is_missing = answer == answered.end();
    const bool is_lost_datagram = is_missing && silent.contains(member.id);
    member.missing_since =
        is_missing ? std::optional(member.missing_since.value_or(now)) : std::nullopt;
    const Duration missing_for = now - member.missing_since.value_or(now);
    if (is_lost_datagram && missing_for < absence_max) continue;
    set(member.is_given_up,
        note_since(member.leaving_since, is_missing || answer->second) >= absence_max);
    if (missing_for >= restart_time_max && std::exchange(member.report, std::nullopt))
      has_changed = true;
  }
  return has_changed;
}

PinCensus::Candidate PinCensus::candidate_of(const std::string& node, std::uint64_t stamp) const {
  const auto found = members_.find(node);
  if (found == members_.end()) return {&node, false, true, are_unseen_given_up_};
  const Member& member = found->second;
  Candidate candidate{&node, member.report.has_value(), member.leaving_since.has_value(),
                      member.is_given_up};
  if (member.report && member.report->rows.contains(stamp))
    candidate.row = member.report->rows.at(stamp);
  return candidate;
}

// Holders stay, so a new node moves nothing. One with a problem goes on trying beside a further
// node, until enough are ready. Only its staying keeps it from being chosen again.
std::set<std::uint64_t> PinCensus::choose(std::uint64_t copies, const PinRecord& record,
                                          std::vector<Candidate>& nodes) {
  enum class Order : std::uint8_t { ready, expected, failing, fresh, replaced, unfit };
  const PinPlacement::Holders& earlier = record.placement.holders;
  const auto order_of = [&earlier](const Candidate& one) {
    if (earlier && !earlier->contains(one.rank))
      return one.is_leaving ? Order::unfit : Order::fresh;
    if (one.is_given_up) return one.row.is_ready ? Order::replaced : Order::unfit;
    if (one.row.is_ready) return Order::ready;
    return one.row.problem ? Order::failing : Order::expected;
  };
  for (Candidate& one : nodes) one.rank = PinPlacement::rank_of(record.key, *one.node);
  std::ranges::sort(nodes, {},
                    [&](const Candidate& one) { return std::pair(order_of(one), one.rank); });
  const bool is_done = nodes.size() >= copies && order_of(nodes[copies - 1]) == Order::ready;
  std::set<std::uint64_t> holders;
  std::vector<Candidate> counted;
  std::size_t hopeful_count = 0;
  const std::size_t holders_max = copies + PinPlacement::spare_holders_max;
  for (Candidate& one : nodes) {
    const Order order = order_of(one);
    bool holds = false;
    if (order == Order::failing || order == Order::replaced) {
      holds = !is_done && holders.size() < holders_max;
    } else if (order != Order::unfit) {
      holds = ++hopeful_count <= copies && holders.size() < holders_max;
    }
    if (holds) holders.insert(one.rank);
    if (holds || (!is_done && counted.size() < copies)) counted.push_back(std::move(one));
  }
  nodes = std::move(counted);
  return holders;
}

PinCensus::Count PinCensus::count(const DeclaredPin& pin, const PinRecord* record,
                                  PinStatus& status) const {
  Count count;
  if (!nodes_) return count;
  const std::uint64_t stamp = record == nullptr ? 0 : record->stamp();
  std::vector<Candidate> nodes;
  for (const auto& [name, labels] : *nodes_) {
    if (pin.spec.placement.selector.matches(labels)) nodes.push_back(candidate_of(name, stamp));
  }
  const std::uint64_t copies = pin.spec.copies;
  status.desired_count = copies == 0 ? nodes.size() : std::min<std::uint64_t>(copies, nodes.size());
  if (record == nullptr) return count;
  if (copies > 0) count.holders = choose(copies, *record, nodes);
  for (const Candidate& one : nodes) {
    if (!one.is_present ||
        (one.is_given_up && count.holders && !count.holders->contains(one.rank))) {
      status.add({*one.node, "NoDaemon", "no waggled with pins.enabled serves on this Node"});
    } else if (one.row.is_ready) {
      status.ready_count = std::min(status.ready_count + 1, status.desired_count);
    } else if (const auto& problem = one.row.problem) {
      status.add({*one.node, pin_reason_of(problem->cause), problem->message});
      if (problem->cause == FailureCause::changed || problem->cause == FailureCause::not_found)
        count.is_version_lost = true;
    } else {
      count.is_fetching = true;
    }
  }
  return count;
}

}  // namespace waggle::node
