// `ns` comes from containerd's resolver, whose next host is the registry, and the programs that use
// it choose their own User-Agent. Any other request of an unknown client has no fallback.
#include "mirror/oci/pull_client.hpp"

#include "base/assert.hpp"
#include "base/text.hpp"

#include <array>
#include <utility>

namespace waggle::mirror {
namespace {

Fallback fallback_of(ClientKind kind, const Route& route) {
  if (route.naming == Route::Naming::proxy) return Fallback::none;
  const bool has_ns = route.naming == Route::Naming::ns;
  switch (kind) {
    case ClientKind::containerd:
    case ClientKind::containerd_library:
    case ClientKind::curl:
    case ClientKind::other:
      return has_ns ? Fallback::certain : Fallback::none;
    case ClientKind::docker:
      if (has_ns) return Fallback::certain;
      return route.naming == Route::Naming::prefix ? Fallback::none : Fallback::possible;
    case ClientKind::containers_image:  // takes all blobs from where it got the manifest
      return route.kind == Route::Kind::blob ? Fallback::none : Fallback::possible;
    default:
      return Fallback::none;
  }
}

bool may_be_script(ClientKind kind) {
  return kind == ClientKind::curl || kind == ClientKind::other;
}

bool is_refused_by_policy(boost::system::error_code error) {
  return error == MirrorError::refused_host || error == MirrorError::refused_address;
}

}  // namespace

ClientKind client_kind(std::string_view user_agent) {
  constexpr auto products = std::to_array<std::pair<std::string_view, ClientKind>>({
      {"containerd", ClientKind::containerd},
      {"buildkit", ClientKind::containerd_library},
      {"nerdctl", ClientKind::containerd_library},
      {"docker", ClientKind::docker},
      {"buildah", ClientKind::containers_image},
      {"containers", ClientKind::containers_image},
      {"cri-o", ClientKind::containers_image},
      {"libpod", ClientKind::containers_image},
      {"skopeo", ClientKind::containers_image},
      {"apptainer", ClientKind::apptainer},
      {"singularity", ClientKind::apptainer},
      {"singularity-ce", ClientKind::apptainer},
      {"ollama", ClientKind::ollama},
      {"helm", ClientKind::oras},
      {"oras", ClientKind::oras},
      {"oras-go", ClientKind::oras},
      {"curl", ClientKind::curl},
  });
  const std::string_view product = user_agent.substr(0, user_agent.find('/'));
  for (const auto& [name, kind] : products) {
    if (iequals(product, name)) return kind;
  }
  const bool has_library = user_agent.find("go-containerregistry") != std::string_view::npos;
  return has_library ? ClientKind::apptainer : ClientKind::other;
}

bool may_send_parallel_ranges(std::string_view user_agent) {
  if (client_kind(user_agent) != ClientKind::containerd) return false;
  const std::size_t version = user_agent.find_first_of("0123456789");
  return version != std::string_view::npos && !user_agent.substr(version).starts_with("1.");
}

PullClient::PullClient(ClientRequest request, const Route& route)
    : request_(std::move(request)),
      name_(route.name),
      fallback_(request_.is_later_range ? Fallback::none : fallback_of(request_.kind, route)) {
  // A script that pulls from the default registry gets its tokens from that registry. Docker Hub's
  // challenge is not passed on, because a client would answer it with its login for the mirror.
  const bool has_own_token = request_.has_authorization && !request_.has_password;
  const bool hides_challenge =
      request_.defaults_to_docker_hub && !has_own_token && !mirror_challenge().empty();
  const bool is_script = request_.kind == ClientKind::other && !request_.has_mirror_token &&
                         route.kind != Route::Kind::ping && !hides_challenge;
  logs_in_at_mirror_ =
      route.naming == Route::Naming::prefix || (route.naming == Route::Naming::none && !is_script);
}

bool PullClient::is_passed_through(boost::system::error_code error, bool is_by_setting) const {
  if (fallback_ == Fallback::certain || error == MirrorError::canceled ||
      is_refused_by_policy(error))
    return false;
  if (error == MirrorError::not_found && is_by_setting)
    return fallback_ == Fallback::none && !may_be_script(kind());
  // The client may reach a registry that this node does not, and should not begin a pull at a
  // node that is shutting down.
  const bool is_better_off = error == MirrorError::timeout || is_connect_error(error) ||
                             error == MirrorError::rate_limited || error == MirrorError::not_ready;
  return fallback_ == Fallback::none || !is_better_off;
}

// Without a time, podman and its relatives would try for 30 s before they fall back.
Duration PullClient::rate_limit_pause(Duration left) const {
  const bool needs_time = kind() == ClientKind::containers_image && fallback_ != Fallback::none;
  return left == Duration() && needs_time ? std::chrono::seconds(2) : left;
}

// Runtimes repeat a request after a 429 before they fall back. When a download by digest fails at
// every host, containerd reports the first host's error, and of a 404 only "not found".
unsigned PullClient::rate_limit_status(bool is_download_by_digest, Duration pause) const {
  // This client may have no fallback, and a short wait costs one that has little.
  constexpr Duration short_pause_max = std::chrono::seconds(10);
  if (kind() == ClientKind::containers_image && pause > Duration() && pause <= short_pause_max)
    return 429;
  if (fallback_ == Fallback::none || may_be_script(kind())) return 429;
  return fallback_ == Fallback::certain && is_download_by_digest ? 503 : 404;
}

unsigned PullClient::status_of(boost::system::error_code error) const {
  if (fallback_ != Fallback::certain && error == MirrorError::unavailable) return 503;
  if (fallback_ != Fallback::none || error == MirrorError::not_found) return 404;
  if (is_refused_by_policy(error) || is_unauthorized(error)) return 403;
  if (error == MirrorError::timeout) return 504;
  return error == MirrorError::not_ready ? 503 : 502;
}

bool PullClient::checks_length() const {
  return fallback_ == Fallback::certain || !may_be_script(kind());
}

bool PullClient::logs_in_at_ping() const {
  return kind() == ClientKind::docker || kind() == ClientKind::containers_image ||
         kind() == ClientKind::apptainer;
}

bool PullClient::logs_in_on_demand(bool is_head) const {
  if (!logs_in_at_mirror_ || request_.has_authorization) return false;
  return kind() == ClientKind::oras || kind() == ClientKind::containerd ||
         kind() == ClientKind::containerd_library || (kind() == ClientKind::curl && is_head);
}

std::string PullClient::mirror_challenge() const {
  const bool is_private = request_.is_local || request_.mirror_url.starts_with("https:");
  if (!is_private || request_.mirror_url.empty()) return {};
  AuthChallenge challenge;
  challenge.parameters = {{"realm", request_.mirror_url + std::string(token_path)},
                          {"service", "waggle"}};
  if (!name_.empty()) challenge.parameters["scope"] = "repository:" + name_ + ":pull";
  return bearer_text(std::move(challenge));
}

std::string PullClient::registry_challenge(AuthChallenge challenge) const {
  WAGGLE_ASSERT(!logs_in_at_mirror_);
  if (challenge.scheme == "basic" || (request_.is_local && kind() == ClientKind::containerd)) {
    const bool is_private = request_.is_local || request_.mirror_url.starts_with("https:");
    return is_private ? R"(Basic realm="waggle")" : "";
  }
  return bearer_text(std::move(challenge));
}

std::string PullClient::bearer_text(AuthChallenge challenge) const {
  // A client drops its token only when the challenge names an error. Docker then hides the message.
  challenge.parameters.erase("error");
  if (request_.has_authorization && !logs_in_at_ping())
    challenge.parameters["error"] = "invalid_token";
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
