// One request to the OCI API: what it asks for, who asks, and the attempts that may answer it.
#pragma once

#include "mirror/oci/login_owners.hpp"
#include "mirror/oci/mirror_tokens.hpp"
#include "mirror/oci/pull_client.hpp"
#include "mirror/oci/router.hpp"

#include <string>
#include <vector>

namespace waggle::mirror {

/// A request as one registry is asked for it, with one login or none.
struct PullAttempt {
  enum class Next : std::uint8_t {
    nothing,
    login,     ///< if the registry refuses
    registry,  ///< after any failure
  };
  Route route;  ///< its registry is never empty
  std::string authorization;
  Next next = Next::nothing;

  /// True if the next attempt answers in place of this error.
  [[nodiscard]] bool gives_way(boost::system::error_code error) const;
};

struct PullRequest {
  Route route;
  PullClient client;
  ClientLogin login;

  /// @param client  its has_ fields are set here
  [[nodiscard]] static PullRequest of(Route route, ClientRequest client,
                                      std::string_view authorization, const MirrorTokens& tokens,
                                      std::chrono::sys_seconds now);

  /// One to three, in order. "a.example/app" is the repository "app" at a.example, but it may also
  /// be a repository of the default registry. If `is_ambiguous`, that registry comes first.
  [[nodiscard]] std::vector<PullAttempt> attempts(const std::string& default_registry,
                                                  bool is_ambiguous,
                                                  const LoginOwners& owners) const;
  /// What the user can do when the registry refuses, to be appended to a message. May be empty.
  [[nodiscard]] std::string login_advice(const std::string& registry,
                                         const LoginOwners& owners) const;
};

/// True if the value of an Authorization header has the scheme Basic.
[[nodiscard]] bool is_basic(std::string_view authorization);

/// What a Route::ticket is valid for. @pre the route has a digest
[[nodiscard]] std::string ticket_name(const Route& route);

}  // namespace waggle::mirror
