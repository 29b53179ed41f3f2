// Asks a pulling client for its registry credential.
#pragma once

#include "http/auth/auth_challenge.hpp"

#include <string>
#include <string_view>

namespace waggle::mirror {

struct PullingClient {
  std::string_view user_agent;
  std::string_view authorization;  ///< what it sent; empty: nothing
  bool is_local = false;           ///< on loopback, so a password does not cross a network
};

/// The WWW-Authenticate value for a client, given the registry's challenge; empty when the client
/// must not be asked. A local containerd is asked for Basic, so that this node requests the tokens:
/// a layer takes many upstream requests and may outlast a token, and containerd would not use the
/// registry's CA for a mirror's token server. Other clients get the registry's challenge.
[[nodiscard]] std::string challenge_for_client(AuthChallenge challenge,
                                               const PullingClient& client);

}  // namespace waggle::mirror
