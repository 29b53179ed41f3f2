// This node keeps its pins, so a drain that fails or a node that returns has lost nothing.
#include "control/admin/publication_handover_driver.hpp"

#include "control/commands/cluster_commands_driver.hpp"
#include "control/commands/node_selector.hpp"
#include "control/engine/pin_owner.hpp"
#include "control/jobs/cache_jobs_driver.hpp"
#include "control/jobs/content_jobs_driver.hpp"
#include "control/reports/cluster_reports_driver.hpp"
#include "naming/version_digits.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/name_doubts_driver.hpp"

#include <algorithm>

namespace waggle::node {

namespace asio = boost::asio;

std::vector<SnapshotPtr> PublicationHandover::pinned() const {
  const auto gone = deps_.jobs.publications().reconcile();
  std::vector<std::vector<SnapshotPtr>> names;
  for (const auto& [name, versions] : LocalVersions::by_name(deps_.cache.snapshots().all())) {
    std::vector<SnapshotPtr>& found = names.emplace_back();
    for (const LocalVersions::Version& one : versions) {
      const auto is_it = [&](const mirror::PublicationName& other) {
        return other.name == one.snapshot->pin.name && other.version == one.snapshot->version;
      };
      if (deps_.cache.pins().holds(one.snapshot->pin, one.snapshot->files.front().digest) &&
          std::ranges::none_of(gone, is_it))
        found.push_back(one.snapshot);
    }
  }
  return handover_order(names);
}

std::vector<Taker> PublicationHandover::takers_of(const Snapshot& snapshot,
                                                  const ClusterAnswers& answers) const {
  std::vector<Taker> takers;
  for (const ClusterAnswers::Node& node : answers.nodes) {
    const gossip::Member* member = deps_.core.distributor().gossip().find(node.id);
    if (member == nullptr || member->is_self || member->draining) continue;
    // Of two nodes that begin to drain at once, at least one learns of the other this way.
    if (node.report && node.report->is_draining) continue;
    Taker& taker = takers.emplace_back(Taker{node.id, node.zone});
    if (!node.report) continue;
    for (const NameRow& row : node.report->rows) {
      if (row.name != snapshot.pin.name || row.version != snapshot.version ||
          row.selection != snapshot.selection || !row.is_complete)
        continue;
      taker.has_copy = true;
      taker.has_pin = row.is_pinned;
    }
  }
  return takers;
}

asio::awaitable<std::string> PublicationHandover::hand_over(SnapshotPtr snapshot,
                                                            std::vector<Taker> takers) {
  // Its time may have run out while others were handed over.
  const Pinner pinner = pinner_of(*snapshot, deps_.cache.pins());
  if (pinner == Pinner::nobody) {
    // Only its spec says where a declared pin belongs, and a pin of the taker would outlast it.
    const std::set<std::string> owners =
        deps_.cache.pins().holders_of(snapshot->pin, {snapshot->files.front().digest});
    if (owners.empty() || std::ranges::any_of(takers, &Taker::has_pin)) co_return "";
    co_return "only this node keeps it, for " + shown_owners(owners) +
        "; let that select another node too, or delete it";
  }
  const bool adds_copy = pinner == Pinner::publish && !handed_.contains(snapshot->id());
  std::string problem = "no other node stays";
  for (const HandoverStep& step : plan_handover(*snapshot, pinner, adds_copy, std::move(takers))) {
    const ops::CommandStart started = deps_.commands.start_on(step.to, step.command);
    if (started.problem.empty()) co_await deps_.commands.wait_for_end(started.id, Duration::max());
    const auto result = deps_.commands.find(started.id);
    if (result && result->has_succeeded()) {
      handed_.insert(snapshot->id());
      co_return "";
    }
    problem = result && !result->nodes.empty()
                  ? result->nodes.front().name + ": " + result->nodes.front().progress.problem
                  : started.problem;
  }
  co_return problem;
}

asio::awaitable<void> PublicationHandover::run(DrainControl::PreludeStatus* status) {
  constexpr std::size_t named_max = 5;
  const auto has_no_pinning_job = [this] {
    return std::ranges::none_of(deps_.jobs.table().all(), [](const auto& entry) {
      const ops::NodeCommand& command = entry.second.command;
      return command.pin && mirror::PublicationName::is_meant(command.what) &&
             !entry.second.progress->has_ended();
    });
  };
  co_await deps_.core.waits().until(has_no_pinning_job);
  if (status->is_cancelled) co_return;
  const std::vector<SnapshotPtr> snapshots = pinned();
  // A repeated drain only confirms the versions that it has handed over.
  const auto is_new = [this](const SnapshotPtr& one) { return !handed_.contains(one->id()); };
  status->count = snapshots.size();
  status->left_count = static_cast<std::uint64_t>(std::ranges::count_if(snapshots, is_new));
  if (snapshots.empty()) co_return deps_.jobs.doubts().announce_drained();
  if (deps_.core.is_paused()) {
    status->problem =
        "this node is paused, so no other can take its publications; run `waggle resume`";
    co_return;
  }
  std::string unused;
  const auto everybody = NodeSelector::parse("*", unused);
  const ClusterAnswers answers = co_await deps_.reports.ask(&everybody.value(), true);
  std::size_t failure_count = 0;
  std::string failures;
  for (const SnapshotPtr& snapshot : snapshots) {
    if (status->is_cancelled) co_return;
    const bool was_left = is_new(snapshot);
    const std::string problem = co_await hand_over(snapshot, takers_of(*snapshot, answers));
    if (problem.empty() && was_left) --status->left_count;
    if (!problem.empty() && !was_left) ++status->left_count;
    if (!problem.empty() && ++failure_count <= named_max)
      failures += (failures.empty() ? "" : ", ") + snapshot->pin.name + "@" +
                  key_digits_of(snapshot->version) + " (" + problem + ")";
  }
  if (failure_count > named_max)
    failures += " and " + std::to_string(failure_count - named_max) + " more";
  if (failure_count == 0 && !status->is_cancelled) deps_.jobs.doubts().announce_drained();
  if (failure_count > 0)
    status->problem =
        "no other node has taken the pinned " + failures +
        "; add a node with room, or give a version up with `waggle unpin NAME@VERSION`";
}

}  // namespace waggle::node
