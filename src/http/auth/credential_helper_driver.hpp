// Programs that give registry logins: Docker's credential helpers and kubelet's credential
// providers.
#pragma once

#include "base/error.hpp"
#include "base/time.hpp"
#include "http/auth/credential_provider.hpp"
#include "http/auth/docker_config.hpp"

#include <string>
#include <vector>

namespace waggle::mirror {

/// So long may a helper take; it is ended then.
inline constexpr Duration credential_helper_time_max = std::chrono::seconds(5);

/// Runs `docker-credential-<helper> get` from PATH and waits for it: callers have a thread for
/// that. MirrorError::no_credential when it has none, fails, takes too long or says no JSON.
/// @param helper    letters, digits, dash and underscore only, else no_credential
/// @param registry  host[:port], or docker.io
/// @source  docker/docker-credential-helpers, README: the server's name on standard input, a JSON
/// object with Username and Secret on standard output; the user "<token>" means an identity token
[[nodiscard]] Result<Credential> ask_credential_helper(
    const std::string& helper, const std::string& registry,
    Duration time_max = credential_helper_time_max);

/// After a provider has exceeded that time.
inline constexpr Duration credential_provider_pause = std::chrono::minutes(1);

/// The same for a provider. Returns each of its logins that matches, the most specific first,
/// because kubelet tries them all.
[[nodiscard]] std::vector<Credential> ask_credential_provider(const CredentialProvider& provider,
                                                              const std::string& registry,
                                                              const std::string& repository);

}  // namespace waggle::mirror
