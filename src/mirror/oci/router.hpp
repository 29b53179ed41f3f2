// From a request line to what is asked of the OCI API. Names, tags and digests are checked here,
// once.
#pragma once

#include "base/digest.hpp"
#include "base/endpoint.hpp"
#include "http/error.hpp"

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

/// The mirror's own token endpoint.
inline constexpr std::string_view token_path = "/v2/token";

struct Route {
  enum class Kind : std::uint8_t { ping, manifest, blob, tags, referrers, token };
  /// How the request names its registry. `proxy`: as the host of an absolute URL.
  enum class Naming : std::uint8_t { none, ns, prefix, proxy };
  Kind kind = Kind::ping;
  Naming naming = Naming::none;
  std::string name;  ///< the repository as the client wrote it, with any prefix
  std::string repository;
  std::optional<Digest> digest;  ///< manifest by digest, blob, referrers
  std::string tag;               ///< manifest by tag
  std::string registry;          ///< empty: the default, or `path_registry`
  /// For tags and referrers: path and query as they go upstream, without `ns`.
  std::string forward_target;
  /// Without `ns`: the registry that the repository's first segment may name, as in a mirror
  /// location "127.0.0.1:30000/ghcr.io". A name cannot hold a colon, so "host_5000" stands for
  /// "host:5000".
  std::string path_registry;
  std::vector<std::string> scopes;  ///< token: the names that it is wanted for
  std::string ticket;               ///< blob: a token in the query; see with_ticket()
};

struct RouteOptions {
  std::span<const Endpoint> listeners{};  ///< the mirror's own addresses
  bool allows_ollama_names = false;       ///< whose parts have the grammar of tags
};

/// @return  method_unsupported unless GET or HEAD, route_unknown, name_invalid (also for an `ns`
///          that is no host[:port]), tag_invalid, digest_invalid; proxy_failed for a proxy request
///          that is no pull from the URL's host
/// @source  OCI distribution-spec v1.1, "Endpoints"; `ns` is containerd's docs/hosts.md
[[nodiscard]] Result<Route> route_oci(std::string_view method, std::string_view target,
                                      const RouteOptions& options = {});

/// The target with a token in its query, which then stands for an Authorization header.
[[nodiscard]] std::string with_ticket(std::string_view target, std::string_view token);
[[nodiscard]] bool has_ticket(std::string_view target);

/// The route with `path_registry` as its registry, and without that segment. @pre it has one
[[nodiscard]] Route at_path_registry(Route route);

/// The distribution spec's <name>: components of [a-z0-9]+ joined by one of . _ __ or dashes,
/// separated by slashes.
[[nodiscard]] bool is_repository_name(std::string_view name);
/// The distribution spec's <reference> as a tag: [a-zA-Z0-9_][a-zA-Z0-9._-]{0,127}.
[[nodiscard]] bool is_tag(std::string_view tag);

}  // namespace waggle::mirror
