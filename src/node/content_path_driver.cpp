// The wiring of the content path.
#include "node/content_path_driver.hpp"

#include "base/io/async_driver.hpp"
#include "cache/io/content_store_driver.hpp"
#include "content/segments/shared_objects_driver.hpp"
#include "node/access/member_clients_driver.hpp"
#include "node/activity/activity_driver.hpp"
#include "node/blobs/blob_writers_driver.hpp"
#include "node/content_commands_driver.hpp"
#include "node/content_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/mirror_server_driver.hpp"
#include "node/names/cluster_lookups_driver.hpp"
#include "node/names/cluster_names.hpp"
#include "node/names/name_doubts_driver.hpp"
#include "node/names/name_table_driver.hpp"
#include "node/object_server_driver.hpp"
#include "node/objects/segments/cached_segments_driver.hpp"
#include "node/objects/segments/cluster_records_driver.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/settings/transfer_resources_driver.hpp"
#include "node/store/data_store_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr Duration journal_flush_max = std::chrono::seconds(3);

/// Opens blobs in containerd's content store; empty if none is configured.
PayloadDriver::BlobOpener containerd_opener(const std::string& root) {
  if (root.empty()) return {};
  return
      [root](const Digest& digest) { return cache::ContentStoreDriver::open_blob(root, digest); };
}

/// An operator who has raised cache.containerd.own_copy wants the second copy.
std::optional<Duration> containerd_keeps_after(const Config::Cache& cache) {
  if (cache.containerd_own_copy > Config::Cache().containerd_own_copy) return std::nullopt;
  return std::min<Duration>(cache.containerd_own_copy, std::chrono::minutes(1));
}

bool shares_plain_urls(const Config::Mirror& mirror) {
  return mirror.share_unproven && mirror.lazy_reads != "upstream" && mirror.on_miss != "not_found";
}

}  // namespace

ContentPath::ContentPath(asio::any_io_executor executor, const ConfigResult& config, CoreLoop& core,
                         DataStore& store, ops::Metrics& metrics)
    : executor_(std::move(executor)),
      config_(config),
      core_(core),
      writer_(store.writer()),
      metrics_(metrics) {
  activity_ = std::make_unique<ActivityDriver>(executor_, core, metrics);
  payload_ = std::make_unique<PayloadDriver>(
      executor_, store.disks(), worker_count(),
      containerd_opener(config.config.cache.containerd_content_store),
      [&core](const std::function<void()>& inputs) { core.batch(inputs); });
  const auto inventory_input = [&core](const std::function<void(TimePoint)>& apply) {
    apply(core.now());
    core.pump();
  };
  local_ = std::make_unique<LocalBlobs>(
      executor_, LocalBlobs::Deps{core.inventory(), *payload_, metrics, inventory_input});
  writers_ = std::make_unique<CacheWriters>(executor_, core, *payload_);
}

ContentPath::~ContentPath() = default;

std::size_t ContentPath::worker_count() const { return transfer_workers(config_.config.transfer); }

