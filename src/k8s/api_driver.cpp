// Beast over TLS, with one parser and one read operation, since each takes seconds to compile.
// Certificates are checked against the cluster's CA alone.
#include "k8s/api_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/environment_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/text.hpp"
#include "k8s/error.hpp"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/host_name_verification.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>

#include <openssl/ssl.h>

#include <chrono>
#include <utility>

namespace waggle::k8s {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using Error = boost::system::error_code;
using OnEvent = std::function<bool(std::string_view)>;
using Stream = asio::ssl::stream<beast::tcp_stream>;

constexpr std::uint64_t answer_bytes_max = 16 * 1024 * 1024;
constexpr int watch_seconds = 300;
constexpr auto watch_min =
    std::chrono::seconds(1);  ///< what changes all the time is listed so often

std::string read_line(const std::string& path) {
  const std::string text = read_text_file(path).bytes;
  return text.substr(0, text.find_first_of("\r\n"));
}

Error error_of(unsigned status) {
  if (status >= 200 && status < 300) return {};
  if (status == 401) return K8sError::unauthorized;
  if (status == 403) return K8sError::forbidden;
  if (status == 404) return K8sError::not_found;
  if (status == 409) return K8sError::exists;
  return K8sError::failed;
}

}  // namespace

struct ApiDriver::State {
  State(asio::any_io_executor executor_in, ApiConfig config_in)
      : executor(std::move(executor_in)), config(std::move(config_in)) {}

  [[nodiscard]] std::string request_text(const std::string& method, const std::string& path,
                                         const std::string& body, bool is_watch = false) const {
    std::string text = mirror::request_start(method, path, config.host + ":" + config.port,
                                             "waggled/" WAGGLE_VERSION);
    text += "Accept: application/json";
    if (config.only_metadata)
      text += std::string(";as=PartialObjectMetadata") + (is_watch ? "" : "List") +
              ";g=meta.k8s.io;v=v1";
    text += "\r\nAuthorization: Bearer " + read_line(config.token_file);
    if (!body.empty()) {
      text += method == "PATCH" ? "\r\nContent-Type: application/merge-patch+json"
                                : "\r\nContent-Type: application/json";
      text += "\r\nContent-Length: " + std::to_string(body.size());
    }
    return text + "\r\n\r\n" + body;
  }

  /// Hands over the complete lines of `body`, and removes them. @return false to end the watch
  [[nodiscard]] bool take_events(std::string& body, const OnEvent& on_event) const {
    std::string_view rest = body;
    while (alive && rest.contains('\n')) {
      if (!on_event(mirror::take_until(rest, '\n'))) return false;
    }
    body.erase(0, body.size() - rest.size());
    return alive;
  }

  /// @param on_event  set for a watch
  static asio::awaitable<Result<ApiAnswer>> ask(std::shared_ptr<State> self, std::string request,
                                                OnEvent on_event) {
    const bool is_watch = on_event != nullptr;
    Error error;
    auto token = asio::redirect_error(asio::use_awaitable, error);
    asio::ssl::context trust(asio::ssl::context::tls_client);
    trust.load_verify_file(self->config.ca_file, error);
    if (error) co_return error;
    auto stream = std::make_unique<Stream>(self->executor, trust);
    stream->set_verify_mode(asio::ssl::verify_peer);
    stream->set_verify_callback(asio::ssl::host_name_verification(self->config.host), error);
    auto& lowest = beast::get_lowest_layer(*stream);
    lowest.expires_after(self->config.timeout);
    asio::ip::tcp::resolver resolver(self->executor);
    const auto places =
        co_await resolver.async_resolve(self->config.host, self->config.port, token);
    if (error) co_return error;
    co_await lowest.async_connect(places, token);
    if (error) co_return error;
    ::SSL_set_tlsext_host_name(stream->native_handle(), self->config.host.c_str());
    co_await stream->async_handshake(asio::ssl::stream_base::client, token);
    if (error) co_return error;

    co_await asio::async_write(*stream, asio::buffer(request), token);
    beast::flat_buffer buffer;
    http::response_parser<http::string_body> parser;
    parser.body_limit(is_watch ? UINT64_MAX : answer_bytes_max);
    while (!error && !(is_watch ? parser.is_header_done() : parser.is_done()))
      co_await http::async_read_some(*stream, buffer, parser, token);
    if (error) co_return error;
    const unsigned status = parser.get().result_int();
    if (const auto refused = error_of(status)) co_return refused;
    lowest.expires_after(std::chrono::seconds(watch_seconds) + self->config.timeout);
    while (is_watch && self->take_events(parser.get().body(), on_event) && !parser.is_done()) {
      if (parser.get().body().size() > answer_bytes_max) co_return K8sError::malformed;
      co_await http::async_read_some(*stream, buffer, parser, token);
      if (error == http::error::end_of_stream) break;
      if (error) co_return error;
    }
    co_return ApiAnswer{status, std::move(parser.get().body())};
  }

  static asio::awaitable<void> run(std::shared_ptr<State> self, std::string request,
                                   OnEvent on_event, Callback done) {
    const TimePoint began = steady_now();
    auto answer = co_await ask(self, std::move(request), on_event);
    if (on_event) co_await sleep_for(began + watch_min - steady_now());
    if (self->alive) done(std::move(answer));
  }

  asio::any_io_executor executor;
  ApiConfig config;
  bool alive = true;
};

std::optional<ApiConfig> api_of_this_pod() {
  ApiConfig config;
  config.host = first_variable({"KUBERNETES_SERVICE_HOST"});
  if (config.host.empty()) return std::nullopt;
  if (auto port = first_variable({"KUBERNETES_SERVICE_PORT"}); !port.empty())
    config.port = std::move(port);
  return config;
}

ApiDriver::ApiDriver(asio::any_io_executor executor, ApiConfig config)
    : state_(std::make_shared<State>(std::move(executor), std::move(config))) {}

ApiDriver::~ApiDriver() { state_->alive = false; }

std::string ApiDriver::token() const { return read_line(state_->config.token_file); }

void ApiDriver::async_request(std::string method, std::string path, std::string body,
                              Callback done) {
  spawn(state_->executor,
        State::run(state_, state_->request_text(method, path, body), nullptr, std::move(done)));
}

void ApiDriver::async_watch(std::string path, std::string version,
                            std::function<void(Result<void>)> done) {
  async_events(
      std::move(path) + "&resourceVersion=" + std::move(version),
      [](std::string_view) { return false; }, std::move(done));
}

void ApiDriver::async_events(std::string target, std::function<bool(std::string_view)> on_event,
                             std::function<void(Result<void>)> done) {
  target += "&watch=true&timeoutSeconds=" + std::to_string(watch_seconds);
  const Callback ended = [done = std::move(done)](const Result<ApiAnswer>& answer) {
    done(answer ? Result<void>() : answer.error());
  };
  spawn(state_->executor, State::run(state_, state_->request_text("GET", target, {}, true),
                                     std::move(on_event), ended));
}

}  // namespace waggle::k8s
