// Authentication state that all upstream requests share: challenges, tokens, refused credentials.
// One request's way through it is in login_sequence_driver.hpp.
#pragma once

#include "http/auth/auth_challenge.hpp"
#include "http/auth/token_client_driver.hpp"
#include "http/client/upstream_pool_driver.hpp"

#include <boost/asio/thread_pool.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

namespace waggle::mirror {

/// A credential's name in keys, which does not tell it; empty for none.
[[nodiscard]] std::string account_of(const std::optional<Credential>& credential);

/// An identity to present to a registry.
struct Login {
  enum class Owner : std::uint8_t { anonymous, node, caller };
  Owner owner = Owner::anonymous;
  std::optional<Credential> credential;  ///< nullopt exactly when anonymous
};

/// What one origin last asked for when a repository was requested.
struct LoginMemory {
  AuthChallenge challenge;
  bool is_registry =
      true;  ///< false: a redirect's target that gets none of the registry's credentials
  /// The login that the origin last accepted. Of a caller's only the owner is kept.
  std::optional<Login> accepted;
};

class UpstreamAuth : public std::enable_shared_from_this<UpstreamAuth> {
 public:
  /// A refused credential is not presented again for this long: registries lock accounts out.
  static constexpr Duration refused_for = std::chrono::seconds(10);
  /// Any other refusal may be a passing error, so it ends before a job asks again.
  static constexpr Duration denied_for = std::chrono::milliseconds(100);

  explicit UpstreamAuth(std::shared_ptr<UpstreamPool> pool);

  [[nodiscard]] const LoginMemory* memory(const UpstreamRoute& route, const Origin& origin) const;
  void remember(const UpstreamRoute& route, const Origin& origin, LoginMemory memory);
  /// The challenge of the registry itself, or of the one that its gateway redirects to.
  [[nodiscard]] std::optional<AuthChallenge> registry_challenge(
      const std::string& registry, const std::string& repository) const;

  /// The Authorization value for a login if it needs no request; else empty.
  [[nodiscard]] std::string ready_authorization(const UpstreamRoute& route,
                                                const AuthChallenge& challenge,
                                                const Login& login) const;
  /// Requests a token; concurrent calls for one token share a request. Errors: see request_token().
  /// @pre a Bearer challenge
  void async_token(const UpstreamRoute& route, const AuthChallenge& challenge, const Login& login,
                   std::function<void(Result<std::string>)> done);
  /// Drops the login's token if it is still the one in `authorization`.
  void forget_token(const UpstreamRoute& route, const AuthChallenge& challenge, const Login& login,
                    const std::string& authorization);

  using HelperKey = std::pair<std::string, std::string>;  ///< the program, and what it is asked
  using HelperAnswer = std::vector<Credential>;           ///< in the order in which they are tried
  /// Runs a credential helper or provider on a thread; concurrent calls share a run.
  void async_ask_helper(const HelperKey& key, std::function<HelperAnswer()> ask,
                        std::function<void(Result<HelperAnswer>)> done);

  /// @param what  names the credential and what it was refused for
  void note_refusal(const std::string& what, boost::system::error_code why);
  /// Success unless a refusal was noted within `refused_for` or `denied_for`.
  [[nodiscard]] boost::system::error_code recent_refusal(const std::string& what) const;
  void clear();

 private:
  using MemoryKey = std::tuple<std::string, std::string, Origin>;  ///< registry, repository, origin
  struct RefusedLogin {
    boost::system::error_code why;
    TimePoint at;
  };
  static boost::asio::awaitable<void> fetch_token(std::shared_ptr<UpstreamAuth> self,
                                                  TokenRequest request);

  std::shared_ptr<UpstreamPool> pool_;
  TokenCache tokens_;
  std::map<MemoryKey, LoginMemory> memory_;
  std::map<std::string, RefusedLogin> refusals_;
  std::map<TokenKey, std::vector<std::function<void(Result<std::string>)>>> token_waiters_;
  std::map<HelperKey, std::vector<std::function<void(Result<HelperAnswer>)>>> helper_waiters_;
  std::optional<boost::asio::thread_pool> helpers_;  ///< credential helpers block
};

}  // namespace waggle::mirror
