// Start-up, the pump, and the loops of the daemon. What the operator's API answers is in
// node_api_driver.cpp.
#include "node/node_driver.hpp"

#include "base/crypto/sha256_lanes.hpp"
#include "base/io/async_driver.hpp"
#include "node/config/settings_driver.hpp"
#include "node/error.hpp"
#include "node/join/address_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/notify_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <spdlog/spdlog.h>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/redirect_error.hpp>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <thread>
#include <utility>

#include <unistd.h>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr Duration upkeep_interval = std::chrono::seconds(5);
constexpr Duration kubernetes_interval = std::chrono::seconds(1);
/// Pods that start together appear behind their service's name one by one. During this time a name
/// that resolves to this node only does not show that the node is meant to be alone.
constexpr Duration names_settle_time = std::chrono::seconds(10);
constexpr Duration drain_time_max = std::chrono::seconds(7);
/// Who connects while the service manager holds the listening socket waits for the next waggled, so
/// that must come soon. Streams that are cut go on there, at their next byte.
constexpr Duration handover_time_max = std::chrono::seconds(2);
constexpr Duration quiet_time = std::chrono::milliseconds(200);  ///< between two pieces
constexpr Duration drain_look = std::chrono::milliseconds(20);
constexpr Duration last_answers = std::chrono::milliseconds(500);
constexpr Duration leave_time = std::chrono::milliseconds(300);
constexpr std::size_t pool_threads_max = 4;

std::string host_name() {
  std::array<char, 256> name{};
  if (::gethostname(name.data(), name.size() - 1) != 0) return "waggle";
  return std::string(name.data()).substr(0, limits::node_name_bytes_max);
}

/// What peerd's words mean in extents: so many requests of so many bytes under way.
std::uint32_t extents_ahead(const Config::Mirror& mirror) {
  constexpr std::uint64_t most = 16;
  const std::uint64_t chunk = std::min<std::uint64_t>(mirror.prefetch_chunk, limits::extent_bytes);
  const std::uint64_t bytes = chunk * std::min<std::uint64_t>(mirror.prefetch_workers, 1024);
  return static_cast<std::uint32_t>(
      std::clamp<std::uint64_t>(bytes / limits::extent_bytes, 1, most));
}

gossip::BroadcastMode broadcast_mode(const std::string& name) {
  if (name == "relay") return gossip::BroadcastMode::relay;
  if (name == "unicast") return gossip::BroadcastMode::unicast;
  if (name == "multicast") return gossip::BroadcastMode::multicast;
  return gossip::BroadcastMode::automatic;
}

// Without destructors: answers under way are coroutines that the io_context would destroy after the
// drivers that they use. The cache needs no farewell, as after `kill -9`.
[[noreturn]] void exit_at_once(const Config& config, int code) {
  if (!config.ops.socket.empty()) ::unlink(config.ops.socket.c_str());
  std::_Exit(code);
}

}  // namespace

NodeDriver::NodeDriver(ConfigResult config, ConfigLoader loader)
    : config_(std::move(config)), loader_(std::move(loader)) {
  if (config_.config.node.name.empty()) config_.config.node.name = host_name();
  open_store();
  open_cluster();
  open_content();
  open_mirror();
  open_ops();
  recover_content();
}

NodeDriver::~NodeDriver() {
  // Sockets first: their callbacks refer to everything else.
  mirror_server_.reset();
  ops_server_.reset();
  if (tcp_) tcp_->stop();
  tcp_.reset();
  multicast_.reset();
  udp_.reset();
  other_store_.reset();
  warm_.reset();
  verify_.reset();
  hints_driver_.reset();
  kubernetes_.reset();
  if (!config_.config.ops.socket.empty()) ::unlink(config_.config.ops.socket.c_str());
}

TimePoint NodeDriver::now() const {
  return TimePoint(
      std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - started_));
}

