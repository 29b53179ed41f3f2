// The start-up sequence and the wiring between the daemon's parts.
#include "daemon/daemon_driver.hpp"

#include "base/build_version.hpp"
#include "base/crypto/sha256_lanes.hpp"
#include "base/io/async_driver.hpp"
#include "control/admin/admin_server_driver.hpp"
#include "control/admin/admin_service_driver.hpp"
#include "control/commands/cluster_commands_driver.hpp"
#include "control/declared/declared_pins_driver.hpp"
#include "control/jobs/cache_jobs_driver.hpp"
#include "control/jobs/content_jobs_driver.hpp"
#include "control/routes/operator_routes_driver.hpp"
#include "control/routes/publish_route_driver.hpp"
#include "control/routes/snapshot_routes_driver.hpp"
#include "node/access/provenance_store_driver.hpp"
#include "node/activity/activity_driver.hpp"
#include "node/containerd_watch_driver.hpp"
#include "node/content_commands_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/join/discovery_driver.hpp"
#include "node/lifecycle_driver.hpp"
#include "node/listeners_driver.hpp"
#include "node/names/cluster_lookups_driver.hpp"
#include "node/object_server_driver.hpp"
#include "node/peer_network_driver.hpp"
#include "node/settings/core_config.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/settings/transfer_resources_driver.hpp"
#include "node/store/data_store_driver.hpp"
#include "node/system/error.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/notify_driver.hpp"
#include "node/system/persistent_state_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <array>
#include <cstdlib>
#include <exception>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include <unistd.h>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr Duration upkeep_interval = std::chrono::seconds(5);

/// True if `Part` has an execute() overload for commands of this kind.
template <typename Part, typename Kind>
concept Executes = requires(Part& part, Kind& command) { part.execute(command); };

ConfigResult with_node_name(ConfigResult config) {
  if (config.config.node.name.empty()) config.config.node.name = host_name();
  return config;
}

std::uint64_t draw_seed(RandomSource& random) {
  std::array<std::byte, 8> seed{};
  random.fill(seed);
  return load_le<std::uint64_t>(seed);
}

void remove_ops_socket(const Config& config) {
  if (!config.ops.socket.empty()) ::unlink(config.ops.socket.c_str());
  if (!config.ops.user_socket.empty()) ::unlink(config.ops.user_socket.c_str());
}

/// Skips all destructors: responses under way are coroutines that the io_context would destroy
/// after the drivers that they use. The cache needs no shutdown; it also survives `kill -9`.
[[noreturn]] void exit_at_once(const Config& config, int code) {
  remove_ops_socket(config);
  std::_Exit(code);
}

/// Logs the exception that is being handled, if there is one.
void log_internal_error() {
  std::string cause = "its cause is unknown";
  try {
    if (const auto failure = std::current_exception()) std::rethrow_exception(failure);
  } catch (const std::exception& error) {
    cause = error.what();
  } catch (...) {
    cause = "an exception of an unknown type";
  }
  logger(LogModule::node)
      .critical("waggled stops after an internal error: {}; the cache is kept for the next start",
                cause);
}

}  // namespace

Daemon::Daemon(ConfigResult config, ConfigLoader loader, std::shared_ptr<asio::io_context> context)
    : config_(with_node_name(std::move(config))), context_(std::move(context)) {
  const auto started = std::chrono::steady_clock::now();
  const auto executor = context_->get_executor();
  listeners_ = std::make_unique<Listeners>(config_);
  store_ = std::make_unique<DataStore>(executor, config_);
  state_ =
      std::make_unique<PersistentState>(store_->writer(), config_.config.node.data_dir, random_);
  ClusterSetup cluster = resolve_cluster_setup(config_);
  open_core(started, cluster);
  content_ = std::make_unique<ContentPath>(executor, config_, *core_, *store_, metrics_);
  open_network(std::move(cluster));
  open_mirror();
  open_jobs();
  open_admin(std::move(loader));
  listeners_->close_unused();
  jobs_->recover();
  content_->recover_records();
  content_->provenance().adopt_marks();
  open_lifecycle();
}

Daemon::~Daemon() {
  core_->stop();
  remove_ops_socket(config_.config);
}

