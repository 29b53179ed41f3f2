// Docker's token protocol (distribution's docs/spec/auth) and Basic.
#include "mirror/upstream_auth_driver.hpp"

#include "base/async_driver.hpp"
#include "base/limits.hpp"
#include "mirror/callback_gate_driver.hpp"
#include "mirror/credential_helper_driver.hpp"
#include "mirror/upstream_channel_driver.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

const AuthChallenge* find_scheme(const std::vector<AuthChallenge>& challenges,
                                 std::string_view scheme) {
  const auto found =
      std::find_if(challenges.begin(), challenges.end(),
                   [&](const AuthChallenge& challenge) { return challenge.scheme == scheme; });
  return found == challenges.end() ? nullptr : &*found;
}

/// The token server's URL and, for an identity token, the form to post.
std::string token_query(const TokenKey& key) {
  std::string query = "service=" + encode_component(key.service);
  if (!key.scope.empty()) query += "&scope=" + encode_component(key.scope);
  return query;
}

}  // namespace

std::string account_of(const std::optional<Credential>& credential) {
  if (!credential) return {};
  // Part of a key only: two credentials of one user must not share a token.
  return sha256_of(as_bytes(credential->username + "\n" + credential->password + "\n" +
                            credential->identity_token))
      .hex();
}

UpstreamAuth::UpstreamAuth(std::shared_ptr<UpstreamPool> pool) : pool_(std::move(pool)) {}

std::string UpstreamAuth::remembered(const UpstreamRoute& route) const {
  const auto found = memory_.find({route.registry, route.repository});
  if (found == memory_.end()) return {};
  if (!found->second.basic.empty()) return found->second.basic;
  const auto token = tokens_.find(steady_now(), found->second.token);
  return token ? "Bearer " + *token : std::string();
}

void UpstreamAuth::forget(const UpstreamRoute& route) {
  const auto found = memory_.find({route.registry, route.repository});
  if (found == memory_.end()) return;
  tokens_.forget(found->second.token);
  memory_.erase(found);
}

void UpstreamAuth::clear() {
  tokens_ = TokenCache();
  memory_.clear();
}

void UpstreamAuth::async_answer(const UpstreamRoute& route, const std::string& www_authenticate,
                                std::function<void(Result<std::string>)> done) {
  const auto credential = route.rules->credential(route.registry, route.repository);
  const std::string helper = credential ? "" : route.rules->docker.helper(route.registry);
  if (helper.empty()) return answer(route, www_authenticate, credential, std::move(done));
  if (!helpers_) helpers_.emplace(1);
  asio::post(*helpers_, [self = weak_from_this(), executor = pool_->executor, helper, route,
                         www_authenticate, done = std::move(done)]() mutable {
    auto found = ask_credential_helper(helper, route.registry);
    asio::post(executor, [self, route, www_authenticate, done = std::move(done),
                          found = std::move(found)]() mutable {
      const auto alive = self.lock();
      if (!alive) return;
      // Without one the token server may still sell a token for public content.
      alive->answer(route, www_authenticate,
                    found ? std::optional<Credential>(*std::move(found)) : std::nullopt,
                    std::move(done));
    });
  });
}

void UpstreamAuth::answer(const UpstreamRoute& route, const std::string& www_authenticate,
                          const std::optional<Credential>& credential,
                          std::function<void(Result<std::string>)> done) {
  const auto challenges = parse_challenges(www_authenticate);
  if (!challenges) return done(MirrorError::no_credential);
  if (memory_.size() >= limits::upstream_tokens_max) memory_.clear();  // rebuilt by one 401 each
  auto& memory = memory_[{route.registry, route.repository}];
  memory = {};
  const auto* bearer = find_scheme(*challenges, "bearer");
  if (bearer == nullptr) {
    const bool usable =
        find_scheme(*challenges, "basic") != nullptr && credential && !credential->username.empty();
    if (!usable) return done(MirrorError::no_credential);
    memory.basic = basic_authorization(credential->username, credential->password);
    return done(memory.basic);
  }
  TokenKey key{std::string(bearer->parameter("realm")), std::string(bearer->parameter("service")),
               std::string(bearer->parameter("scope")), account_of(credential)};
  if (key.scope.empty()) key.scope = "repository:" + route.repository + ":pull";
  memory.token = key;
  if (const auto token = tokens_.find(steady_now(), key)) return done("Bearer " + *token);
  auto& waiters = waiting_[key];
  waiters.push_back(std::move(done));
  if (waiters.size() > 1) return;
  asio::co_spawn(pool_->executor, buy(shared_from_this(), {route, key, credential}),
                 asio::detached);
}

asio::awaitable<void> UpstreamAuth::buy(std::shared_ptr<UpstreamAuth> self, Purchase purchase) {
  const TokenKey key = purchase.key;
  const auto response = co_await ask_token_server(self->pool_, std::move(purchase));
  Result<std::string> result = MirrorError::no_credential;
  if (response) {
    self->tokens_.put(steady_now(), key, response->token, response->expires_in);
    result = "Bearer " + response->token;
  } else {
    result = response.error();
  }
  const auto waiters = self->waiting_.extract(key);
  if (waiters.empty()) co_return;
  for (const auto& done : waiters.mapped()) done(result);
}

asio::awaitable<Result<TokenResponse>> UpstreamAuth::ask_token_server(
    std::shared_ptr<UpstreamPool> pool, Purchase purchase) {
  auto url = Url::parse(purchase.key.realm);
  if (!url) co_return MirrorError::no_credential;
  const auto& route = purchase.route;
  if (!route.rules->policy.next_allowed(route.host, route.origin, url->origin))
    co_return MirrorError::refused_host;
  const auto& credential = purchase.credential;
  // A registry behind TLS must not make us send its credential in the clear.
  if (credential && purchase.route.origin.tls && !url->origin.tls)
    co_return MirrorError::no_credential;
  const bool post = credential && !credential->identity_token.empty();
  std::string form;
  if (post) {
    form = "grant_type=refresh_token&client_id=waggle&refresh_token=" +
           encode_component(credential->identity_token) + "&" + token_query(purchase.key);
  } else {
    url->target +=
        (url->target.find('?') == std::string::npos ? "?" : "&") + token_query(purchase.key);
  }
  UpstreamMessage message{post ? "POST" : "GET", *url, "Accept: application/json\r\n", form};
  if (post) {
    message.headers += "Content-Type: application/x-www-form-urlencoded\r\n";
  } else if (credential) {
    message.headers +=
        "Authorization: " + basic_authorization(credential->username, credential->password) +
        "\r\n";
  }
  ++pool->stats.token_requests;
  UpstreamChannel channel(pool);
  const auto head = co_await channel.send(route, std::move(message));
  if (!head) co_return head.error();
  const auto body = co_await channel.read_all(limits::token_body_bytes_max);
  if (!body) co_return body.error();
  if (const auto error = error_of_status(head->status)) co_return error;
  auto response = parse_token_response(*body);
  if (!response) co_return MirrorError::no_credential;
  co_return response;
}

}  // namespace waggle::mirror