void NodeDriver::open_store() {
  const std::string& data_dir = config_.config.node.data_dir;
  auto store = cache::StoreDriver::open(data_dir);
  if (!store) {
    fail_key(config_, "node.data_dir", "cannot use " + data_dir + ": " + store.error().message());
  }
  store_ = *std::move(store);
  identity_ = load_identity(data_dir, random_);
  const auto disk = store_->disk_stats();
  if (!disk)
    throw StartError(1, "cannot read the size of the file system of " + data_dir + ": " +
                            disk.error().message());
  disk_free_bytes_ = disk->free_bytes;
  cache_quota_bytes_ = config_.config.cache.max_bytes.resolve(disk->total_bytes);
  PayloadDriver::BlobOpener other_store;
  if (const std::string& root = config_.config.cache.containerd_content_store; !root.empty()) {
    other_store = [root](const Digest& digest) {
      return cache::ContentStoreDriver::open_blob(root, digest);
    };
  }
  payload_ = std::make_unique<PayloadDriver>(context_.get_executor(), *store_, pool_threads(),
                                             std::move(other_store));
}

std::size_t NodeDriver::pool_threads() const {
  const std::size_t wanted = config_.config.transfer.threads;
  const std::size_t cpus = std::max(1U, std::thread::hardware_concurrency());
  return wanted != 0 ? wanted : std::min(cpus, pool_threads_max);
}

void NodeDriver::open_cluster() {
  const Config& config = config_.config;
  keys_ = load_keys(config.cluster.key_files, config_.place_of("cluster.key_files"));
  key_names_ = names_of(keys_);
  bound_ = bind_endpoints(config_, "cluster.bind", config.cluster.bind);
  std::vector<Endpoint> addresses;
  for (const auto& entry : config.cluster.join) {
    // Malformed ones have ended the start.
    hints_.push_back(std::get<JoinHint>(parse_join_hint(entry)));
    const JoinHint::Kind kind = hints_.back().kind;
    if (kind == JoinHint::Kind::address || kind == JoinHint::Kind::multicast)
      addresses.push_back(hints_.back().endpoint);
  }
  groups_ = multicast_groups(hints_, config.cluster.broadcast == "multicast", bound_);
  DistributorConfig core;
  core.gossip.cluster_name = config.cluster.name;
  core.gossip.keys = keys_;
  for (const auto& entry : config.cluster.advertise) {
    const auto endpoint = Endpoint::parse(entry);
    if (!endpoint) fail_key(config_, "cluster.advertise", "'" + entry + "' is not address:port");
    core.gossip.advertise.push_back(*endpoint);
  }
  addresses_.emplace(AddressWatch::Settings{config.cluster.bind, core.gossip.advertise, addresses},
                     bound_);
  core.gossip.advertise = addresses_->current().advertised;
  core.gossip.name = config.node.name;
  core.gossip.zone = config.node.zone;
  core.gossip.packet_bytes = config.cluster.packet_bytes;
  core.gossip.broadcast = broadcast_mode(config.cluster.broadcast);
  if (!groups_.empty()) core.gossip.multicast_group = groups_.front();
  core.gossip.join_by_multicast = std::any_of(hints_.begin(), hints_.end(), [](const auto& hint) {
    return hint.kind == JoinHint::Kind::multicast;
  });
  core.gossip.incarnation = next_incarnation(config.node.data_dir, wall_ms());
  auto told = ToldLogFile::open(config.node.data_dir, config.cluster.name);
  if (!told) {
    throw StartError(1, "cannot use " + config.node.data_dir + "/told: " + told.error().message());
  }
  told_.emplace(*std::move(told));
  core.gossip.told = told_->log();
  std::array<std::byte, 8> seed{};
  random_.fill(seed);
  core.gossip.seed = load_le<std::uint64_t>(seed);
  core.exchange.cluster_name = config.cluster.name;
  core.exchange.incarnation = core.gossip.incarnation;
  core.exchange.seed = mix_seed(core.gossip.seed);
  core.exchange.upstream_allowed = config.mirror.on_miss == "fetch";
  core.exchange.reports_sent_blocks = true;
  core.exchange.relays = config.transfer.relay;
  core.exchange.mesh_members = config.transfer.mesh_members;
  core.exchange.hash_lanes = sha256_lanes();
  core.exchange.extents_ahead_max = extents_ahead(config.mirror);
  core.exchange.in_flight_per_host = static_cast<std::uint32_t>(config.upstream.in_flight_per_host);
  core.cache_quota_bytes = cache_quota_bytes_;
  const auto disk = store_->disk_stats();
  core.double_copy_max = config.cache.containerd_own_copy;
  core.eviction.min_free_bytes = config.cache.min_free.resolve(disk ? disk->total_bytes : 0);
  distributor_ = std::make_unique<Distributor>(core, *identity_, random_, now());

  open_sockets();
  open_hints();
}

