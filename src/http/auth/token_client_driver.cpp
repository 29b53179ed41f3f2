// The two forms of a token request, and redirects.
#include "http/auth/token_client_driver.hpp"

#include "base/limits.hpp"
#include "http/client/upstream_channel_driver.hpp"

#include <sstream>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

constexpr const char* accept_json = "Accept: application/json\r\n";

UpstreamMessage token_get(Url realm, const TokenRequest& request) {
  const auto add = [&](const std::string& name, const std::string& value) {
    if (value.empty()) return;
    realm.target += realm.target.find('?') == std::string::npos ? '?' : '&';
    realm.target += name + "=" + encode_component(value);
  };
  add("service", request.key.service);
  std::istringstream scopes(request.key.scope);
  for (std::string scope; scopes >> scope;) add("scope", scope);
  std::string headers = accept_json;
  if (const auto& credential = request.credential) {
    headers += "Authorization: " + basic_authorization(credential->username, credential->password) +
               "\r\n";
  }
  return {"GET", std::move(realm), std::move(headers), {}};
}

UpstreamMessage token_post(Url realm, const TokenKey& key, const Credential& credential) {
  std::string form = credential.identity_token.empty()
                         ? "grant_type=password&client_id=waggle&username=" +
                               encode_component(credential.username) +
                               "&password=" + encode_component(credential.password)
                         : "grant_type=refresh_token&client_id=waggle&refresh_token=" +
                               encode_component(credential.identity_token);
  form += "&service=" + encode_component(key.service);
  if (!key.scope.empty()) form += "&scope=" + encode_component(key.scope);
  return {"POST", std::move(realm),
          std::string(accept_json) + "Content-Type: application/x-www-form-urlencoded\r\n",
          std::move(form)};
}

void redirect_token_request(UpstreamMessage& message, unsigned status, Url next) {
  const Origin& from = message.url.origin;
  const bool keeps_credential = next.origin.host == from.host && (next.origin.tls || !from.tls);
  const bool keeps_method = message.method == "GET" || status == 307 || status == 308;
  if (!keeps_credential || !keeps_method) message = {"GET", {}, accept_json, {}};
  message.url = std::move(next);
}

struct TokenReply {
  unsigned status = 0;
  std::string body;
};

asio::awaitable<Result<TokenReply>> ask_token_server(std::shared_ptr<UpstreamPool> pool,
                                                     UpstreamRoute route, UpstreamMessage message) {
  UpstreamChannel channel(pool);
  for (std::size_t redirects = 0; redirects <= limits::upstream_redirects_max; ++redirects) {
    message.silence_max = route.token_wait;
    const auto head = co_await channel.send(route, message);
    if (!head) co_return head.error();
    auto body = co_await channel.read_all(limits::token_body_bytes_max);
    if (!body) co_return body.error();
    const std::string location = head->header("Location");
    if (!is_redirect(head->status) || location.empty())
      co_return TokenReply{head->status, *std::move(body)};
    auto next = message.url.resolve(location);
    if (!next) co_return MirrorError::protocol;
    redirect_token_request(message, head->status, *std::move(next));
  }
  co_return MirrorError::too_many_redirects;
}

}  // namespace

asio::awaitable<Result<TokenResponse>> request_token(std::shared_ptr<UpstreamPool> pool,
                                                     TokenRequest request) {
  const auto realm = Url::parse(request.key.realm);
  if (!realm) co_return MirrorError::no_credential;
  const auto& credential = request.credential;
  // A registry behind TLS must not make us send its credential in the clear.
  if (credential && request.route.endpoint.origin.tls && !realm->origin.tls)
    co_return MirrorError::no_credential;
  const bool post = credential && !credential->identity_token.empty();
  UpstreamMessage message =
      post ? token_post(*realm, request.key, *credential) : token_get(*realm, request);
  auto reply = co_await ask_token_server(pool, request.route, message);
  const bool has_no_get =
      reply && (reply->status == 400 || reply->status == 404 || reply->status == 405);
  if (has_no_get && credential && !post) {
    message = token_post(*realm, request.key, *credential);
    reply = co_await ask_token_server(pool, request.route, message);
  }
  if (!reply) co_return reply.error();
  if (reply->status == 401) co_return MirrorError::credential_refused;
  const auto error = error_of_status(reply->status);
  if (error == MirrorError::unavailable || error == MirrorError::rate_limited) co_return error;
  auto response = parse_token_response(reply->body);
  if (error || !response) co_return MirrorError::no_credential;
  co_return response;
}

}  // namespace waggle::mirror
