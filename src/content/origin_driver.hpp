// The place outside the cluster from which one blob is fetched. Each protocol implements it with
// its own paths and authentication; the node decides when to fetch, and which ranges.
#pragma once

#include "base/error.hpp"
#include "content/place.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/range.hpp"

#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::content {

/// Immutable; all calls on the node's thread. The node keeps an origin for as long as its blob is
/// being fetched, so it must not refer to the request that created it. It may hold a client's
/// credential or a signed URL, which must never reach logs, disk or other nodes.
class Origin {
 public:
  virtual ~Origin() = default;

  /// "scheme://host:port" of the server. Nodes fetch a blob together if its digest and this id are
  /// equal: both are part of the swarm tag on the wire. Fails if this node may not use the server.
  [[nodiscard]] virtual Result<std::string> id() const = 0;
  /// The server's name for log lines and error messages.
  [[nodiscard]] virtual std::string host() const = 0;
  /// The collection on the server that holds the blob, for log lines and `waggle ls`. Empty if
  /// there is none that is safe to show.
  [[nodiscard]] virtual std::string_view collection() const { return {}; }
  /// What users call the content: "registry/repository", "hf:REPO/FILE", "s3://BUCKET/KEY", or a
  /// URL without its query. Never holds a secret.
  [[nodiscard]] virtual std::string name() const { return host(); }
  /// The place that requests go to. A stand-in gives the place that delivered its content; nothing
  /// is recorded if that has no name.
  [[nodiscard]] virtual Supply supply() const = 0;
  /// The caller's Authorization header if the server is a registry, for its other repositories.
  [[nodiscard]] virtual std::string_view authorization() const { return {}; }
  /// True if the blob is one of several parts of the named content.
  [[nodiscard]] virtual bool is_part() const { return false; }
  /// True for a segment of a dataset, which displaces no image or model from the cache.
  [[nodiscard]] virtual bool is_dataset() const { return false; }
  /// True if `other` sends the same requests with the same credentials. The node tries each
  /// distinct origin that its clients name for a blob.
  [[nodiscard]] virtual bool is_same(const Origin& other) const = 0;

  /// Asks for the blob's size without fetching it: `content_length` of a 2xx answer.
  [[nodiscard]] virtual boost::asio::awaitable<Result<mirror::UpstreamHead>> head() const = 0;
  /// A request for the blob, not yet started. Its answer must tell the size of the whole blob if
  /// that can be found (see mirror::get_sized). A server may ignore the range and answer 200.
  /// @param range  nullopt: the whole blob
  /// @param size   the blob's size in bytes, if the caller knows it
  [[nodiscard]] virtual std::unique_ptr<mirror::UpstreamRequest> get(
      const std::optional<mirror::RangeSpec>& range, std::optional<std::uint64_t> size) const = 0;

  /// False for a stand-in: content whose digest a node has computed, such as a segment. Its reader
  /// may have every copy, so its digest must not be one that a client or a server has merely
  /// claimed.
  [[nodiscard]] virtual bool is_server() const { return true; }
  /// False if the blob must be requested whole. A broken download is then not resumed.
  [[nodiscard]] virtual bool serves_ranges() const { return true; }
  /// True if a 401 or 403 will repeat, as for an expired signed URL. The node then skips equal
  /// origins for a few seconds.
  [[nodiscard]] virtual bool is_denial_final() const { return false; }
  /// The error that a request would fail with before anything is sent; success if none is known.
  [[nodiscard]] virtual boost::system::error_code known_failure() const { return {}; }
  /// True if get() may bring the bytes to a reader that has no swarm.
  [[nodiscard]] virtual bool may_deliver() const { return !known_failure(); }
  /// True if get() from this offset goes on with a response that is already open.
  [[nodiscard]] virtual bool has_response_at(std::uint64_t /*offset*/) const { return false; }
  /// A request is likely to follow, so the origin may open a connection for it.
  virtual void connect_ahead() const {}
};

}  // namespace waggle::content
