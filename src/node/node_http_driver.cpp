// The daemon's HTTP side: content and who may have it, the mirror's listeners, the operator's.
#include "http/callback_gate_driver.hpp"
#include "mirror/overlaybd/blob_url.hpp"
#include "node/config/settings_driver.hpp"
#include "node/error.hpp"
#include "node/node_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <thread>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr Duration held_time_max = std::chrono::seconds(3);
constexpr unsigned lanes_max = 4;  ///< a link of 100 Gb/s is full before
constexpr Duration ready_look = std::chrono::milliseconds(10);

}  // namespace

void NodeDriver::open_content() {
  const Config& config = config_.config;
  const auto executor = context_.get_executor();
  upstream_ = std::make_unique<mirror::UpstreamDriver>(executor, upstream_settings(config_));
  upstream_->on_failure([](const mirror::UpstreamFailure& failure) {
    const bool is_normal = failure.kind == mirror::UpstreamFailure::Kind::credential_needed;
    if (is_normal) return spdlog::info("{}", failure.description());
    spdlog::warn("{}; {}", failure.description(), failure.remedy());
  });
  for (const auto& problem : upstream_->settings_problems()) spdlog::warn("{}", problem);
  upstream_->on_pause([this](const std::string& origin, std::uint64_t credential, Duration left) {
    input([&](TimePoint at, transfer::Exchange& exchange) {
      exchange.host_paused(at, origin, credential, left);
    });
  });
  const CoreInput core_input = [this](const auto& apply) { input(apply); };
  fetches_ = std::make_unique<FetchDriver>(executor, *upstream_, *payload_, metrics_, download_,
                                           core_input);
  const auto distributor_input = [this](const std::function<void(TimePoint)>& apply) {
    apply(now());
    pump();
  };
  local_ = std::make_unique<LocalBlobs>(
      executor, LocalBlobs::Deps{*distributor_, *payload_, *store_, metrics_, distributor_input});
  content_ = std::make_unique<ContentDriver>(
      executor, config.mirror, config.cluster.name,
      ContentDeps{*distributor_, *payload_, *local_, *fetches_, *upstream_, metrics_, core_input,
                  [this] { return now(); }, wall_ms});
  if (config.mirror.access == "challenge")
    access_ = std::make_unique<mirror::AccessDriver>(executor, *upstream_);
}

void NodeDriver::open_mirror() {
  const Config::Mirror& config = config_.config.mirror;
  const auto tell = [this](ops::Protocol protocol) {
    return [this, protocol](const mirror::ServedRequest& request) { served(protocol, request); };
  };
  oci_ = std::make_unique<mirror::OciHandler>(
      *content_, mirror::OciConfig{config.default_registry, config.first_byte,
                                   tell(ops::Protocol::oci), access_.get(), upstream_.get()});
  blobs_ = std::make_unique<mirror::BlobsHandler>(
      *content_,
      mirror::BlobsConfig{config.first_byte, tell(ops::Protocol::overlaybd), access_.get()});
  mirror::HttpServerConfig server;
  server.allow = config.allow;
  // Where each caller needs a permission of its own, each request goes through the handler.
  // Half of the processors at most: the clients are on this machine, and need theirs.
  if (!access_)
    server.file_lanes = std::clamp(std::thread::hardware_concurrency() / 2, 1U, lanes_max);
  server.error_body = mirror::OciHandler::error_body;
  mirror_server_ = std::make_unique<mirror::HttpServer>(
      context_.get_executor(), server, [this](mirror::HttpExchange& exchange) {
        const std::string& target = exchange.request().target;
        if (mirror::is_blobs_target(target)) return blobs_->handle(exchange);
        // Proves to `waggle doctor` that this port is ours.
        if (target.starts_with("/livez?") || target == "/livez") return serve_livez(exchange);
        return oci_->handle(exchange);
      });
  listen(*mirror_server_, "mirror.bind", config.bind);
}

void NodeDriver::open_ops() {
  const Config::Ops& config = config_.config.ops;
  mirror::HttpServerConfig server;
  server.allow_all = true;
  server.error_body = [](unsigned status, std::string_view message) {
    return ops::error_body("HTTP_" + std::to_string(status), message, "");
  };
  ops_server_ = std::make_unique<mirror::HttpServer>(
      context_.get_executor(), server,
      [this](mirror::HttpExchange& exchange) { return serve_ops(exchange); });
  listen(*ops_server_, "ops.bind", config.bind);
  if (!config.socket.empty()) {
    make_parent_directory(config.socket);
    if (const auto bound = ops_server_->listen_unix(config.socket, 0660); !bound) {
      throw StartError(1,
                       "cannot bind ops.socket " + config.socket + ": " + bound.error().message());
    }
  }
  for (const auto& address : inherited_.unused()) {
    spdlog::warn(
        "the service manager passed on {}, which neither mirror.bind nor ops.bind names: closed",
        address);
  }
  inherited_ = {};
}

void NodeDriver::listen(mirror::HttpServer& server, const char* key,
                        const std::vector<std::string>& entries) {
  for (const auto& endpoint : bind_endpoints(config_, key, entries)) {
    if (const auto inherited = inherited_.take(endpoint)) {
      held_listeners_.push_back({&server, Descriptor(*inherited)});
    } else if (const auto bound = server.listen(endpoint); !bound) {
      throw StartError(1, std::string("cannot bind ") + key + " " + endpoint.to_string() + ": " +
                              bound.error().message());
    }
  }
}

// Clients of the waggled before this one wait at its listening sockets: a 404 would send them
// upstream, when a moment later they can be served.
asio::awaitable<void> NodeDriver::open_held_listeners() {
  asio::steady_timer look(context_);
  const TimePoint latest = now() + held_time_max;
  while (!ready() && now() < latest) {
    look.expires_after(ready_look);
    if (const auto [stopped] = co_await look.async_wait(no_throw); stopped) co_return;
  }
  for (auto& [server, listener] : std::exchange(held_listeners_, {})) {
    if (const auto adopted = server->adopt(listener.release()); !adopted)
      spdlog::error("cannot use a listening socket of the service manager: {}",
                    adopted.error().message());
  }
}

}  // namespace waggle::node