void NodeDriver::open_hints() {
  std::array<std::byte, 8> seed{};
  random_.fill(seed);
  HintsDeps deps;
  deps.now = [this] { return now(); };
  deps.alone = [this] { return distributor_->gossip().live().size() <= 1; };
  deps.own = [this] { return own_endpoints(bound_); };
  deps.apply = [this](HintList list) {
    distributor_->set_hints(now(), std::move(list.endpoints), list.more_expected);
    pump();
  };
  kubernetes_ = std::make_unique<KubernetesDriver>(context_.get_executor(),
                                                   config_.config.kubernetes, deps.alone);
  deps.ask_service = [this](const HintQuery& query, auto answer, auto changed) {
    kubernetes_->ask_service(query, std::move(answer), std::move(changed));
  };
  hints_driver_ = std::make_unique<HintsDriver>(context_.get_executor(), hints_,
                                                load_le<std::uint64_t>(seed), std::move(deps));
}

void NodeDriver::recover_content() {
  auto recovered = store_->recover();
  if (!recovered) throw StartError(1, "cannot read the store: " + recovered.error().message());
  // The order of last use survives as the order of insertion at the start of time.
  std::sort(recovered->blobs.begin(), recovered->blobs.end(),
            [](const auto& a, const auto& b) { return a.last_use < b.last_use; });
  TimePoint order{};
  for (const auto& blob : recovered->blobs) {
    distributor_->content_found(now(), blob.digest, blob.size, order += Duration{1}, blob.pinned);
    if (!blob.size_is_proven && blob.digest.algorithm() == DigestAlgorithm::sha256)
      unproven_.push_back({blob.digest, blob.size});
  }
  distributor_->store_scanned(now());
  pins_ = std::make_unique<PinsDriver>(
      context_.get_executor(), payload_->committers(), *store_,
      [this](const Digest& digest, bool pinned) { distributor_->set_pinned(digest, pinned); });
  pins_->load(recovered->pins);
  for (auto& partial : recovered->partials) {
    // Every chunk is here, only the commit was missing.
    if (partial.held.all()) unfinished_.push_back({partial.digest, partial.origin});
    distributor_->partial_found(partial.digest, partial.origin, partial.size,
                                std::move(partial.held), order += Duration{1});
  }
  if (!recovered->blobs.empty() || !recovered->partials.empty()) {
    spdlog::info("store holds {} blobs and {} partial downloads", recovered->blobs.size(),
                 recovered->partials.size());
  }
}

void NodeDriver::watch_other_store() {
  const std::string& root = config_.config.cache.containerd_content_store;
  if (root.empty()) return;
  cache::ContentStoreDriver::Callbacks callbacks;
  callbacks.found = [this](const Digest& digest, std::uint64_t size) {
    const auto proven = store_->proven_size(digest);
    if (proven ? size != *proven : (size == 0) != (digest == sha256_of({}))) {
      return spdlog::error(
          "blob {} has the wrong size in containerd's store; not serving it from there",
          digest.to_string());
    }
    distributor_->other_store_found(now(), digest, size);
    pump();
  };
  callbacks.lost = [this](const Digest& digest) {
    payload_->forget_blob(digest);
    distributor_->other_store_lost(now(), digest);
    pump();
  };
  callbacks.state = [root](const std::string& problem) {
    if (problem.empty()) return spdlog::info("sharing what lies in {}", root);
    spdlog::warn("cannot share containerd's content in {}: {}", root, problem);
  };
  other_store_ = std::make_unique<cache::ContentStoreDriver>(
      context_.get_executor(), payload_->workers(), root, std::move(callbacks));
  other_store_->start();
}