void ContentPath::open(const TransferLimits& limits, const Identity& identity, const KeyRing& keys,
                       mirror::HttpHandler livez) {
  const Config& config = config_.config;
  open_upstream();
  upstream_->limit_downloads(limits.download);
  upstream_->share_link([this] {
    const transfer::Exchange& exchange = core_.distributor().exchange();
    return mirror::LinkUse{exchange.shared_link_rate(core_.now()), exchange.received_bytes()};
  });
  const CoreInput input = [this](const auto& apply) { core_.input(apply); };
  fetches_ =
      std::make_unique<FetchDriver>(executor_, *payload_, metrics_, limits.download, input,
                                    transfer::MemoryScale(transfer_memory_bytes(config.transfer)));
  fetches_->on_failure([this](SwarmId swarm, std::string cause) {
    activity().downloads()->upstream_failed(swarm, std::move(cause));
  });
  const ClusterLookups::Settings lookups{config.cluster.name, config.node.data_dir + "/names",
                                         config.mirror.share_unproven};
  name_table_ = std::make_unique<NameTable>(executor_, core_, *payload_, config);
  lookups_ = std::make_unique<ClusterLookups>(executor_, core_, *name_table_, writer_, lookups);
  storage_names_ = std::make_unique<mirror::StorageNames>(
      *lookups_, config.mirror.signature_parameters, config.mirror.access == "challenge");
  fetches_->name_storage_in(*storage_names_);
  open_access();
  segments_ = std::make_unique<CachedSegments>(
      CachedSegments::Deps{core_, *local_, *writers_, *provenance_, writer_},
      config.node.data_dir + "/segment-owners");
  content_ = std::make_unique<ContentDriver>(
      executor_, config.mirror,
      ContentDeps{core_.distributor(), *payload_, *local_, *fetches_, metrics_, input,
                  [this] { return core_.now(); }, *lookups_, activity(), *gate_,
                  containerd_keeps_after(config.cache), config.transfer.early_bytes == "own",
                  [this]() -> SmallCopies& { return records_->small_copies(); }});
  commands_ = std::make_unique<ContentCommands>(core_, *payload_, *local_, *upstream_, *fetches_,
                                                *content_, *activity().downloads());
  open_names();
  open_shared_objects(limits);
  mirror::SharedObjects* shared = shares_plain_urls(config.mirror) ? shared_.get() : nullptr;
  if (shared != nullptr && config.transfer.early_bytes != "own")
    content_->keep_ranges_in(shared->ranges());
  std::optional<SecretKey> token_secret;
  if (config.node.load_balanced) token_secret = keys.front().derive("mirror-tokens-1");
  mirror_ = std::make_unique<MirrorServer>(
      executor_, config.mirror,
      MirrorServer::Deps{*content_, *names_, *lookups_, *upstream_, *approvals_, *storage_names_,
                         metrics_, activity(), identity, worker_count(), shared, token_secret},
      std::move(livez));
  hub_ = std::make_unique<HubServer>(
      executor_, config.huggingface,
      HubServer::Deps{*content_, *lookups_, *upstream_, metrics_, activity(), worker_count(),
                      shared, keys, payload_->readers(), config.node.data_dir,
                      config.transfer.early_bytes == "own", config.node.load_balanced});
  if (config.mirror.allow_members) allow_members(server());
  if (config.huggingface.allow_members) allow_members(hub_->server());
  const ObjectTableDriver::Deps table{config, core_, *content_, *payload_, *local_, *writers_};
  objects_ = std::make_unique<ObjectServer>(
      executor_, ObjectServer::Deps{config_, table, *shared_, *upstream_, metrics_, activity(),
                                    *names_, worker_count()});
}

void ContentPath::allow_members(mirror::HttpServer& server) {
  if (!member_clients_) member_clients_ = std::make_unique<MemberClients>(executor_, core_);
  server.allow_also([this](const Endpoint& client) { return member_clients_->contains(client); });
}

void ContentPath::open_shared_objects(const TransferLimits& limits) {
  mirror::SharedObjects::Settings settings;
  settings.is_shared = config_.config.mirror.share_unproven;
  settings.on_response = [this](const auto& head) { count_answer(metrics_, head); };
  settings.on_bytes = [this](content::Protocol protocol, content::Source source,
                             std::uint64_t bytes) { metrics_.add_bytes(protocol, source, bytes); };
  settings.on_inline = [this](std::uint64_t bytes) { metrics_.add_unsaved(bytes); };
  settings.observer = activity().downloads();
  const auto name_pack = [this](const Digest& digest, const std::string& name) {
    activity().names().set(digest, name);
  };
  const PackStore::Deps packs{
      core_, *local_, *writers_, *content_, writer_, payload_->committers(), name_pack};
  records_ = std::make_unique<ClusterRecords>(executor_, packs, *lookups_, limits,
                                              config_.config.node.data_dir,
                                              config_.config.transfer.cross_zone == "origin");
  const mirror::SegmentFetches::Deps deps{*content_, *writers_, writers_->for_datasets(),
                                          *records_, *lookups_, fetches_->segments(),
                                          *segments_};
  shared_ = std::make_unique<mirror::SharedObjects>(executor_, deps, std::move(settings));
}

