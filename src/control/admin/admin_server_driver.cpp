// Translates between HTTP exchanges and ops::handle_api, and serves the web page.
#include "control/admin/admin_server_driver.hpp"

#include "base/io/async_driver.hpp"
#include "control/admin/admin_service_driver.hpp"
#include "control/admin/api_access.hpp"
#include "node/listeners_driver.hpp"
#include "node/system/error.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"
#include "ops/web/web_files.hpp"

#include <boost/url/parse.hpp>
#include <boost/url/url_view.hpp>

#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

mirror::HttpServerConfig admin_server_config() {
  mirror::HttpServerConfig config;
  config.port = mirror::Port::ops;
  config.on_handler_error = log_handler_error;
  config.allow_all = true;  // api_access decides for each request
  config.browsers.serves_own_page = true;
  config.error_body = [](unsigned status, std::string_view message) {
    return ops::error_body("HTTP_" + std::to_string(status), message, "");
  };
  return config;
}

/// The decoded value of a query parameter; empty if the target has none of that name.
std::string query_parameter(const std::string& target, std::string_view name) {
  const auto url = boost::urls::parse_origin_form(target);
  if (!url) return {};
  const auto parameters = url->params();
  const auto found = parameters.find(name);
  return found == parameters.end() ? std::string() : std::string((*found).value);
}

ops::Parameters query_parameters(const std::string& target) {
  ops::Parameters parameters;
  const auto url = boost::urls::parse_origin_form(target);
  if (!url) return parameters;
  for (const auto& parameter : url->params())
    parameters.emplace_back(parameter.key, parameter.value);
  return parameters;
}

asio::awaitable<void> send_web_file(mirror::HttpExchange* exchange, const ops::WebFile* file) {
  ops::ApiResponse response{200, std::string(file->content_type), std::string(file->body)};
  mirror::HttpResponseHead head = api_response_head(response);
  head.headers.emplace_back("Content-Security-Policy", ops::web_content_security_policy);
  head.headers.emplace_back("Cache-Control", "no-cache");  // an upgrade replaces all files at once
  (void)co_await exchange->respond(std::move(head), std::move(response.body));
}

asio::awaitable<void> drain_and_wait(mirror::HttpExchange* exchange, AdminService* service,
                                     bool stays) {
  ops::DrainInfo info = service->drain(stays);
  while (info.state == "running") {
    co_await sleep_for(std::chrono::milliseconds(50));
    if (exchange->client_gone()) co_return;
    info = service->drain_progress();
  }
  ops::ApiResponse response = ops::drain_outcome(info);
  co_await respond(exchange, std::move(response));
}

asio::awaitable<void> cancel_drain(mirror::HttpExchange* exchange, AdminService* service,
                                   ops::ApiRequest api) {
  const std::string problem = co_await service->cancel_drain();
  api.method = "GET";
  ops::ApiResponse response =
      problem.empty()
          ? ops::handle_api(api, *service)
          : ops::api_error(409, "NOT_DONE", "the drain cannot be cancelled: " + problem);
  co_await respond(exchange, std::move(response));
}

void listen_on_socket(mirror::HttpServer& server, const std::string& key, const std::string& path,
                      unsigned mode) {
  make_parent_directory(path);
  if (const auto bound = server.listen_unix(path, mode); !bound)
    throw StartError(1, "cannot bind " + key + " " + path + ": " + bound.error().message() +
                            "; choose a path that waggled may write and no other waggled uses");
}

}  // namespace

AdminServer::AdminServer(const asio::any_io_executor& executor, const ConfigResult& config,
                         Listeners& listeners, AdminService& service)
    : service_(service),
      expose_(config.config.ops.expose),
      server_(executor, admin_server_config(),
              [this](mirror::HttpExchange& exchange) { return serve(exchange, false); }) {
  for (const ops::WebFile& file : ops::web_files()) {
    add_route({"GET", std::string(file.path), ops::ApiRequest::Access::read,
               [&file](mirror::HttpExchange& exchange, const ops::ApiRequest&) {
                 return send_web_file(&exchange, &file);
               }});
  }
  listeners.listen(server_, config, "ops.bind", config.config.ops.bind);
  const Config::Ops& settings = config.config.ops;
  if (!settings.user_socket.empty()) {
    user_server_.emplace(executor, admin_server_config(),
                         [this](mirror::HttpExchange& exchange) { return serve(exchange, true); });
    listen_on_socket(*user_server_, "ops.user_socket", settings.user_socket, 0666);
  }
  if (!settings.socket.empty()) listen_on_socket(server_, "ops.socket", settings.socket, 0660);
}