void NodeDriver::ask_for_image_names() {
  const Config::Cache& config = config_.config.cache;
  if (config.containerd_images.empty()) return;
  if (!ImageNamesDriver::is_built_in()) {
    spdlog::warn("cache.containerd.images: this build cannot ask containerd (no gRPC): left out");
    return;
  }
  ImageNamesDriver::Callbacks callbacks;
  callbacks.images = [this](const std::vector<NamedImage>& images) {
    content_->set_image_names(images);
  };
  callbacks.state = [socket = config.containerd_images](const std::string& problem) {
    if (problem.empty()) return spdlog::info("names of images come from {}", socket);
    spdlog::warn("cannot ask {} for names of images: {}", socket, problem);
  };
  image_names_ =
      std::make_unique<ImageNamesDriver>(context_.get_executor(), config.containerd_images,
                                         config.containerd_namespace, std::move(callbacks));
}

int NodeDriver::run() {
  signals_.add(SIGTERM);
  signals_.add(SIGINT);
  signals_.add(SIGHUP);
  asio::co_spawn(context_, wait_timer(), asio::detached);
  hints_driver_->start();
  asio::co_spawn(context_, upkeep(), asio::detached);
  asio::co_spawn(context_, follow_addresses(), asio::detached);
  if (kubernetes_->has_events()) asio::co_spawn(context_, tell_kubernetes(), asio::detached);
  if (const auto interval = watchdog_interval()) {
    asio::co_spawn(context_, pet_watchdog(*interval), asio::detached);
  }
  asio::co_spawn(context_, wait_signals(), asio::detached);
  is_activated_ = !held_listeners_.empty();
  if (is_activated_) asio::co_spawn(context_, open_held_listeners(), asio::detached);
  watch_other_store();
  ask_for_image_names();
  open_cache_jobs();
  distributor_->disk_free(now(), disk_free_bytes_);
  for (const auto& key : unfinished_) (void)distributor_->open(now(), key);
  pump();
  spdlog::info("waggled {} is up: node {} ({}), cluster {}", WAGGLE_VERSION,
               config_.config.node.name, identity_->node_id().short_string(),
               config_.config.cluster.name);
  notify_service_manager("READY=1");
  try {
    context_.run();
  } catch (const std::exception& error) {
    spdlog::critical("cannot go on: {}; the cache is kept for the next start", error.what());
    exit_at_once(config_.config, 1);
  }
  return 0;
}

void NodeDriver::input(const std::function<void(TimePoint, transfer::Exchange&)>& apply) {
  const TimePoint at = now();
  apply(at, distributor_->exchange());
  distributor_->settle(at);
  pump();
}

void NodeDriver::pump() {
  if (pumping_) return;  // called from inside a command: the loop below takes what it brought
  pumping_ = true;
  for (bool moved = true; moved;) {
    moved = false;
    while (auto transmit = distributor_->poll_transmit()) {
      udp_->send(transmit->to, transmit->datagram);
      moved = true;
    }
    while (auto command = distributor_->poll_command()) {
      execute(*std::move(command));
      moved = true;
    }
  }
  pumping_ = false;
  const auto deadline = distributor_->poll_timeout();
  const auto wake =
      deadline ? started_ + deadline->time_since_epoch() : asio::steady_timer::time_point::max();
  if (timer_.expiry() != wake) timer_.expires_at(wake);
}

void NodeDriver::served(ops::Protocol protocol, const mirror::ServedRequest& request) {
  metrics_.count_request(protocol, request.status, request.first_byte.value_or(request.duration),
                         request.duration, request.times);
  if (request.cut) {
    if (const auto more = log_limiter_.admit(now(), LogSite::cut_response)) {
      spdlog::warn("cut {} after {} bytes{}", loggable(request.target), request.body_bytes,
                   suppressed_note(*more));
    }
  }
  if (!spdlog::should_log(spdlog::level::debug)) return;
  spdlog::debug("{} {} -> {} {} bytes{} in {:.3f} s{}", request.method, loggable(request.target),
                request.status, request.body_bytes, request.cut ? " (cut)" : "",
                to_seconds(request.duration),
                request.times > 1 ? fmt::format(", the mean of {}", request.times) : "");
}

asio::awaitable<void> NodeDriver::wait_timer() {
  while (!context_.stopped()) {
    const auto [error] = co_await timer_.async_wait(no_throw);
    // A cancelled wait means that pump() moved the deadline.
    if (!error) {
      distributor_->handle_timeout(now());
      pump();
      if (timer_.expiry() <= std::chrono::steady_clock::now())
        timer_.expires_after(std::chrono::milliseconds(1));
    }
  }
}

