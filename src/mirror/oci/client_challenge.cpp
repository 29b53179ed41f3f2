// Chooses the scheme and writes the parameters that clients use.
#include "mirror/oci/client_challenge.hpp"

#include <utility>

namespace waggle::mirror {

std::string challenge_for_client(AuthChallenge challenge, const PullingClient& client) {
  const bool is_basic = challenge.scheme == "basic" ||
                        (client.is_local && client.user_agent.starts_with("containerd/"));
  if (is_basic) return client.is_local ? R"(Basic realm="waggle")" : "";
  // A client drops its token only when the challenge names an error.
  challenge.parameters.erase("error");
  if (!client.authorization.empty()) challenge.parameters["error"] = "invalid_token";
  std::string text = "Bearer";
  char separator = ' ';
  for (const char* name : {"realm", "service", "scope", "error"}) {
    if (!challenge.parameters.contains(name)) continue;
    text += std::exchange(separator, ',') + std::string(name) + "=\"";
    for (const char c : challenge.parameter(name)) {
      if (c == '"' || c == '\\') text += '\\';
      text += c;
    }
    text += '"';
  }
  return text;
}

}  // namespace waggle::mirror
