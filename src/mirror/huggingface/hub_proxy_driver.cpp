// Which headers pass in each direction, and the body.
#include "mirror/huggingface/hub_proxy_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "mirror/huggingface/hub_route.hpp"
#include "mirror/huggingface/hub_text.hpp"
#include "mirror/huggingface/offline/kept_calls_driver.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// True for headers that concern one connection, or that this node writes itself.
bool is_own_header(std::string_view name) {
  constexpr std::array names = {"connection",
                                "keep-alive",
                                "proxy-authorization",
                                "te",
                                "trailer",
                                "transfer-encoding",
                                "upgrade",
                                "host",
                                "content-length",
                                "expect",
                                "accept-encoding",
                                "user-agent",
                                "authorization",
                                "forwarded",
                                "x-forwarded-*",
                                "x-request-id"};
  return std::ranges::any_of(names, [name](const char* own) { return glob_matches(own, name); });
}

/// The headers that go with the node's token. Others, such as X-HTTP-Method-Override or
/// X-Original-URL, could turn the read into another request.
bool is_header_of_read(std::string_view name) {
  constexpr std::array globs = {"accept", "content-type", "range", "if-*", "cache-control"};
  return std::ranges::any_of(globs, [name](const char* glob) { return glob_matches(glob, name); });
}

HttpResponseHead proxied_head(const UpstreamHead& hub, const HubEndpoint& endpoint,
                              const HubProxyOptions& options) {
  const auto at_mirror = [&](const std::string& url) {
    const bool is_absolute = url.starts_with('/') || url.find("://") != std::string::npos;
    const auto path = is_absolute ? endpoint.own_path(url) : std::nullopt;
    return path ? (url.starts_with('/') ? options.mirror.prefix : options.mirror.url()) + *path
                : url;
  };
  HttpResponseHead head{hub.status, {{"X-Waggle-Source", "upstream"}}, hub.content_length};
  head.headers.emplace_back("Vary", PublicAddress::varies_with);
  for (auto [name, value] : hub.headers) {
    const std::string lower = to_lower(name);
    if (is_own_header(lower) || (lower == "x-xet-hash" && !options.keeps_xet)) continue;
    if (lower == "location") value = at_mirror(value);
    if (lower == "link") {
      const std::string next = next_link(value);
      if (next.empty() && !options.keeps_xet) continue;
      if (!next.empty()) value = "<" + at_mirror(next) + ">; rel=\"next\"";
    }
    head.headers.emplace_back(std::move(name), std::move(value));
  }
  const auto code = implied_hub_error_code(hub.status, hub.header("X-Error-Message"));
  if (options.is_about_repository && !code.empty() && hub.header("X-Error-Code").empty())
    head.headers.emplace_back("X-Error-Code", code);
  if (hub.status == 204) head.content_length = 0;
  return head;
}

}  // namespace

asio::awaitable<Result<unsigned>> proxy_to_hub(HttpExchange* exchange, HubEndpoint* endpoint,
                                               HubProxyOptions options) {
  const HttpRequest& asked = exchange->request();
  UpstreamTarget target;
  target.url = endpoint->url() + escape_illegal(options.target);
  target.is_raw = target.ignores_pauses = true;
  target.silence_max = hub_api_silence_max;
  const bool has_node_token = !options.caller.is_clients && !options.caller.authorization.empty();
  if (!has_node_token || !overrides_method(options.body))
    target.authorization = options.caller.authorization;
  if (asked.method != "GET" && !asked.is_head()) target.body = std::move(options.body);
  for (const auto& header : asked.headers) {
    if (has_node_token ? is_header_of_read(header.first) : !is_own_header(header.first))
      target.headers.push_back(header);
  }
  const std::shared_ptr<UpstreamRequest> request =
      endpoint->upstream().request(asked.method, std::move(target));
  exchange->on_client_gone([request] { request->cancel(); });
  asio::steady_timer timer(exchange->executor());
  if (options.patience) {
    timer.expires_after(*options.patience);
    on_timer(timer, [request](boost::system::error_code canceled) {
      if (!canceled) request->cancel();
    });
  }
  const auto answer = co_await request->start();
  timer.cancel();
  if (!answer) co_return answer.error();
  if (answer->status == 429 && options.is_about_repository)
    endpoint->pause(options.caller.quota_of(options.target), answer->retry_after);
  if (options.patience && (answer->status == 408 || answer->status == 429 || answer->status >= 500))
    co_return MirrorError::unavailable;
  HttpResponseHead head = proxied_head(*answer, *endpoint, options);

  std::string text;
  const bool is_rewritten = options.rewrite && answer->status == 200;
  if (is_rewritten || (!options.keeps_xet && options.target.starts_with("/api/") &&
                       answer->content_type.starts_with("application/json") && !asked.is_head())) {
    const auto error = co_await append_body(request.get(), &text, hub_document_bytes_max);
    if (error && error != MirrorError::too_large) co_return error;
    if (auto json = error ? std::nullopt : clean_hub_json(text)) {
      if (!options.keeps_xet) text = show_xet_ids(std::move(json->text), nullptr);
      if (is_rewritten) text = co_await options.rewrite(std::move(text));
      head.content_length = text.size();
    }
  }
  exchange->begin(std::move(head));
  Bytes piece(64 * limits::KiB);
  bool is_copied = options.on_document && answer->status == 200 &&
                   answer->content_type.starts_with("application/json");
  std::string copy;
  for (ByteView bytes = as_bytes(text);;) {
    is_copied = is_copied && copy.size() + bytes.size() <= KeptCalls::bytes_max;
    if (is_copied) copy += as_text(bytes);
    if (!bytes.empty() && !(co_await exchange->write(bytes))) break;
    const auto count = co_await request->read_some(piece);
    if (!count) exchange->cut();
    if (count && *count == 0 && is_copied) options.on_document(*answer, std::exchange(copy, {}));
    if (!count || *count == 0) break;
    bytes = ByteView(piece).first(*count);
  }
  co_return answer->status;
}

}  // namespace waggle::mirror
