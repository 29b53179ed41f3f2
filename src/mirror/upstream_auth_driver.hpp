// Credentials for upstream: reads a 401's challenge, buys bearer tokens, remembers both. Private to
// upstream_driver.
#pragma once

#include "mirror/auth_challenge.hpp"
#include "mirror/token_cache.hpp"
#include "mirror/upstream_pool_driver.hpp"

#include <boost/asio/thread_pool.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace waggle::mirror {

/// A credential's name in keys, which does not tell it; empty for none.
[[nodiscard]] std::string account_of(const std::optional<Credential>& credential);

class UpstreamAuth : public std::enable_shared_from_this<UpstreamAuth> {
 public:
  explicit UpstreamAuth(std::shared_ptr<UpstreamPool> pool);

  /// An Authorization value that worked for this route before and still holds; empty when there is
  /// none.
  [[nodiscard]] std::string remembered(const UpstreamRoute& route) const;
  /// Drops what `remembered` said: the registry refused it.
  void forget(const UpstreamRoute& route);

  /// The Authorization value that answers a 401's WWW-Authenticate, or no_credential. Requests for
  /// one token share one trip to the token server, after a credential helper was asked where one is
  /// named. The callback runs once, inside the call or later.
  void async_answer(const UpstreamRoute& route, const std::string& www_authenticate,
                    std::function<void(Result<std::string>)> done);
  void clear();

 private:
  struct Purchase {
    UpstreamRoute route;
    TokenKey key;
    std::optional<Credential> credential;
  };
  void answer(const UpstreamRoute& route, const std::string& www_authenticate,
              const std::optional<Credential>& credential,
              std::function<void(Result<std::string>)> done);
  static boost::asio::awaitable<void> buy(std::shared_ptr<UpstreamAuth> self, Purchase purchase);
  static boost::asio::awaitable<Result<TokenResponse>> ask_token_server(
      std::shared_ptr<UpstreamPool> pool, Purchase purchase);

  /// What a route's last 401 asked for.
  struct Memory {
    std::string basic;  ///< a ready Authorization value, else `token` names the token
    TokenKey token;
  };
  using RouteKey = std::pair<std::string, std::string>;  ///< registry, repository

  std::shared_ptr<UpstreamPool> pool_;
  TokenCache tokens_;
  std::map<RouteKey, Memory> memory_;
  std::map<TokenKey, std::vector<std::function<void(Result<std::string>)>>> waiting_;
  std::optional<boost::asio::thread_pool> helpers_;  ///< credential helpers block
};

}  // namespace waggle::mirror