void ContentPath::open_upstream() {
  mirror::UpstreamConfig settings = upstream_settings(config_);
  settings.io_threads = http_io_threads(worker_count());
  upstream_ = std::make_unique<mirror::UpstreamDriver>(executor_, std::move(settings));
  upstream_->on_failure([](const mirror::UpstreamFailure& failure) {
    const bool is_normal = failure.kind == mirror::UpstreamFailure::Kind::credential_needed;
    if (is_normal) return logger(LogModule::upstream).info("{}", failure.description());
    logger(LogModule::upstream).warn("{}; {}", failure.description(), failure.remedy());
  });
  upstream_->on_pause([this](const std::string& origin, std::uint64_t credential, Duration left) {
    core_.input([&](TimePoint at, transfer::Exchange& exchange) {
      exchange.host_paused(at, origin, credential, left);
    });
  });
}

void ContentPath::open_access() {
  const Config& config = config_.config;
  const auto hub = upstream_->origin_of_url(config.huggingface.endpoint);
  ProvenanceStore::Settings settings;
  settings.path = config.node.data_dir + "/provenance";
  settings.policy = {.mirror = config.mirror.access == "challenge",
                     .huggingface = config.huggingface.access == "challenge",
                     .objects = config.objects.access == "challenge"};
  settings.hub_server = hub ? *hub : config.huggingface.endpoint;
  provenance_ = std::make_unique<ProvenanceStore>(writer_, core_, *lookups_, std::move(settings));
  approvals_ = std::make_unique<mirror::AccessDriver>(executor_, *upstream_);
  gate_ = std::make_unique<AccessGate>(executor_, core_, *provenance_, *approvals_);
}

void ContentPath::open_names() {
  ClusterNames::Callbacks callbacks;
  callbacks.find = [this](std::uint64_t key) {
    return core_.distributor().gossip().find_name(key);
  };
  callbacks.announce = [this](const gossip::NameRecord& record, std::uint64_t observed_ms) {
    core_.input([&](TimePoint now, transfer::Exchange&) {
      core_.distributor().announce_name(now, record, observed_ms);
    });
  };
  callbacks.wall_ms = wall_ms;
  names_ = std::make_unique<ClusterNames>(config_.config.cluster.name, std::move(callbacks));
  name_doubts_ = std::make_unique<NameDoubts>(core_, *name_table_, *names_, writer_,
                                              config_.config.node.data_dir + "/known-members");
}

Activity& ContentPath::activity() const { return activity_->activity(); }

content::BlobWriters& ContentPath::writers() { return *writers_; }

void ContentPath::recover_records() {
  records_->recover();
  segments_->recover(executor_);
}

content::RecordCache& ContentPath::records() { return *records_; }

content::BlobStore& ContentPath::store() { return *content_; }

mirror::Registries& ContentPath::registries() { return mirror_->registries(); }

mirror::HttpServer& ContentPath::server() { return mirror_->server(); }

std::map<Digest, std::set<std::string>> ContentPath::names() const {
  return mirror_->registries().tags().names();
}

std::string ContentPath::place_of(const Digest& digest) const { return content_->place_of(digest); }

void ContentPath::shed_balanced_clients() {
  const auto candidates = core_.distributor().gossip().registrar_candidates();
  if (!config_.config.node.load_balanced || candidates.size() < 2) return;
  for (mirror::HttpServer* port : {&server(), &hub_->server(), &objects_->server()})
    port->shed_remote_clients();
}

void ContentPath::refuse_new_downloads() { content_->set_draining(); }

Holdings ContentPath::holdings() const {
  Holdings holdings{{"readers", open_readers()}};
  holdings.merge(fetches_->holdings());
  holdings.merge(payload_->holdings());
  return holdings;
}

std::size_t ContentPath::open_readers() const {
  return content_->open_readers() + shared_->open_readers();
}

asio::awaitable<void> ContentPath::stop(Duration grace) {
  const TimePoint deadline = steady_now() + grace;
  co_await server().stop(grace);
  co_await hub_->server().stop(std::max(deadline - steady_now(), Duration::zero()));
  co_await objects_->server().stop(std::max(deadline - steady_now(), Duration::zero()));
  shared_->ranges().stop();
  co_await records_->flush();
  fetches_->stop();
  activity_->stop();
}

asio::awaitable<void> ContentPath::close_journals() {
  records_->close();
  return writer_.flush(core_.inventory().disks().status_of(cache::home_disk).is_writable()
                           ? journal_flush_max
                           : Duration());
}

}  // namespace waggle::node
