// One timer drives all parts. A step without news costs O(1), and O(Pins) on the reporter.
#include "control/declared/declared_pins_driver.hpp"

#include "control/declared/pin_reporter_driver.hpp"
#include "control/jobs/cache_jobs_driver.hpp"
#include "control/reports/cluster_reports_driver.hpp"
#include "k8s/api_paths.hpp"
#include "k8s/json_fields.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/join/discovery_driver.hpp"
#include "node/names/name_table_driver.hpp"
#include "node/system/log_driver.hpp"
#include "ops/metrics.hpp"

namespace waggle::node {
namespace {

constexpr Duration declared_pins_interval = std::chrono::milliseconds(500);
constexpr std::string_view reporter_name = "pin-reporter:";
constexpr const char* bad_preload_problem =
    "kubernetes.preload: it must be a JSON list of names, or of objects with name, include and "
    "exclude";

std::pair<std::string, k8s::Labels> read_own_labels(const nlohmann::json& node) {
  return {k8s::metadata_in(node, "name"), k8s::labels_of(node)};
}

}  // namespace

DeclaredPins::DeclaredPins(const PinDeps& deps, Discovery& discovery, ops::Metrics& metrics,
                           std::uint64_t run)
    : deps_(deps),
      discovery_(discovery),
      metrics_(metrics),
      api_(api_config_ ? std::make_unique<k8s::ApiDriver>(deps.executor, *api_config_) : nullptr),
      pod_(own_pod(deps.config.kubernetes, api_ ? api_->token() : "")),
      preload_(read_preload(deps.config.kubernetes.preload, run)),
      jobs_(deps, api_.get(), pod_),
      keeper_(deps, api_.get(), jobs_, pod_) {}

DeclaredPins::~DeclaredPins() = default;

void DeclaredPins::start() {
  const Config::Kubernetes& config = deps_.config.kubernetes;
  auto&& log = logger(LogModule::kubernetes);
  if (!preload_) log.warn("{}", bad_preload_problem);
  if (config.pins && api_config_ && !pod_.node.empty()) {
    k8s::ApiConfig api = *api_config_;
    api.only_metadata = true;
    own_node_ = std::make_unique<k8s::Collection<k8s::Labels>>(
        deps_.executor, api,
        std::string(k8s::nodes_path) + "?fieldSelector=metadata.name%3D" + pod_.node,
        read_own_labels);
    deps_.reports.report_pins_with([this] {
      // Just after the start, the reporter had better keep the last report.
      const k8s::ListWatch& labels = own_node_->state();
      const bool is_known = keeper_.core().summary() && (has_labels_ || labels.error());
      return is_known ? std::optional(keeper_.core().report()) : std::nullopt;
    });
  } else if (config.pins) {
    log.warn("kubernetes.pins needs a pod and kubernetes.node, so this node follows no Pin");
  }
  if (!own_node_ && config.preload.empty() && deps_.cache.pins().owners().empty()) return;
  tell();
  spawn(deps_.executor, run());
}

boost::asio::awaitable<void> DeclaredPins::run() {
  for (;;) {
    co_await sleep_for(declared_pins_interval);
    if (own_node_) follow_own_node();
    if (deps_.core.is_ready() && deps_.content.name_table().is_synced()) {
      follow_records();
      keeper_.upkeep();
    }
    if (own_node_) follow_role();
    tell();
  }
}

void DeclaredPins::follow_own_node() {
  own_node_->upkeep();
  const boost::system::error_code& error = own_node_->state().error();
  if (error && std::exchange(own_node_error_, error) != error)
    logger(LogModule::kubernetes)
        .warn("Kubernetes API: cannot follow the labels of this Node: {}", error.message());
  if (!own_node_->objects().take_news()) return;
  has_labels_ = true;
  for (const auto& [name, labels] : own_node_->objects().values())
    keeper_.core().set_labels(labels);
}

void DeclaredPins::follow_records() {
  const NameRecords table = deps_.content.name_table().records();
  const bool is_first = !records_hash_;
  if (std::exchange(records_hash_, table.hash()) == table.hash()) return;
  std::map<PinKey, std::string> texts;
  const auto add = [&texts](std::string_view key, ByteView value) {
    texts[{std::string(key)}] = as_text(value);
  };
  if (own_node_) table.scan(RecordKind::wanted, "", add);
  if (!is_first && texts == record_texts_) return;
  std::erase_if(records_, [&](const auto& record) {
    const auto text = texts.find(record.first);
    return text == texts.end() || text->second != record_texts_.at(record.first);
  });
  record_texts_ = std::move(texts);
  for (const auto& [key, text] : record_texts_) {
    if (records_.contains(key)) continue;
    if (auto record = PinRecord::decode(key, text))
      records_[key] = std::make_shared<const PinRecord>(*std::move(record));
  }
  WantedPins wanted = preload_.value_or(WantedPins());
  wanted.insert(records_.begin(), records_.end());
  keeper_.core().set_wanted(wanted);
}

void DeclaredPins::follow_role() {
  const Distributor& distributor = deps_.core.distributor();
  const gossip::Gossip& gossip = distributor.gossip();
  const NameTable& table = deps_.content.name_table();
  const gossip::Member& self = *gossip.find(distributor.self());
  content::NameService& index = deps_.content.name_service();
  const auto claim = ReporterRole::Claim::parse(
      index.resolve(reporter_name).value_or(content::NamedBlob()).media_type);
  const gossip::Member* claimant = gossip.find(claim.node);
  const ReporterRole::View view{
      .self = {self.id, self.incarnation},
      .claim = claim,
      .is_claim_valid = claimant != nullptr && gossip::is_live(claimant->state) &&
                        !claimant->draining && claimant->incarnation == claim.incarnation,
      .is_able = records_hash_ && !self.draining && deps_.core.inventory().disk().is_writable() &&
                 (reporter_ ? reporter_->reaches_api() : own_node_->state().is_current()),
      .members = gossip.live()};
  if (const auto news = role_.see(steady_now(), view))
    index.publish(reporter_name, {Digest(), 0, news->to_string()});
  if (role_.is_reporter() != (reporter_ != nullptr) && api_config_) {
    reporter_ = role_.is_reporter()
                    ? std::make_shared<PinReporterDriver>(deps_, *api_config_, jobs_)
                    : nullptr;
    logger(LogModule::kubernetes)
        .info("this node {} on the Pins", reporter_ ? "now reports" : "no longer reports");
  }
  const bool is_current = table.is_current() && records_hash_ == table.records().hash();
  if (reporter_) reporter_->upkeep(is_current ? &records_ : nullptr);
}

void DeclaredPins::tell() {
  const auto& known = keeper_.core().summary();
  const PinKeeper::Summary summary = known.value_or(PinKeeper::Summary());
  metrics_.set_declared_pins(summary.ready_count, summary.fetching_count,
                             summary.failed_count + (preload_ ? 0 : 1));
  const bool is_busy = !known || summary.fetching_count + summary.undecided_count > 0;
  discovery_.note_declared_pins(
      preload_ ? summary.preload_problem : bad_preload_problem,
      is_busy && deps_.core.now() - TimePoint() < deps_.config.kubernetes.pins_wait);
}

}  // namespace waggle::node
