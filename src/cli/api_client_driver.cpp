// Beast over a unix or TCP stream; timeouts by the stream's own timer.
#include "cli/api_client_driver.hpp"
#include "http/spawn_driver.hpp"

#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <boost/url/parse.hpp>
#include <boost/url/url_view.hpp>

#include <chrono>
#include <exception>
#include <optional>
#include <utility>

namespace waggle::cli {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using Error = boost::system::error_code;

constexpr std::chrono::seconds call_timeout{10};
/// Three of the daemon's keep-alive intervals.
constexpr std::chrono::seconds stream_silence_max{45};
constexpr std::chrono::milliseconds cancel_check_interval{50};
constexpr std::size_t reply_bytes_max = std::size_t{256} * 1024 * 1024;

struct ApiCall {
  std::string method;
  std::string path;
  std::string authorization{};
  std::string last_event_id{};
  std::function<bool(std::string_view)> take{};  ///< set for a stream
};

template <typename Stream>
asio::awaitable<Result<ApiReply>> exchange(Stream stream, std::string host, const ApiCall* call) {
  Error error;
  auto token = asio::redirect_error(asio::use_awaitable, error);
  http::request<http::empty_body> request(http::string_to_verb(call->method), call->path, 11);
  request.set(http::field::host, host);
  request.set(http::field::user_agent, "waggle/" WAGGLE_VERSION);
  if (!call->authorization.empty()) request.set(http::field::authorization, call->authorization);
  if (call->take) request.set("Last-Event-ID", call->last_event_id);
  request.prepare_payload();
  stream.expires_after(call_timeout);
  co_await http::async_write(stream, request, token);
  if (error) co_return error;
  beast::flat_buffer buffer;
  http::response_parser<http::string_body> parser;
  parser.body_limit(reply_bytes_max);
  while (!parser.is_done()) {
    co_await http::async_read_some(stream, buffer, parser, token);
    if (error) co_return error;
    if (!call->take || !parser.is_header_done() || parser.get().result_int() != 200) continue;
    const std::string piece = std::exchange(parser.get().body(), std::string());
    if (!call->take(piece)) break;
    parser.body_limit(reply_bytes_max);
    stream.expires_after(stream_silence_max);
  }
  co_return ApiReply{parser.get().result_int(), std::move(parser.get().body())};
}

asio::awaitable<Result<ApiReply>> over_unix(std::string socket_path, const ApiCall* call) {
  using Protocol = asio::local::stream_protocol;
  beast::basic_stream<Protocol> stream(co_await asio::this_coro::executor);
  Error error;
  stream.expires_after(call_timeout);
  co_await stream.async_connect(Protocol::endpoint(socket_path),
                                asio::redirect_error(asio::use_awaitable, error));
  if (error) co_return error;
  co_return co_await exchange(std::move(stream), "localhost", call);
}

asio::awaitable<Result<ApiReply>> over_tcp(std::string host, std::string port,
                                           const ApiCall* call) {
  const auto executor = co_await asio::this_coro::executor;
  Error error;
  auto token = asio::redirect_error(asio::use_awaitable, error);
  asio::ip::tcp::resolver resolver(executor);
  const auto endpoints = co_await resolver.async_resolve(host, port, token);
  if (error) co_return error;
  beast::tcp_stream stream(executor);
  stream.expires_after(call_timeout);
  co_await stream.async_connect(endpoints, token);
  if (error) co_return error;
  co_return co_await exchange(std::move(stream), host, call);
}

Result<ApiReply> run_call(const std::string& api, ApiCall call,
                          const std::function<bool()>& is_cancelled) {
  std::optional<Result<ApiReply>> reply;
  asio::io_context context;
  const auto start = [&](asio::awaitable<Result<ApiReply>> work) {
    mirror::spawn_with_callback<ApiReply>(
        context.get_executor(), std::move(work), std::make_shared<bool>(true),
        [&reply](Result<ApiReply> result) { reply = std::move(result); });
  };
  if (api.starts_with("http://")) {
    const auto url = boost::urls::parse_uri(api);
    if (!url || url->host().empty()) return BaseError::malformed;
    const std::string port = url->has_port() ? std::string(url->port()) : "80";
    call.authorization.clear();
    start(over_tcp(std::string(url->host_address()), port, &call));
  } else if (api.starts_with("/") || api.starts_with("./") || api.starts_with("unix:")) {
    const std::string socket_path = api.starts_with("unix:") ? api.substr(5) : api;
    if (socket_path.size() > 107) return BaseError::limit_exceeded;
    start(over_unix(socket_path, &call));
  } else {
    return BaseError::malformed;
  }
  while (!context.stopped()) {
    context.run_for(cancel_check_interval);
    if (!reply && is_cancelled && is_cancelled()) return Error(asio::error::operation_aborted);
  }
  return reply ? *std::move(reply) : Result<ApiReply>(BaseError::malformed);
}

}  // namespace

Result<ApiReply> call_api(const std::string& api, const std::string& method,
                          const std::string& path, const std::string& authorization,
                          const std::function<bool()>& is_cancelled) {
  return run_call(api, {method, path, authorization}, is_cancelled);
}

Result<ApiReply> stream_api(const std::string& api, const std::string& path,
                            const std::string& last_event_id,
                            const std::function<bool(std::string_view)>& take,
                            const std::function<bool()>& is_cancelled) {
  return run_call(api, {"GET", path, "", last_event_id, take}, is_cancelled);
}

}  // namespace waggle::cli
