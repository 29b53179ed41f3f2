// Requests a bearer token from a registry's token server.
#pragma once

#include "http/auth/auth_challenge.hpp"
#include "http/auth/token_cache.hpp"
#include "http/client/upstream_pool_driver.hpp"

#include <memory>
#include <optional>

namespace waggle::mirror {

struct TokenRequest {
  UpstreamRoute route;
  TokenKey key;                          ///< `scope` holds scopes separated by spaces
  std::optional<Credential> credential;  ///< nullopt: anonymous
};

/// Sends GET with Basic authentication, or the OAuth2 POST for an identity token and for a server
/// that has no GET. Follows redirects; the credential stays with the realm's host.
/// @return credential_refused for a 401; no_credential when the server denies the scope or sends no
///         token; unavailable for its own trouble; or the connection's error
/// @source distribution's docs/spec/auth/token.md and oauth.md
boost::asio::awaitable<Result<TokenResponse>> request_token(std::shared_ptr<UpstreamPool> pool,
                                                            TokenRequest request);

}  // namespace waggle::mirror
