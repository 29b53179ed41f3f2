// Builds the mirror from its configuration, routes its requests, and records them.
#include "node/mirror_server_driver.hpp"

#include "mirror/overlaybd/blob_url.hpp"
#include "node/activity/request_recorder_driver.hpp"
#include "node/blobs/fetch_driver.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/system/error.hpp"
#include "node/system/log_driver.hpp"

#include <string>
#include <utility>

namespace waggle::node {
namespace {

bool checks_each_caller(const Config::Mirror& config) { return config.access == "challenge"; }

mirror::RegistryClientConfig registry_client_config(const Config::Mirror& config,
                                                    const MirrorServer::Deps& deps) {
  ops::Metrics& metrics = deps.metrics;
  mirror::RegistryClientConfig client;
  if (config.tags == "peers") client.tags = mirror::TagMode::peers;
  if (config.tags == "off") client.tags = mirror::TagMode::off;
  client.lookups = &deps.lookups;
  client.store = &deps.store;
  // In challenge mode the node fetches with the credential that the client has proven.
  client.node_credentials_first = !checks_each_caller(config);
  client.on_head = [&metrics](const Result<mirror::UpstreamHead>& head) {
    count_answer(metrics, head);
  };
  client.warn = [](const std::string& line) { logger(LogModule::mirror).warn("{}", line); };
  return client;
}

mirror::HttpServerConfig mirror_http_config(const Config::Mirror& config, std::size_t workers) {
  mirror::HttpServerConfig server;
  server.on_handler_error = log_handler_error;
  server.allow = config.allow;
  add_sendfile_workers(server, workers);
  // Their answers to repeated requests bypass the handlers, and so the access check.
  server.lanes_answer_repeats = !checks_each_caller(config);
  server.error_body = mirror::OciHandler::error_body;
  if (!add_certificate(server, config, LogModule::mirror))
    throw StartError(2, "mirror.tls_cert and mirror.tls_key are not a usable pair");
  return server;
}

}  // namespace

MirrorServer::MirrorServer(const boost::asio::any_io_executor& executor,
                           const Config::Mirror& config, const Deps& deps,
                           mirror::HttpHandler livez)
    : registries_(executor, deps.upstream, deps.names, registry_client_config(config, deps)),
      access_(checks_each_caller(config) ? &deps.access : nullptr),
      oci_(deps.store, registries_, deps.lookups,
           {config.default_registry, config.first_byte,
            request_recorder(ops::Protocol::oci, deps.metrics, deps.activity), access_,
            &deps.upstream, config.on_miss != "not_found", config.tags != "off",
            deps.identity.seed(), [this] { return server_.endpoints(); }, config.login_registry,
            deps.token_secret}),
      blobs_(deps.store, deps.upstream,
             {config.first_byte,
              request_recorder(ops::Protocol::overlaybd, deps.metrics, deps.activity), access_,
              deps.shared, config.signature_parameters, &deps.storage}),
      server_(executor, mirror_http_config(config, deps.workers),
              [this, livez = std::move(livez)](mirror::HttpExchange& exchange) {
                const std::string& target = exchange.request().target;
                if (mirror::is_blobs_target(target)) return blobs_.handle(exchange);
                if (target.starts_with("/livez?") || target == "/livez") return livez(exchange);
                return oci_.handle(exchange);
              }) {}

}  // namespace waggle::node
