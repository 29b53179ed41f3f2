// What the mirror may expect of the client of one request: whether it can ask the registry itself,
// and how it logs in. docs/reference/upstream.md has the rules as tables.
#pragma once

#include "base/time.hpp"
#include "http/auth/auth_challenge.hpp"
#include "mirror/oci/router.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace waggle::mirror {

/// Clients by their registry library.
enum class ClientKind : std::uint8_t {
  containerd,
  containerd_library,  ///< BuildKit, nerdctl
  docker,
  containers_image,  ///< podman, CRI-O, buildah, skopeo
  apptainer,         ///< and other users of go-containerregistry
  ollama,
  oras,
  curl,  ///< enroot, or a script
  other,
};
[[nodiscard]] ClientKind client_kind(std::string_view user_agent);
/// True for containerd 2 and later. Once a host has answered for a layer, it may ask that host
/// alone for the later ranges.
[[nodiscard]] bool may_send_parallel_ranges(std::string_view user_agent);

/// Whether a client asks the registry itself after an error.
enum class Fallback : std::uint8_t {
  certain,
  possible,  ///< it does if the node is its mirror, but the same request may come from a typed name
  none,
};

struct ClientRequest {
  ClientKind kind = ClientKind::other;
  bool has_authorization = false;
  bool has_mirror_token = false;  ///< see MirrorTokens
  bool is_local = false;          ///< on this machine, so a password does not cross a network
  std::string mirror_url{};       ///< "scheme://host:port" as the client sees it; may be empty
  bool is_later_range = false;    ///< see may_send_parallel_ranges()
  bool defaults_to_docker_hub = false;  ///< by `mirror.default_registry`
  bool has_password = false;            ///< its Authorization is Basic
};

class PullClient {
 public:
  PullClient() = default;
  PullClient(ClientRequest request, const Route& route);

  [[nodiscard]] ClientKind kind() const { return request_.kind; }
  [[nodiscard]] Fallback fallback() const { return fallback_; }
  /// True if the request goes to the registry as it is after the shared path has failed.
  /// @param is_by_setting  not_found may be what `mirror.on_miss` or `mirror.tags` asks for
  [[nodiscard]] bool is_passed_through(boost::system::error_code error, bool is_by_setting) const;
  /// The status for an error that is no answer of the registry.
  [[nodiscard]] unsigned status_of(boost::system::error_code error) const;
  /// The client's Retry-After for a registry's 429; 0: none. @param left  of the registry's
  [[nodiscard]] Duration rate_limit_pause(Duration left) const;
  /// The status for a registry's 429. @param pause  from rate_limit_pause()
  [[nodiscard]] unsigned rate_limit_status(bool is_download_by_digest, Duration pause) const;

  /// True if the client takes the mirror for its registry. It then has one login for all
  /// registries, so it must never see a registry's challenge.
  [[nodiscard]] bool logs_in_at_mirror() const { return logs_in_at_mirror_; }
  /// True if only the answer to /v2/ can make the client log in.
  [[nodiscard]] bool logs_in_at_ping() const;
  /// True if the client may have a login that it sends when this request is challenged. enroot
  /// logs in only at its first request, a HEAD.
  [[nodiscard]] bool logs_in_on_demand(bool is_head) const;
  /// True if the client neither logs in nor falls back once it has got this manifest.
  [[nodiscard]] bool chooses_login_at_manifest(bool is_head) const {
    return kind() == ClientKind::containers_image || (kind() == ClientKind::curl && is_head);
  }
  /// The WWW-Authenticate value that names the mirror's token endpoint. Empty if a password would
  /// cross a network in the clear.
  [[nodiscard]] std::string mirror_challenge() const;
  /// The WWW-Authenticate value for a registry's challenge; empty when the client must not be
  /// asked. A local containerd is asked for Basic, so that this node requests the tokens: a layer
  /// takes many upstream requests and may outlast a token, and containerd would not use the
  /// registry's CA for a mirror's token server. @pre !logs_in_at_mirror()
  [[nodiscard]] std::string registry_challenge(AuthChallenge challenge) const;
  /// True for the clients that are built on Go's net/http, which reports a short body. containerd
  /// resumes after that error, but not after a reset.
  [[nodiscard]] bool checks_length() const;
  /// True if the client neither renews its token nor resumes within a layer, as enroot with
  /// http_proxy. This node has no password with which it could renew that token.
  [[nodiscard]] bool has_only_one_token() const {
    return !logs_in_at_mirror_ && !checks_length() && request_.has_authorization &&
           !request_.has_password;
  }
  /// True if the client's ranges are parts of a whole download, however short they are.
  [[nodiscard]] bool reads_whole_blobs() const {
    return kind() == ClientKind::containerd || kind() == ClientKind::ollama;
  }

 private:
  [[nodiscard]] std::string bearer_text(AuthChallenge challenge) const;

  ClientRequest request_;
  std::string name_;  ///< Route::name
  Fallback fallback_ = Fallback::none;
  bool logs_in_at_mirror_ = false;
};

}  // namespace waggle::mirror
