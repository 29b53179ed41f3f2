// Each table holds limits::upstream_tokens_max entries at most; a full one is emptied and refills.
#include "http/auth/upstream_auth_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "http/error.hpp"

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// Like containerd, asks for the repository's pull scope beside whatever the challenge names.
TokenKey token_key(const UpstreamRoute& route, const AuthChallenge& challenge, const Login& login) {
  TokenKey key{std::string(challenge.parameter("realm")),
               std::string(challenge.parameter("service")),
               std::string(challenge.parameter("scope")), account_of(login.credential)};
  const std::string resource =
      "repository:" + route.endpoint.repository_for(route.repository) + ":";
  if (!route.repository.empty() && key.scope.find(resource) == std::string::npos)
    key.scope += (key.scope.empty() ? "" : " ") + resource + "pull";
  return key;
}

template <typename Waiters, typename Value>
void answer_all(Waiters& waiters, const typename Waiters::key_type& key, const Value& value) {
  const auto waiting = waiters.extract(key);
  for (const auto& done : waiting.mapped()) done(value);
}

}  // namespace

std::string account_of(const std::optional<Credential>& credential) {
  if (!credential) return {};
  // Part of a key only: two credentials of one user must not share a token.
  return sha256_of(as_bytes(credential->username + "\n" + credential->password + "\n" +
                            credential->identity_token + "\n" + credential->registry_token))
      .hex();
}

UpstreamAuth::UpstreamAuth(std::shared_ptr<UpstreamPool> pool) : pool_(std::move(pool)) {}

const LoginMemory* UpstreamAuth::memory(const UpstreamRoute& route, const Origin& origin) const {
  const auto found = memory_.find({route.registry, route.repository, origin});
  return found == memory_.end() ? nullptr : &found->second;
}

void UpstreamAuth::remember(const UpstreamRoute& route, const Origin& origin, LoginMemory memory) {
  if (memory_.size() >= limits::upstream_tokens_max) memory_.clear();
  if (memory.accepted && memory.accepted->owner == Login::Owner::caller)
    memory.accepted->credential.reset();
  memory_[{route.registry, route.repository, origin}] = std::move(memory);
}

std::optional<AuthChallenge> UpstreamAuth::registry_challenge(const std::string& registry,
                                                              const std::string& repository) const {
  const Origin lowest{false, {}, 0};
  for (auto it = memory_.lower_bound({registry, repository, lowest}); it != memory_.end(); ++it) {
    if (std::get<0>(it->first) != registry || std::get<1>(it->first) != repository) break;
    if (it->second.is_registry) return it->second.challenge;
  }
  return std::nullopt;
}

std::string UpstreamAuth::ready_authorization(const UpstreamRoute& route,
                                              const AuthChallenge& challenge,
                                              const Login& login) const {
  const auto& credential = login.credential;
  if (credential && !credential->registry_token.empty())
    return "Bearer " + credential->registry_token;
  if (challenge.scheme == "bearer") {
    const auto token = tokens_.find(steady_now(), token_key(route, challenge, login));
    return token ? "Bearer " + *token : std::string();
  }
  if (!credential || credential->username.empty()) return {};
  return basic_authorization(credential->username, credential->password);
}

void UpstreamAuth::async_token(const UpstreamRoute& route, const AuthChallenge& challenge,
                               const Login& login, std::function<void(Result<std::string>)> done) {
  TokenRequest request{route, token_key(route, challenge, login), login.credential};
  auto& waiters = token_waiters_[request.key];
  waiters.push_back(std::move(done));
  if (waiters.size() > 1) return;
  spawn(pool_->executor, fetch_token(shared_from_this(), std::move(request)));
}

asio::awaitable<void> UpstreamAuth::fetch_token(std::shared_ptr<UpstreamAuth> self,
                                                TokenRequest request) {
  const auto response = co_await request_token(self->pool_, request);
  if (response) self->tokens_.put(steady_now(), request.key, response->token, response->expires_in);
  answer_all(self->token_waiters_, request.key,
             response ? Result<std::string>("Bearer " + response->token) : response.error());
}

void UpstreamAuth::forget_token(const UpstreamRoute& route, const AuthChallenge& challenge,
                                const Login& login, const std::string& authorization) {
  if (ready_authorization(route, challenge, login) == authorization)
    tokens_.forget(token_key(route, challenge, login));
}

void UpstreamAuth::async_ask_helper(const HelperKey& key, std::function<HelperAnswer()> ask,
                                    std::function<void(Result<HelperAnswer>)> done) {
  auto& waiters = helper_waiters_[key];
  waiters.push_back(std::move(done));
  if (waiters.size() > 1) return;
  constexpr std::size_t helpers_at_once = 8;
  if (!helpers_) helpers_.emplace(helpers_at_once);
  post_task(*helpers_,
            [weak = weak_from_this(), executor = pool_->executor, key, ask = std::move(ask)] {
              post_task(executor, [weak, key, found = Result<HelperAnswer>(ask())] {
                if (const auto self = weak.lock()) answer_all(self->helper_waiters_, key, found);
              });
            });
}

void UpstreamAuth::note_refusal(const std::string& what, boost::system::error_code why) {
  if (refusals_.size() >= limits::upstream_tokens_max) refusals_.clear();
  refusals_[what] = {why, steady_now()};
}

boost::system::error_code UpstreamAuth::recent_refusal(const std::string& what) const {
  const auto found = refusals_.find(what);
  if (found == refusals_.end()) return {};
  const auto& [why, at] = found->second;
  const Duration lasts = why == MirrorError::credential_refused ? refused_for : denied_for;
  return steady_now() - at < lasts ? why : boost::system::error_code();
}

void UpstreamAuth::clear() {
  tokens_ = TokenCache();
  memory_.clear();
  refusals_.clear();
}

}  // namespace waggle::mirror
