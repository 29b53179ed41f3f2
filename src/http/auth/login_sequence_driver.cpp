// Which login comes next, and what a refusal says about the one before it.
#include "http/auth/login_sequence_driver.hpp"

#include "http/auth/credential_helper_driver.hpp"
#include "http/callback_gate_driver.hpp"

#include <algorithm>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// Bearer before Basic; nullopt when the header offers neither.
std::optional<AuthChallenge> usable_challenge(const std::string& www_authenticate) {
  const auto offered = parse_challenges(www_authenticate);
  if (!offered) return std::nullopt;
  for (const char* scheme : {"bearer", "basic"}) {
    const auto found = std::ranges::find(*offered, scheme, &AuthChallenge::scheme);
    if (found != offered->end()) return *found;
  }
  return std::nullopt;
}

bool uses_token_server(const AuthChallenge& challenge, const Login& login) {
  return challenge.scheme == "bearer" &&
         (!login.credential || login.credential->registry_token.empty());
}

}  // namespace

LoginSequence::LoginSequence(std::shared_ptr<UpstreamAuth> auth, asio::any_io_executor executor,
                             UpstreamRoute route, Origin origin, bool is_registry,
                             std::optional<Credential> caller, bool without_node_login)
    : auth_(std::move(auth)),
      executor_(std::move(executor)),
      route_(std::move(route)),
      origin_(std::move(origin)),
      is_registry_(is_registry),
      without_node_login_(without_node_login),
      caller_(is_registry ? std::move(caller) : std::nullopt) {
  if (without_node_login) {
    untried_.emplace(1);
    if (caller_) untried_->push_front({Login::Owner::caller, caller_});
  }
  const LoginMemory* memory = auth_->memory(route_, origin_);
  if (memory == nullptr || memory->is_registry != is_registry_) return;
  if (!without_node_login && !memory->accepted) return;
  Login login = without_node_login ? untried_->front() : *memory->accepted;
  if (login.owner == Login::Owner::caller) {
    if (!caller_) return;
    login.credential = caller_;
  }
  authorization_ = auth_->ready_authorization(route_, memory->challenge, login);
  if (authorization_.empty()) return;
  challenge_ = memory->challenge;
  token_is_cached_ = uses_token_server(*challenge_, login);
  current_ = std::move(login);
}

asio::awaitable<Result<NextStep>> LoginSequence::advance(unsigned status,
                                                         std::string www_authenticate) {
  if (current_) current_refused(status);
  if (auto offered = usable_challenge(www_authenticate)) challenge_ = std::move(offered);
  if (!challenge_) co_return NextStep::finish;
  if (without_node_login_) {
    const LoginMemory* known = auth_->memory(route_, origin_);
    if (known == nullptr || !known->accepted)
      auth_->remember(route_, origin_, {*challenge_, is_registry_, std::nullopt});
  }
  if (!untried_) co_await load_logins();
  while (!canceled_) {
    if (untried_->empty()) co_await add_provider_login();
    if (untried_->empty()) break;
    const Login login = untried_->front();
    untried_->pop_front();
    co_await try_login(login);
    if (current_) co_return NextStep::send_again;
  }
  if (canceled_) co_return MirrorError::canceled;
  if (token_server_error_) co_return token_server_error_;
  if (without_node_login_) co_return NextStep::finish;
  // Another caller may have a credential that works: its success is not forgotten.
  const LoginMemory* memory = auth_->memory(route_, origin_);
  auto accepted = memory != nullptr ? memory->accepted : std::nullopt;
  if (accepted && accepted->owner != Login::Owner::caller) accepted.reset();
  auth_->remember(route_, origin_, {*challenge_, is_registry_, std::move(accepted)});
  co_return NextStep::finish;
}

void LoginSequence::accepted(bool is_not_found) {
  if (!current_ || without_node_login_) return;
  std::optional<Login> login = current_;
  // Some registries hide a private repository behind a 404, and the next caller may have a login.
  if (is_not_found && !login->credential) {
    const LoginMemory* memory = auth_->memory(route_, origin_);
    login = memory != nullptr ? memory->accepted : std::nullopt;
  }
  auth_->remember(route_, origin_, {*challenge_, is_registry_, std::move(login)});
}

void LoginSequence::cancel() {
  canceled_ = true;
  if (const auto stop_waiting = std::exchange(cancel_wait_, nullptr)) stop_waiting();
}

void LoginSequence::current_refused(unsigned status) {
  const Login login = *std::exchange(current_, std::nullopt);
  auth_->forget_token(route_, *challenge_, login, authorization_);
  refused_values_.insert(std::exchange(authorization_, {}));
  if (token_is_cached_) {
    if (untried_) untried_->push_front(login);
    return;
  }
  // A token shows that its server accepted the credential; then only the access is missing.
  const bool is_rejected = !uses_token_server(*challenge_, login);
  if (is_rejected && login.owner == Login::Owner::node) node_credential_refused_ = true;
  // A 403 may be about this one manifest or blob, so it does not bar the login from others.
  if (status == 401)
    note_refusal(login, is_rejected ? MirrorError::credential_refused : MirrorError::no_credential);
}

