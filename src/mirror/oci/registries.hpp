// What the OCI handler and the image walk need from upstream registries, besides the BlobStore.
#pragma once

#include "base/digest.hpp"
#include "base/time.hpp"
#include "content/blob_store.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace waggle::mirror {

class UpstreamRequest;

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
  bool can_fall_back = false;       ///< likewise
  bool operator==(const OciLocation&) const = default;
};

struct TagRequest {
  std::string registry;
  std::string repository;
  std::string tag;
  std::string authorization;
  bool without_node_login = false;  ///< see UpstreamTarget
  bool can_fall_back = false;       ///< likewise
};

/// A registry that is silent for this long about a known tag is down. containerd waits for 30 s.
inline constexpr Duration tag_silence_max = std::chrono::seconds(20);

struct ResolvedTag {
  Digest digest;
  std::uint64_t size = 0;
  std::string media_type;  ///< empty when unknown: the server then reads the manifest to answer
  content::Source source = content::Source::upstream;
};

/// A request that is passed on to the registry as it is: a list, or what the cluster cannot
/// deliver.
struct ForwardRequest {
  std::string registry;
  std::string repository;
  std::string path_and_query;  ///< "/v2/library/busybox/tags/list?n=10", without `ns`
  std::string accept;
  std::string authorization;
  bool as_client = false;  ///< asked with the client's authorization or none, not with the node's
  bool without_node_login = false;  ///< see UpstreamTarget
  bool is_streamed = false;         ///< the body of a 2xx is left in ForwardResponse::stream
  bool is_head = false;
  std::optional<RangeSpec> range{};
  Duration silence_max{};    ///< see UpstreamTarget
  std::string user_agent{};  ///< empty: this node's
  /// Gets the request at once, so that a caller that stops waiting can cancel it.
  std::function<void(std::weak_ptr<UpstreamRequest>)> on_sent{};
};

struct ForwardResponse {
  unsigned status = 0;
  std::string content_type;
  std::string link;       ///< the next page, verbatim
  std::string body;       ///< at most limits::forward_body_bytes_max
  std::string challenge;  ///< of a 401: WWW-Authenticate
  std::string filters;    ///< OCI-Filters-Applied, of referrers
  std::string digest{};   ///< Docker-Content-Digest
  std::string content_encoding{};
  std::optional<ContentRange> content_range{};
  std::optional<std::uint64_t> content_length{};
  std::optional<Duration> retry_after{};
  std::shared_ptr<UpstreamRequest> stream{};  ///< in place of `body`

  /// True if the body's bytes are those that the content's digest covers.
  [[nodiscard]] bool is_whole_content() const {
    const bool is_whole = status == 200 || (content_range && content_range->range &&
                                            content_range->range->size() == content_range->total);
    return is_whole && (content_encoding.empty() || content_encoding == "identity") &&
           content_type.find("+prettyjws") == std::string::npos;
  }
};

/// Contract for the async_ functions: the callback runs exactly once, on the node's thread, inside
/// the call or later. It may run after the caller has stopped waiting.
class Registries {
 public:
  virtual ~Registries() = default;

  [[nodiscard]] virtual std::shared_ptr<const content::Origin> origin_of(OciLocation location) = 0;
  virtual void async_resolve_tag(const TagRequest& request,
                                 content::Callback<ResolvedTag> done) = 0;
  /// True if the cluster would answer for the tag once its lookup has failed.
  [[nodiscard]] virtual bool knows_tag(const TagRequest& /*request*/) const { return false; }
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
    blob.policy.client = content::ReadClient::falls_back;
    return blob;
  }
};

}  // namespace waggle::mirror