asio::awaitable<void> NodeDriver::tell_kubernetes() {
  asio::steady_timer timer(context_);
  for (;;) {
    const gossip::Gossip& gossip = distributor_->gossip();
    const bool names_settle = hints_driver_->has_names() && now() < TimePoint(names_settle_time);
    kubernetes_->see(now(), {.others = std::max<std::size_t>(gossip.live().size(), 1) - 1,
                             .ready = ready(),
                             .expects_others = gossip.expects_members() || names_settle,
                             .from_peers = metrics_.peer_bytes()});
    timer.expires_after(kubernetes_interval);
    const auto [stopped] = co_await timer.async_wait(no_throw);
    if (stopped) co_return;
  }
}

asio::awaitable<void> NodeDriver::upkeep() {
  for (;;) {
    upkeep_timer_.expires_after(upkeep_interval);
    const auto [stopped] = co_await upkeep_timer_.async_wait(no_throw);
    if (stopped) co_return;
    local_->sweep();
    pins_->restore();
    if (const auto disk = store_->disk_stats()) {
      disk_free_bytes_ = disk->free_bytes;
      distributor_->disk_free(now(), disk_free_bytes_);
      pump();
    }
    hints_driver_->note_members();
    early_frames_.expire(now());
    log_versions();
  }
}

void NodeDriver::log_versions() {
  const unsigned version = distributor_->gossip().cluster_version();
  const std::size_t incompatible = distributor_->gossip().stats().incompatible;
  if (version != std::exchange(logged_version_, static_cast<std::uint8_t>(version))) {
    spdlog::info("protocol version {} is what every member speaks", version);
  }
  if (incompatible > std::exchange(logged_incompatible_, incompatible)) {
    spdlog::warn("{} members share no protocol version with this node: they are only probed",
                 incompatible);
  }
}

asio::awaitable<void> NodeDriver::pet_watchdog(Duration interval) {
  asio::steady_timer timer(context_);
  for (;;) {
    timer.expires_after(interval);
    const auto [stopped] = co_await timer.async_wait(no_throw);
    if (stopped) co_return;
    notify_service_manager("WATCHDOG=1");
  }
}

asio::awaitable<void> NodeDriver::wait_signals() {
  for (;;) {
    const auto [error, signal] = co_await signals_.async_wait(no_throw);
    if (error) co_return;
    if (signal == SIGHUP) {
      const ops::ReloadResult result = reload(false);
      if (result.outcome != ops::ReloadResult::Outcome::done)
        spdlog::error("reload: {}; the running configuration stays", result.problem);
      continue;
    }
    if (draining_) {
      spdlog::warn("second signal: leaving at once");
      exit_at_once(config_.config, 0);
    }
    drain();
  }
}

void NodeDriver::drain() {
  if (draining_) return;
  draining_ = true;
  asio::co_spawn(context_, shut_down(), asio::detached);
}

// New connections go on being taken, where no next waggled waits for them: clients that fetch a
// blob in pieces open one for each.
asio::awaitable<void> NodeDriver::readers_done(TimePoint latest) {
  asio::steady_timer look(context_);
  for (TimePoint busy = now(); now() < latest && now() - busy < quiet_time;) {
    if (content_->open_readers() > 0) busy = now();
    look.expires_after(drain_look);
    (void)co_await look.async_wait(no_throw);
  }
}

asio::awaitable<void> NodeDriver::shut_down() {
  spdlog::info("draining");
  notify_service_manager("STOPPING=1");
  // What is begun now the next waggled goes on with, where it takes over the socket.
  if (!is_activated_) content_->set_draining();
  distributor_->drain(now());
  pump();
  if (!is_activated_) co_await readers_done(now() + drain_time_max);
  co_await mirror_server_->stop(is_activated_ ? handover_time_max : last_answers);
  fetches_->stop();
  distributor_->leave(now());
  pump();
  // The departure is sent; a moment lets the kernel take it and peers' last blocks go out.
  asio::steady_timer last(context_, leave_time);
  co_await last.async_wait(no_throw);
  tcp_->stop();
  spdlog::info("left the cluster");
  context_.stop();
}

}  // namespace waggle::node
