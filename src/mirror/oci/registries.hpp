// What the OCI handler and the image walk need from upstream registries, besides the BlobStore.
#pragma once

#include "base/digest.hpp"
#include "content/blob_store.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace waggle::mirror {

/// A blob or manifest at a registry, as a client names it.
struct OciLocation {
  enum class Kind : std::uint8_t { blob, manifest };
  /// The `ns` query value or mirror.default_registry: "docker.io", "registry.local:5000".
  std::string registry;
  std::string repository;  ///< "library/busybox"
  Kind kind = Kind::blob;
  Digest digest;
  std::string authorization;        ///< the client's Authorization header, empty when it sent none
  bool without_node_login = false;  ///< see UpstreamTarget
  bool operator==(const OciLocation&) const = default;
};

struct TagRequest {
  std::string registry;
  std::string repository;
  std::string tag;
  std::string authorization;
};

struct ResolvedTag {
  Digest digest;
  std::uint64_t size = 0;
  std::string media_type;  ///< empty when unknown: the server then reads the manifest to answer
  content::Source source = content::Source::upstream;
};

/// A request that is passed on to the registry as it is: tags/list, referrers and signed manifests.
struct ForwardRequest {
  std::string registry;
  std::string repository;
  std::string path_and_query;  ///< "/v2/library/busybox/tags/list?n=10", without `ns`
  std::string accept;
  std::string authorization;
  bool as_client = false;  ///< asked with the client's authorization or none, not with the node's
  bool without_node_login = false;  ///< see UpstreamTarget
};

struct ForwardResponse {
  unsigned status = 0;
  std::string content_type;
  std::string link;       ///< the next page, verbatim
  std::string body;       ///< at most limits::forward_body_bytes_max
  std::string challenge;  ///< of a 401: WWW-Authenticate
  std::string filters;    ///< OCI-Filters-Applied, of referrers
  std::string digest{};   ///< Docker-Content-Digest
};

/// Contract for the async_ functions: the callback runs exactly once, on the node's thread, inside
/// the call or later. It may run after the caller has stopped waiting.
class Registries {
 public:
  virtual ~Registries() = default;

  [[nodiscard]] virtual std::shared_ptr<const content::Origin> origin_of(OciLocation location) = 0;
  virtual void async_resolve_tag(const TagRequest& request,
                                 content::Callback<ResolvedTag> done) = 0;
  virtual void async_forward(const ForwardRequest& request,
                             content::Callback<ForwardResponse> done) = 0;
  /// Why some of this node's credentials could not be loaded; empty if all were.
  [[nodiscard]] virtual std::string credential_problem() const { return {}; }

  /// The reference for reading all of `location` from the BlobStore.
  [[nodiscard]] content::BlobRef blob_at(OciLocation location) {
    content::BlobRef blob;
    blob.digest = location.digest;
    blob.origin = origin_of(std::move(location));
    blob.policy.protocol = content::Protocol::oci;
    blob.policy.can_fall_back = true;  // container runtimes ask the registry after a 404
    return blob;
  }
};

}  // namespace waggle::mirror
