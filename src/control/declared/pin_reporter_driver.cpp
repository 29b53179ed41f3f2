// A resolution or a round may outlast the term, so their callbacks hold the object weakly.
#include "control/declared/pin_reporter_driver.hpp"

#include "control/commands/node_selector.hpp"
#include "control/reports/cluster_reports_driver.hpp"
#include "k8s/api_paths.hpp"
#include "k8s/error.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/join/kubernetes_driver.hpp"
#include "node/names/name_table_driver.hpp"
#include "node/system/log_driver.hpp"

namespace waggle::node {
namespace {

k8s::ApiConfig for_metadata(k8s::ApiConfig api) {
  api.only_metadata = true;
  return api;
}

}  // namespace

PinReporterDriver::PinReporterDriver(const PinDeps& deps, const k8s::ApiConfig& api, PinJobs& jobs)
    : deps_(deps),
      jobs_(jobs),
      pins_(deps.executor, api, DeclaredPin::collection_path, &DeclaredPin::read),
      nodes_(deps.executor, for_metadata(api), k8s::nodes_path, &PinCensus::read_node),
      api_(deps.executor, api) {}

bool PinReporterDriver::reaches_api() const {
  const boost::system::error_code& error = pins_.state().error();
  return !error || error == k8s::K8sError::forbidden || error == k8s::K8sError::not_found;
}

void PinReporterDriver::note_failure(const std::string& what,
                                     const boost::system::error_code& error) {
  if (!error) return;
  const std::string line = what + ": " +
                           (error == k8s::K8sError::not_found
                                ? "the resource is not installed; see the chart's pins.installCRD"
                                : error.message());
  if (noted_.insert(line).second) logger(LogModule::kubernetes).warn("Kubernetes API: {}", line);
}

void PinReporterDriver::upkeep(const WantedPins* records) {
  const TimePoint now = steady_now();
  pins_.upkeep();
  nodes_.upkeep();
  note_failure("cannot follow the Pins", pins_.state().error());
  note_failure("cannot follow the Nodes", nodes_.state().error());
  if (pins_.objects().take_news()) core_.set_pins(now, pins_.objects().values());
  if (nodes_.objects().take_news()) core_.set_nodes(now, nodes_.objects().values());
  if (records != nullptr) core_.set_records(now, *records);
  const gossip::Gossip& gossip = deps_.core.distributor().gossip();
  if (std::exchange(members_version_, gossip.members_version()) != gossip.members_version())
    core_.note_members_changed(now);
  // An outdated list would delete the records that another reporter has written since.
  if (!pins_.state().is_current() || !nodes_.state().is_current()) return;

  PinReporter::Actions actions = core_.advance(now, time_of_day());
  NameChanges changes;
  for (const auto& [key, record] : actions.records) {
    changes.push_back({RecordKind::wanted, key.text});
    if (record) changes.back().value = to_bytes(as_bytes(record->encode()));
  }
  deps_.content.name_table().change(changes);
  for (auto& [key, content] : actions.resolve) resolve(key, std::move(content));
  if (actions.asks_members) spawn(deps_.executor, ask_members(weak_from_this(), &deps_.reports));
  for (PinReporter::StatusWrite& write : actions.statuses) write_status(std::move(write));
}

void PinReporterDriver::resolve(const PinKey& key, PinContent content) {
  const auto done = [weak = weak_from_this(), key](const PinJobs::Outcome& outcome) {
    const auto self = weak.lock();
    if (!self) return;
    if (outcome.problem) return self->core_.handle_unresolved(steady_now(), key, *outcome.problem);
    const Snapshot& found = *outcome.snapshot;
    self->core_.handle_resolved(steady_now(), key,
                                {found.version, found.bytes, outcome.is_confirmed});
  };
  jobs_.start(key, std::move(content), {.only_resolves = true}, done);
}

boost::asio::awaitable<void> PinReporterDriver::ask_members(std::weak_ptr<PinReporterDriver> weak,
                                                            ClusterReports* reports) {
  std::string problem;
  const auto all = NodeSelector::parse("*", problem);
  ClusterAnswers answers = co_await reports->ask(all ? &*all : nullptr, false);
  const auto self = weak.lock();
  if (!self) co_return;
  std::vector<MemberPins> members;
  members.reserve(answers.nodes.size());
  for (ClusterAnswers::Node& node : answers.nodes) {
    members.push_back({node.id, node.report || self->deps_.core.distributor().is_live(node.id),
                       node.report.has_value(),
                       node.report ? std::move(node.report->pins) : std::nullopt,
                       node.report && node.report->is_draining});
  }
  self->core_.handle_round(steady_now(), std::move(members));
}

void PinReporterDriver::write_status(PinReporter::StatusWrite write) {
  const auto done = [this, key = write.key](const Result<k8s::ApiAnswer>& answer) {
    // Otherwise the Pin has changed or gone, which the watch shows.
    if (answer.error() != k8s::K8sError::exists && answer.error() != k8s::K8sError::not_found)
      note_failure("cannot write the status of a Pin", answer.error());
    core_.handle_written(key);
  };
  api_.async_request("PATCH", write.key.path() + "/status", std::move(write.patch), done);
}

}  // namespace waggle::node
