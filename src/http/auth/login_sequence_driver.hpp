// The logins that one request tries at one origin, until one is accepted.
#pragma once

#include "http/auth/upstream_auth_driver.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace waggle::mirror {

/// What a request does after a response.
enum class NextStep : std::uint8_t { send_again, finish };

/// Starts with the login that the origin last accepted. After a refusal it tries, in this order:
/// the configured user, the credential helper, every matching entry of config.json, the caller's
/// credential, and an anonymous token. Files and helpers are read anew for that, so an expired
/// password is replaced without a reload. Contract: the object outlives a running advance().
class LoginSequence {
 public:
  /// @param is_registry  the origin may get the registry's credentials and the caller's; any other
  ///                     gets only those that name its own host
  /// @param caller       the pulling client's credential
  /// @param without_node_login  only the caller's credential and the anonymous token are tried,
  ///                     and only the challenge is remembered
  LoginSequence(std::shared_ptr<UpstreamAuth> auth, boost::asio::any_io_executor executor,
                UpstreamRoute route, Origin origin, bool is_registry,
                std::optional<Credential> caller, bool without_node_login);

  /// The Authorization value to send now; empty: none.
  [[nodiscard]] const std::string& authorization() const { return authorization_; }
  /// The origin answered 401 or 403: moves on to the next login.
  /// @return finish when none is left; an error if then a token server could not be asked
  boost::asio::awaitable<Result<NextStep>> advance(unsigned status, std::string www_authenticate);
  /// The origin did not refuse the current login.
  void accepted(bool is_not_found);
  void cancel();

  /// The origin has asked for a login, now or earlier.
  [[nodiscard]] bool challenged() const { return challenge_.has_value(); }
  [[nodiscard]] Login::Owner owner() const {
    return current_ ? current_->owner : Login::Owner::anonymous;
  }
  /// A credential of this node was rejected as such, not merely denied the repository.
  [[nodiscard]] bool node_credential_refused() const { return node_credential_refused_; }

 private:
  boost::asio::awaitable<void> load_logins();
  /// kubelet's providers come last, so that a slow one delays no pull that has its own login.
  boost::asio::awaitable<void> add_provider_login();
  boost::asio::awaitable<void> add_node_logins(std::string registry, std::string repository);
  /// Makes the login the current one, unless it is known to be refused or gets no token.
  boost::asio::awaitable<void> try_login(Login login);
  void current_refused(unsigned status);
  void note_refusal(const Login& login, boost::system::error_code why);
  [[nodiscard]] std::string refusal_key(const Login& login) const;
  template <typename T, typename Operation>
  boost::asio::awaitable<Result<T>> await_callback(Operation operation);

  std::shared_ptr<UpstreamAuth> auth_;
  boost::asio::any_io_executor executor_;
  UpstreamRoute route_;
  Origin origin_;
  bool is_registry_;
  bool without_node_login_;
  std::optional<Credential> caller_;
  std::optional<AuthChallenge> challenge_;
  std::optional<std::deque<Login>> untried_;  ///< nullopt until the first refusal
  std::optional<Login> current_;
  std::string authorization_;
  bool token_is_cached_ = false;  ///< a refusal then says nothing about the login itself
  std::set<std::string> refused_values_;
  bool node_credential_refused_ = false;
  boost::system::error_code token_server_error_;  ///< once set, no more tokens are requested
  std::function<void()> cancel_wait_;
  bool canceled_ = false;
  std::size_t next_provider_ = 0;
};

}  // namespace waggle::mirror
