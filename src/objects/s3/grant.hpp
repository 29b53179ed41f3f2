// What one access key of `objects.grants` may do. The rules: docs/reference/grants.md.
#pragma once

#include "objects/s3/s3_request.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror::s3 {

/// `write` includes `read`.
enum class Right : std::uint8_t { read, write };
enum class BucketKind : std::uint8_t { absent, local, backed };

/// A store gets requests with the node's signature, so whatever this class does not understand is
/// refused. Each check returns the refusal, if there is one, and costs O(items).
class Grant {
 public:
  /// Each item is "BUCKET" or "BUCKET/PREFIX".
  Grant(const std::vector<std::string>& read, const std::vector<std::string>& write);

  /// Two operations need more from the caller: ListBuckets a shows() for each bucket, and
  /// DeleteObjects a check_object() for each key.
  /// @param kind  of the request's bucket
  [[nodiscard]] std::optional<Error> check(std::string_view method, const Request& request,
                                           const Fields& headers, BucketKind kind) const;
  [[nodiscard]] std::optional<Error> check_object(Right right, const ObjectName& name) const;
  /// For listing or reading all keys that begin with `prefix.key`.
  [[nodiscard]] std::optional<Error> check_prefix(const ObjectName& prefix) const;
  /// True if any item names the bucket.
  [[nodiscard]] bool shows(std::string_view bucket) const;

 private:
  [[nodiscard]] bool covers(Right right, const ObjectName& name) const;
  [[nodiscard]] std::optional<Error> require(Right right, const ObjectName& name) const;
  [[nodiscard]] std::optional<Error> check_operation(std::string_view method,
                                                     const Request& request, BucketKind kind) const;
  [[nodiscard]] std::optional<Error> check_head(const ObjectName& name) const;
  [[nodiscard]] std::optional<Error> check_subresource(std::string_view method,
                                                       const Request& request) const;
  [[nodiscard]] std::optional<Error> check_sources(const Request& request) const;

  std::vector<ObjectName> read_;  ///< `key` is the prefix; includes the items of `write_`
  std::vector<ObjectName> write_;
};

/// True if every XML parser finds the same keys in this body of DeleteObjects. They differ about
/// repeated elements, namespace prefixes, entities and encodings.
[[nodiscard]] bool is_plain_delete_request(std::string_view xml);

}  // namespace waggle::mirror::s3
