// The wiring of the content path.
#include "node/content_path_driver.hpp"

#include "cache/io/content_store_driver.hpp"
#include "mirror/access_driver.hpp"
#include "mirror/oci/oci_driver.hpp"
#include "mirror/overlaybd/blob_url.hpp"
#include "mirror/overlaybd/blobs_driver.hpp"
#include "node/blobs/content_driver.hpp"
#include "node/config/settings_driver.hpp"
#include "node/content_commands_driver.hpp"
#include "node/core_loop_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <functional>
#include <thread>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr std::size_t default_workers_max = 4;
constexpr unsigned sendfile_workers_max = 4;  ///< enough to fill a link of 100 Gb/s

/// Opens blobs in containerd's content store; empty if none is configured.
PayloadDriver::BlobOpener containerd_opener(const std::string& root) {
  if (root.empty()) return {};
  return
      [root](const Digest& digest) { return cache::ContentStoreDriver::open_blob(root, digest); };
}

}  // namespace

ContentPath::ContentPath(asio::any_io_executor executor, const ConfigResult& config, CoreLoop& core,
                         cache::StoreDriver& store, ops::Metrics& metrics)
    : executor_(std::move(executor)), config_(config), core_(core), metrics_(metrics) {
  payload_ = std::make_unique<PayloadDriver>(
      executor_, store, worker_count(),
      containerd_opener(config.config.cache.containerd_content_store));
  const auto distributor_input = [&core](const std::function<void(TimePoint)>& apply) {
    apply(core.now());
    core.pump();
  };
  local_ = std::make_unique<LocalBlobs>(
      executor_,
      LocalBlobs::Deps{core.distributor(), *payload_, store, metrics, distributor_input});
}

ContentPath::~ContentPath() = default;

std::size_t ContentPath::worker_count() const {
  const std::size_t configured = config_.config.transfer.threads;
  const std::size_t cpus = std::max(1U, std::thread::hardware_concurrency());
  return configured != 0 ? configured : std::min(cpus, default_workers_max);
}

void ContentPath::open(std::shared_ptr<RateLimit> download_limit, mirror::HttpHandler livez) {
  const Config& config = config_.config;
  open_upstream();
  const CoreInput input = [this](const auto& apply) { core_.input(apply); };
  fetches_ = std::make_unique<FetchDriver>(executor_, *upstream_, *payload_, metrics_,
                                           std::move(download_limit), input);
  content_ = std::make_unique<ContentDriver>(
      executor_, config.mirror, config.cluster.name,
      ContentDeps{core_.distributor(), *payload_, *local_, *fetches_, *upstream_, metrics_, input,
                  [this] { return core_.now(); }, wall_ms});
  commands_ = std::make_unique<ContentCommands>(core_, *payload_, *local_, *upstream_, *fetches_,
                                                *content_);
  if (config.mirror.access == "challenge")
    access_ = std::make_unique<mirror::AccessDriver>(executor_, *upstream_);
  open_mirror(std::move(livez));
}

void ContentPath::open_upstream() {
  upstream_ = std::make_unique<mirror::UpstreamDriver>(executor_, upstream_settings(config_));
  upstream_->on_failure([](const mirror::UpstreamFailure& failure) {
    const bool is_normal = failure.kind == mirror::UpstreamFailure::Kind::credential_needed;
    if (is_normal) return spdlog::info("{}", failure.description());
    spdlog::warn("{}; {}", failure.description(), failure.remedy());
  });
  for (const auto& problem : upstream_->settings_problems()) spdlog::warn("{}", problem);
  upstream_->on_pause([this](const std::string& origin, std::uint64_t credential, Duration left) {
    core_.input([&](TimePoint at, transfer::Exchange& exchange) {
      exchange.host_paused(at, origin, credential, left);
    });
  });
}

void ContentPath::open_mirror(mirror::HttpHandler livez) {
  const Config::Mirror& config = config_.config.mirror;
  const auto recorder = [this](ops::Protocol protocol) {
    return [this, protocol](const mirror::ServedRequest& request) {
      record_request(protocol, request);
    };
  };
  oci_ = std::make_unique<mirror::OciHandler>(
      *content_, mirror::OciConfig{config.default_registry, config.first_byte,
                                   recorder(ops::Protocol::oci), access_.get(), upstream_.get()});
  blobs_ = std::make_unique<mirror::BlobsHandler>(
      *content_,
      mirror::BlobsConfig{config.first_byte, recorder(ops::Protocol::overlaybd), access_.get()});
  mirror::HttpServerConfig server;
  server.allow = config.allow;
  // Sendfile workers bypass the handlers, so they are off when each request needs an access check.
  // They take at most half of the processors, because the clients run on this machine too.
  if (!access_) {
    server.file_lanes =
        std::clamp(std::thread::hardware_concurrency() / 2, 1U, sendfile_workers_max);
  }
  server.error_body = mirror::OciHandler::error_body;
  server_ = std::make_unique<mirror::HttpServer>(
      executor_, server, [this, livez = std::move(livez)](mirror::HttpExchange& exchange) {
        const std::string& target = exchange.request().target;
        if (mirror::is_blobs_target(target)) return blobs_->handle(exchange);
        if (target.starts_with("/livez?") || target == "/livez") return livez(exchange);
        return oci_->handle(exchange);
      });
}

void ContentPath::record_request(ops::Protocol protocol, const mirror::ServedRequest& request) {
  metrics_.count_request(protocol, request.status, request.first_byte.value_or(request.duration),
                         request.duration, request.times);
  if (request.cut) {
    if (const auto more = log_limiter_.admit(core_.now(), LogSite::cut_response)) {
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

mirror::ContentSource& ContentPath::source() { return *content_; }

void ContentPath::relay_moved() { fetches_->relay_moved(); }

void ContentPath::set_image_names(const std::vector<NamedImage>& images) {
  content_->set_image_names(images);
}

std::map<Digest, std::set<std::string>> ContentPath::names() const { return content_->names(); }

std::string ContentPath::repository_of(const Digest& digest) const {
  return content_->place_of(digest);
}

void ContentPath::refuse_new_downloads() { content_->set_draining(); }

std::size_t ContentPath::open_readers() const { return content_->open_readers(); }

asio::awaitable<void> ContentPath::stop(Duration grace) {
  co_await server_->stop(grace);
  fetches_->stop();
}

}  // namespace waggle::node