void Daemon::open_core(std::chrono::steady_clock::time_point started, const ClusterSetup& cluster) {
  DistributorConfig config = core_config(config_.config, store_->total_bytes());
  config.inventory.disks = store_->disk_configs();
  config.gossip.keys = cluster.keys;
  config.gossip.advertise = cluster.addresses.current().advertised;
  if (!cluster.gossip_groups.empty()) config.gossip.multicast_group = cluster.gossip_groups.front();
  PersistentState::Run run = state_->begin_run(config_.config.cluster.name);
  config.gossip.incarnation = run.incarnation;
  config.gossip.told = std::move(run.announced);
  config.gossip.seed = draw_seed(random_);
  config.exchange.incarnation = run.incarnation;
  config.exchange.seed = mix_seed(config.gossip.seed);
  config.exchange.hash_lanes = sha256_lanes();
  // Nodes on one machine have no link between them. A test would only measure its load.
  constexpr std::uint64_t loopback_rate = 16 * limits::GiB;
  if (config.exchange.link_rate == 0 &&
      std::ranges::all_of(config.gossip.advertise, &Endpoint::is_loopback))
    config.exchange.link_rate = loopback_rate;
  config.exchange.tuning = transfer::Tuning::for_memory(
      transfer::MemoryScale(transfer_memory_bytes(config_.config.transfer)));
  CoreLoop::Outputs outputs;
  outputs.transmit = [this](const gossip::Transmit& transmit) { network_->send(transmit); };
  outputs.execute = [this](Command&& command) { execute(std::move(command)); };
  core_ = std::make_unique<CoreLoop>(context_->get_executor(), started, config, state_->identity(),
                                     random_, std::move(outputs));
}

void Daemon::open_network(ClusterSetup cluster) {
  const auto executor = context_->get_executor();
  const TransferLinks::Deps deps{config_.config, state_->identity(), random_,
                                 *core_,         *content_,          metrics_};
  network_ = std::make_unique<PeerNetwork>(executor, std::move(cluster), deps);
  Discovery::Network sockets{[this] { return network_->bound(); },
                             [this](Seeds seeds) { network_->set_seeds(std::move(seeds)); }};
  discovery_ = std::make_unique<Discovery>(executor, config_.config, draw_seed(random_), *core_,
                                           metrics_, std::move(sockets));
}

void Daemon::open_mirror() {
  content_->open(
      network_->links().limits(), state_->identity(), network_->keys(),
      [this](mirror::HttpExchange& exchange) { return admin_server_->serve_livez(exchange); });
  listeners_->listen(content_->server(), config_, "mirror.bind", config_.config.mirror.bind);
  const auto listen_if_free = [this](mirror::HttpServer& server, const char* key,
                                     const std::vector<std::string>& entries, const char* name) {
    try {
      listeners_->listen(server, config_, key, entries);
    } catch (const StartError& error) {
      // Release 0.1 does not use this address, so it may be another program's.
      logger(LogModule::node).warn("{}; running without {}", error.what(), name);
    }
  };
  if (content_->hub().may_listen()) {
    listen_if_free(content_->hub().server(), "huggingface.bind", config_.config.huggingface.bind,
                   "the Hugging Face mirror");
  }
  if (content_->objects().may_listen()) {
    listen_if_free(content_->objects().server(), "objects.bind", config_.config.objects.bind,
                   "the S3 listener");
  }
}

void Daemon::open_jobs() {
  const auto executor = context_->get_executor();
  jobs_ = std::make_unique<CacheJobs>(
      executor, *core_, *store_, *content_,
      volume_prefix_of(config_.config.cluster.name, config_.config.node.name));
  content_jobs_ =
      std::make_unique<ContentJobs>(executor, *core_, *content_, *jobs_, config_.config);
  const ClusterCommands::Deps deps{config_.config, state_->identity(), random_, *core_,
                                   *content_jobs_};
  commands_ = std::make_unique<ClusterCommands>(executor, deps);
}