void AdminServer::identify(const mirror::HttpRequest& request, bool is_user, ops::ApiRequest& api) {
  api.access = is_user ? ops::ApiRequest::Access::user : api_access(request.client, expose_);
  api.caller = {request.uid.value_or(ops::LocalCaller::unknown),
                request.uid == 0U || request.uid == ::geteuid(), is_user};
  if (!is_user && !request.client) return;
  api.redact = service_.redaction();
  if (expose_ == "all") api.redact.show_all_protocols();
}

// The server owns the exchange for as long as these coroutines run.
// NOLINTBEGIN(cppcoreguidelines-avoid-reference-coroutine-parameters)
asio::awaitable<void> AdminServer::serve_livez(mirror::HttpExchange& exchange) {
  const mirror::HttpRequest& request = exchange.request();
  const std::string nonce = query_parameter(request.target, "nonce");
  ops::ApiResponse response = ops::handle_api({request.method, "/livez", nonce}, service_);
  co_await respond(&exchange, std::move(response));
}

asio::awaitable<void> AdminServer::serve(mirror::HttpExchange& exchange, bool is_user) {
  const mirror::HttpRequest& request = exchange.request();
  const std::string path = request.target.substr(0, request.target.find('?'));
  const std::string nonce = query_parameter(request.target, "nonce");
  const std::string what = query_parameter(request.target, "what");
  ops::ApiRequest api{request.method, path, nonce};
  api.what = what;
  api.pin = query_parameter(request.target, "pin") == "true";
  api.force = query_parameter(request.target, "force") == "true";
  api.stay = query_parameter(request.target, "stay") == "true";
  api.parameters = query_parameters(request.target);
  api.authorization = request.header("Authorization");
  identify(request, is_user, api);
  for (const Route& route : routes_) {
    const bool matches = route.path == path && (route.method == request.method ||
                                                (route.method == "GET" && request.is_head()));
    if (!matches || api.access < route.access) continue;
    co_await route.handler(exchange, api);
    co_return;
  }
  // A caller that knows nothing of hand-overs takes success as leave to remove the node.
  if (path == "/api/v1/drain" && request.method == "POST" &&
      api.access == ops::ApiRequest::Access::admin &&
      query_parameter(request.target, "wait") != "false") {
    co_return co_await drain_and_wait(&exchange, &service_, api.stay);
  }
  if (path == "/api/v1/drain" && request.method == "DELETE" &&
      api.access == ops::ApiRequest::Access::admin)
    co_return co_await cancel_drain(&exchange, &service_, api);
  // handle_api cannot wait, so the holders are asked and the doctor's checks run before it.
  if (path == "/api/v1/objects" && api.access != ops::ApiRequest::Access::health) {
    const asio::any_io_executor executor = exchange.executor();
    co_await service_.refresh_objects(executor);
  }
  if (path == "/api/v1/doctor" && request.method == "GET" &&
      api.access != ops::ApiRequest::Access::health) {
    const asio::any_io_executor executor = exchange.executor();
    std::vector<Endpoint> endpoints = server_.endpoints();
    co_await service_.run_doctor(executor, std::move(endpoints));
  }
  if ((request.method == "DELETE" || path == "/api/v1/gc") &&
      api.access == ops::ApiRequest::Access::admin)
    co_await service_.wait_until_removable();
  if (path.starts_with("/api/v1/commands/") && api.parameter("wait") == "true" &&
      api.access != ops::ApiRequest::Access::health)
    co_await service_.wait_for_command(api, request.pid);
  ops::ApiResponse response = ops::handle_api(api, service_);
  co_await respond(&exchange, std::move(response));
}
// NOLINTEND(cppcoreguidelines-avoid-reference-coroutine-parameters)

}  // namespace waggle::node
