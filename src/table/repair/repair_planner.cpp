// Every plan that changes a record also asks the holders that stay, so each revision names only
// nodes that have just confirmed their copy.
#include "table/repair/repair_planner.hpp"

#include <algorithm>

namespace waggle::objects {

std::optional<RepairPlanner::Repair> RepairPlanner::plan(const RecordTable::Entry& entry,
                                                         bool has_copy) const {
  const Record& record = entry.record;
  const NodeId& self = context_.self();
  std::vector<NodeId> live;
  bool is_waiting = false;  // for a holder that may be restarting
  bool may_have_source = has_copy;
  for (const NodeId& node : record.holders) {
    if (roster_.is_live(node)) live.push_back(node);
    is_waiting = is_waiting || (!roster_.is_live(node) && !roster_.is_lost(node));
    may_have_source = may_have_source || (node != self && census_.state_of(node, entry.name_hash) !=
                                                              CopyState::absent);
  }
  // Damaged copies may still complete each other, and a cache may have the pieces.
  if (!may_have_source) return restore();
  if (context_.is_retiring()) return hand_over(record);
  const bool is_named = record.has_holder(self);
  if (is_waiting) return is_named && !has_copy ? std::optional(restore()) : std::nullopt;
  Repair repair;
  Coordinator::Plan& plan = repair.plan;
  plan.wanted = std::max(live.size(), std::min(context_.config().replicas, roster_.size()));
  const bool is_short = live.size() < plan.wanted;
  if (is_named && has_copy) {
    // One of the live holders acts; the hash spreads that work.
    if (live[record.hash % live.size()] != self) return std::nullopt;
    if (!is_short) return rearrange(record, live);
  }
  plan.needed = is_short ? live.size() + 1 : std::min(plan.wanted, context_.config().replicas);
  plan.holders = std::move(live);
  plan.candidates = roster_.candidates(record.name);
  return repair;
}

bool RepairPlanner::can_rescue(const RecordTable::Entry& entry) const {
  const auto has_lost_it = [&](const NodeId& node) {
    return roster_.is_live(node) ? census_.state_of(node, entry.name_hash) == CopyState::absent
                                 : roster_.is_lost(node);
  };
  const auto is_here = [this](const Piece& piece) { return context_.host().has(piece); };
  const Record& record = entry.record;
  return !entry.is_held && !record.holders.empty() &&
         std::ranges::all_of(record.holders, has_lost_it) &&
         std::ranges::all_of(record.pieces(), is_here);
}

RepairPlanner::Repair RepairPlanner::restore() const {
  Repair repair;
  repair.plan.holders = {context_.self()};
  repair.plan.wanted = repair.plan.needed = 1;
  repair.plan.only_copies = true;
  return repair;
}

RepairPlanner::Repair RepairPlanner::hand_over(const Record& record) const {
  Repair repair;
  Coordinator::Plan& plan = repair.plan;
  for (const NodeId& node : record.holders) {
    if (roster_.is_staying(node)) plan.holders.push_back(node);
  }
  plan.candidates = roster_.candidates(record.name);
  plan.wanted = plan.needed = context_.config().replicas;
  return repair;
}

std::optional<RepairPlanner::Repair> RepairPlanner::rearrange(
    const Record& record, const std::vector<NodeId>& live) const {
  // While the holders disagree about `objects.replicas`, the highest setting counts.
  std::size_t copies = 0;
  for (const NodeId& node : live) {
    if (!roster_.is_staying(node)) return std::nullopt;
    copies = std::max(copies, census_.replicas_of(node).value_or(live.size()));
  }
  copies = std::clamp<std::size_t>(copies, 1, live.size());
  const std::size_t zones = std::min(copies, roster_.zone_count());
  if (copies == record.holders.size() && (zones == 1 || roster_.zones_of(live) >= zones))
    return std::nullopt;
  const std::size_t new_zones = zones - std::min(zones, roster_.zones_of(live));
  Repair repair{{}, false};
  Coordinator::Plan& plan = repair.plan;
  std::vector<NodeId> rest = live;
  std::ranges::rotate(rest, std::ranges::find(rest, context_.self()));
  while (plan.holders.size() + new_zones < copies)
    plan.holders.push_back(roster_.take_best(rest, plan.holders).value());
  plan.candidates = new_zones > 0 ? roster_.candidates_elsewhere(record.name, live) : rest;
  plan.wanted = plan.needed = copies;
  return repair;
}

}  // namespace waggle::objects