void Daemon::open_admin(ConfigLoader loader) {
  const auto executor = context_->get_executor();
  const AdminService::Deps deps{config_, *core_,         *store_,    *content_, *network_,
                                *jobs_,  *content_jobs_, *commands_, metrics_};
  admin_ = std::make_unique<AdminService>(executor, deps, state_->identity().node_id(),
                                          std::move(loader), [this] { drain(); });
  admin_server_ = std::make_unique<AdminServer>(executor, config_, *listeners_, *admin_);
  admin_server_->add_route({"GET", "/api/v1/events", ops::ApiRequest::Access::read,
                            [this](mirror::HttpExchange& exchange, const ops::ApiRequest& request) {
                              return content_->activity_driver().serve_events(&exchange, &request);
                            }});
  const OperatorRoutes::Deps route_deps{config_.config, *core_,     *store_,
                                        *content_,      *commands_, *network_};
  operator_routes_ = std::make_unique<OperatorRoutes>(executor, route_deps, *admin_server_);
  const SnapshotRoutes::Deps snapshot_deps{config_.config, *core_,     random_, *jobs_,
                                           *content_jobs_, *commands_, *admin_};
  snapshot_routes_ = std::make_unique<SnapshotRoutes>(executor, snapshot_deps, *admin_server_);
  add_publish_route(*admin_server_, *content_jobs_);
  declared_pins_ =
      std::make_unique<DeclaredPins>(PinDeps{executor, config_.config, *core_, *content_, *jobs_,
                                             *content_jobs_, snapshot_routes_->reports()},
                                     *discovery_, metrics_, draw_seed(random_));
}

void Daemon::open_lifecycle() {
  Lifecycle::Callbacks callbacks;
  callbacks.reload = [this] { (void)admin_->reload(false); };  // it logs its outcome
  // Posted, so that the sessions that were just closed release their sockets first.
  callbacks.drained = [this] { post_task(context_->get_executor(), [this] { context_->stop(); }); };
  callbacks.exit_at_once = [this] { exit_at_once(config_.config, 0); };
  const DrainPlan plan =
      drain_plan(listeners_->outlive_process(), config_.config.node.stop_timeout);
  lifecycle_ = std::make_unique<Lifecycle>(context_->get_executor(), plan, *core_, *content_,
                                           *network_, std::move(callbacks));
}

int Daemon::run() {
  const Config& config = config_.config;
  const auto executor = context_->get_executor();
  // For the core loop, and for exceptions on other threads.
  std::set_terminate([] {
    log_internal_error();
    std::_Exit(1);
  });
  lifecycle_->catch_signals();
  core_->start();
  discovery_->start();
  spawn(executor, upkeep());
  network_->start();
  lifecycle_->start();
  listeners_->start(executor, [this] { return core_->is_ready(); });
  spawn(executor, listeners_->follow_addresses(&config_, [this] { return core_->is_draining(); }));
  const ContainerdWatch containerd(executor, config, *core_, *content_);
  content_jobs_->restore_pause();
  jobs_->start(config.cache.scrub);
  declared_pins_->start();
  core_->pump();
  logger(LogModule::node)
      .info("waggled {} is up: node {} ({}), cluster {}", build_version(), config.node.name,
            state_->identity().node_id().short_string(), config.cluster.name);
  notify_service_manager("READY=1");
  try {
    context_->run();
  } catch (...) {
    log_internal_error();
    exit_at_once(config, 1);
  }
  return 0;
}

void Daemon::drain() { lifecycle_->drain(); }

void Daemon::execute(Command command) {
  std::visit(
      [this]<typename Kind>(Kind& item) {
        if constexpr (std::is_same_v<Kind, PersistIncarnation>) {
          state_->persist_incarnation(core_->now(), item.incarnation);
        } else if constexpr (std::is_same_v<Kind, PersistTold>) {
          state_->persist_announcement(item.told);
        } else if constexpr (std::is_same_v<Kind, ReportClone>) {
          network_->execute(item);
        } else if constexpr (Executes<TransferLinks, Kind>) {
          network_->links().execute(item);
        } else {
          content_->commands().execute(item);
        }
      },
      command);
}

asio::awaitable<void> Daemon::upkeep() {
  asio::steady_timer timer(*context_);
  for (;;) {
    timer.expires_after(upkeep_interval);
    const auto [stopped] = co_await timer.async_wait(no_throw);
    if (stopped) co_return;
    jobs_->upkeep();
    content_jobs_->upkeep();
    content_->provenance().upkeep();
    content_->lookups().upkeep();
    discovery_->upkeep();
    network_->upkeep();
  }
}

}  // namespace waggle::node