asio::awaitable<void> LoginSequence::load_logins() {
  untried_.emplace();
  route_.rules->credentials.refresh();
  const bool is_downgrade = route_.endpoint.origin.tls && !origin_.tls;
  const std::string host = canonical_registry(origin_.host_header());
  if (is_registry_) co_await add_node_logins(route_.registry, route_.repository);
  if (!is_downgrade && (!is_registry_ || host != route_.registry)) {
    const std::string repository = route_.endpoint.repository_for(route_.repository);
    co_await add_node_logins(host, repository);
  }
  if (caller_) untried_->push_back({Login::Owner::caller, caller_});
  untried_->emplace_back();
}

asio::awaitable<void> LoginSequence::add_node_logins(std::string registry, std::string repository) {
  const CredentialStore& store = route_.rules->credentials;
  const auto add = [this](const Credential& credential) {
    const auto is_same = [&](const Login& login) { return login.credential == credential; };
    if (std::ranges::none_of(*untried_, is_same))
      untried_->push_back({Login::Owner::node, credential});
  };
  if (const auto user = store.configured(registry)) add(*user);
  if (const std::string helper = store.docker().helper(registry); !helper.empty()) {
    const auto run = [=] {
      const auto login = ask_credential_helper(helper, registry);
      return login ? UpstreamAuth::HelperAnswer{*login} : UpstreamAuth::HelperAnswer();
    };
    const auto ask = [&](auto done) {
      auth_->async_ask_helper({helper, registry}, run, std::move(done));
    };
    const auto found = co_await await_callback<UpstreamAuth::HelperAnswer>(ask);
    if (found) std::ranges::for_each(*found, add);
  }
  for (const Credential& credential : store.docker().find_all(registry, repository))
    add(credential);
}

asio::awaitable<void> LoginSequence::add_provider_login() {
  const auto& providers = route_.rules->config.credential_providers;
  if (!is_registry_ || without_node_login_ || token_server_error_ || route_.repository.empty())
    co_return;
  while (untried_->empty() && next_provider_ < providers.size()) {
    const CredentialProvider& provider = providers[next_provider_++];
    const auto matches = [this](const std::string& pattern) {
      return matches_image(pattern, route_.registry, route_.repository);
    };
    if (std::ranges::none_of(provider.images, matches)) continue;
    const auto ask = [&](auto done) {
      auth_->async_ask_helper(
          {provider.command.front(), route_.registry + "/" + route_.repository},
          std::bind_front(ask_credential_provider, provider, route_.registry, route_.repository),
          std::move(done));
    };
    const auto found = co_await await_callback<UpstreamAuth::HelperAnswer>(ask);
    if (!found) continue;
    for (const Credential& credential : *found)
      untried_->push_back({Login::Owner::node, credential});
  }
}

asio::awaitable<void> LoginSequence::try_login(Login login) {
  if (const auto why = auth_->recent_refusal(refusal_key(login))) {
    if (why == MirrorError::credential_refused && login.owner == Login::Owner::node)
      node_credential_refused_ = true;
    co_return;
  }
  std::string value = auth_->ready_authorization(route_, *challenge_, login);
  const bool needs_token = uses_token_server(*challenge_, login);
  token_is_cached_ = needs_token && !value.empty();
  if (needs_token && value.empty() && !token_server_error_) {
    const auto ask = [&](auto done) {
      auth_->async_token(route_, *challenge_, login, std::move(done));
    };
    const auto token = co_await await_callback<std::string>(ask);
    if (token) {
      value = *token;
    } else if (is_unauthorized(token.error())) {
      note_refusal(login, token.error());
    } else {
      token_server_error_ = token.error();
    }
  }
  if (value.empty() || refused_values_.contains(value)) co_return;
  authorization_ = std::move(value);
  current_ = std::move(login);
}

void LoginSequence::note_refusal(const Login& login, boost::system::error_code why) {
  if (why == MirrorError::credential_refused && login.owner == Login::Owner::node)
    node_credential_refused_ = true;
  auth_->note_refusal(refusal_key(login), login.credential ? why : MirrorError::no_credential);
}

std::string LoginSequence::refusal_key(const Login& login) const {
  return origin_.to_string() + " " + route_.registry + "/" + route_.repository + " " +
         account_of(login.credential) + " " + std::string(challenge_->parameter("realm"));
}

template <typename T, typename Operation>
asio::awaitable<Result<T>> LoginSequence::await_callback(Operation operation) {
  if (canceled_) co_return MirrorError::canceled;
  CallbackGate<T> gate(executor_);
  cancel_wait_ = gate.canceler();
  operation(gate.callback());
  // A token server or a helper gets the time that a request gets.
  const UpstreamConfig& config = route_.rules->config;
  const auto deadline = std::chrono::steady_clock::now() + 3 * config.connect_timeout +
                        std::max(config.idle_timeout, route_.token_wait);
  auto result = co_await gate.wait(deadline);
  cancel_wait_ = nullptr;
  co_return result;
}

}  // namespace waggle::mirror
