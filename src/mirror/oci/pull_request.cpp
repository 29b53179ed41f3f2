// A token of the mirror is opened here, so it never reaches a registry.
#include "mirror/oci/pull_request.hpp"

#include "base/assert.hpp"
#include "base/crypto/sha256.hpp"
#include "base/text.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {

bool PullAttempt::gives_way(boost::system::error_code error) const {
  const bool is_refusal = is_unauthorized(error) || error == MirrorError::rate_limited;
  return next == Next::registry || (next == Next::login && is_refusal);
}

bool is_basic(std::string_view authorization) {
  return iequals(authorization.substr(0, 6), "basic ");
}

PullRequest PullRequest::of(Route route, ClientRequest client, std::string_view authorization,
                            const MirrorTokens& tokens, std::chrono::sys_seconds now) {
  using Purpose = ClientLogin::Purpose;
  const std::string_view token = MirrorTokens::token_in(authorization);
  client.has_authorization = !authorization.empty();
  client.has_mirror_token = !token.empty();
  const bool has_password = client.has_password = is_basic(authorization);
  PullRequest request{.route = {}, .client = PullClient(std::move(client), route), .login = {}};
  if (!route.ticket.empty()) {
    request.login.authorization = tokens.open(now, route.ticket, ticket_name(route));
  } else if (!request.client.logs_in_at_mirror()) {
    if (token.empty()) request.login.authorization = authorization;
    if (has_password && route.naming == Route::Naming::none)
      request.login = ClientLogin::parse(std::string(authorization), Purpose::script);
  } else if (!token.empty()) {
    request.login = ClientLogin::parse(tokens.open(now, token, route.name), Purpose::mirror);
  } else if (route.kind != Route::Kind::ping) {
    const Purpose unasked = has_password ? Purpose::script : Purpose::request;
    // Apptainer sends a stored login and APPTAINER_DOCKER_PASSWORD alike, without a token.
    request.login = ClientLogin::parse(
        std::string(authorization), request.client.logs_in_at_ping() ? Purpose::mirror : unasked);
  }
  request.route = std::move(route);
  return request;
}

std::vector<PullAttempt> PullRequest::attempts(const std::string& default_registry,
                                               bool is_ambiguous, const LoginOwners& owners) const {
  std::vector<PullAttempt> result;
  const auto add = [&](Route reading, bool is_guess) {
    if (reading.registry.empty()) reading.registry = default_registry;
    const LoginUse use = owners.use_at(login, reading.registry, is_guess);
    if (use == LoginUse::if_refused) result.push_back({reading, "", PullAttempt::Next::login});
    result.push_back({std::move(reading), use == LoginUse::withhold ? "" : login.authorization,
                      is_guess ? PullAttempt::Next::registry : PullAttempt::Next::nothing});
  };
  if (is_ambiguous) add(route, true);
  add(route.path_registry.empty() ? route : at_path_registry(route), false);
  WAGGLE_ASSERT(result.back().next == PullAttempt::Next::nothing);
  return result;
}

std::string PullRequest::login_advice(const std::string& registry,
                                      const LoginOwners& owners) const {
  if (!client.logs_in_at_mirror()) return {};
  if (client.mirror_challenge().empty())
    return "; waggle takes a login from another machine only over TLS (mirror.tls_cert), or "
           "through a proxy that sets X-Forwarded-Proto and X-Forwarded-Host";
  std::string segment = registry;
  std::ranges::replace(segment, ':', '_');
  const std::string advice = "log in to waggle's address as the user " + segment + "/USER";
  if (login.authorization.empty()) return "; if the image is private, " + advice;
  if (owners.use_at(login, registry, false) != LoginUse::withhold)
    return "; " + registry + " did not accept your login for this image";
  return "; your login was not sent, because " + std::string(owners.why_withheld(login)) + ": " +
         advice;
}

std::string ticket_name(const Route& route) {
  WAGGLE_ASSERT(route.digest);
  return sha256_of(as_bytes(route.registry + " " + route.name + " " + route.digest->to_string()))
      .to_string();
}

}  // namespace waggle::mirror
