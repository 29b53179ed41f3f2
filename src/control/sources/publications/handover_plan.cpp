// A name's versions go to the same members, which then take deltas.
#include "control/sources/publications/handover_plan.hpp"

#include "base/assert.hpp"

#include <algorithm>
#include <set>
#include <tuple>

namespace waggle::node {

namespace {

/// The reverse of WarmOptions::selection().
void select_as(ops::NodeCommand& command, const std::string& selection) {
  constexpr std::size_t option_size = std::string_view(" --include ").size();
  const std::string text = selection.empty() ? "" : " " + selection;
  for (std::size_t at = 0; at + option_size <= text.size();) {
    const std::size_t begin = at + option_size;
    const std::size_t end =
        std::min(text.find(" --include ", begin), text.find(" --exclude ", begin));
    (text.compare(at, option_size, " --include ") == 0 ? command.include : command.exclude)
        .push_back(text.substr(begin, end - begin));
    at = std::min(end, text.size());
  }
}

}  // namespace

std::vector<SnapshotPtr> handover_order(const std::vector<std::vector<SnapshotPtr>>& names) {
  std::vector<SnapshotPtr> order;
  for (const std::vector<SnapshotPtr>& versions : names) {
    if (!versions.empty()) order.push_back(versions.front());
  }
  for (const std::vector<SnapshotPtr>& versions : names) {
    if (!versions.empty()) order.insert(order.end(), versions.rbegin(), std::prev(versions.rend()));
  }
  return order;
}

std::vector<HandoverStep> plan_handover(const Snapshot& snapshot, Pinner pinner, bool adds_copy,
                                        std::vector<Taker> takers) {
  WAGGLE_ASSERT(pinner != Pinner::nobody);
  std::multiset<std::string> zones;
  for (const Taker& taker : takers) {
    if (taker.has_pin) zones.insert(taker.zone);
  }
  std::ranges::sort(takers, {}, [&](const Taker& taker) {
    return std::tuple(taker.has_pin == adds_copy, zones.count(taker.zone), !taker.has_copy,
                      sha256_of(as_bytes(snapshot.pin.name + " " + taker.id.to_string())));
  });
  std::vector<HandoverStep> steps;
  std::size_t new_count = 0;
  for (const Taker& taker : takers) {
    if (!taker.has_pin && ++new_count > new_takers_max) continue;
    ops::NodeCommand command{Verb::warm, snapshot.pin.name + "@" + snapshot.version, true};
    select_as(command, snapshot.selection);
    // A copy leaves an operator's pin of the name as it is; any other command would fix it.
    command.is_copy = snapshot.selection.empty() &&
                      (pinner == Pinner::publish || (pinner == Pinner::name && taker.has_pin));
    steps.push_back({taker.id, std::move(command)});
  }
  return steps;
}

}  // namespace waggle::node
