// What an S3 request asks for.
#pragma once

#include "objects/s3/s3_error.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace waggle::mirror::s3 {

/// Headers, or decoded query parameters, in the order in which they were sent.
using Fields = std::vector<std::pair<std::string, std::string>>;

/// The first header of that name, in any letter case; empty if there is none.
[[nodiscard]] std::string_view header_of(const Fields& headers, std::string_view name);

/// The trimmed, non-empty items of a list such as "gzip, br".
[[nodiscard]] std::vector<std::string_view> split_list(std::string_view text, char separator);

inline constexpr std::size_t key_bytes_max = 1024;

enum class Operation : std::uint8_t {
  list_buckets,
  create_bucket,
  head_bucket,
  delete_bucket,
  get_bucket_location,
  get_bucket_versioning,
  list_objects,
  list_objects_v2,
  list_object_versions,
  list_multipart_uploads,
  delete_objects,
  get_object,
  head_object,
  put_object,
  copy_object,
  delete_object,
  create_multipart_upload,
  upload_part,
  upload_part_copy,
  list_parts,
  complete_multipart_upload,
  abort_multipart_upload,
  other,  ///< only a backing store can answer it: tags, ACLs, a restore
};

struct ObjectName {
  std::string bucket;
  std::string key;  ///< decoded, and otherwise as sent: `..` and `//` have no meaning
};

struct Request {
  Operation operation = Operation::list_buckets;
  ObjectName name;
  Fields query;                           ///< without the parameters of a presigned URL
  std::optional<ObjectName> copy_source;  ///< of x-amz-copy-source
  std::string copy_version;               ///< the source's versionId; may be empty
  /// Of RenameObject, which deletes it. Its bucket is always that of `name`.
  std::optional<ObjectName> rename_source;
  /// What preceded the key in x-amz-rename-source: nothing, "/", "BUCKET/" or "/BUCKET/".
  std::string rename_prefix;
  /// Not empty: why a local bucket answers NotImplemented, as a noun phrase.
  std::string unsupported;

  /// nullopt if the query has no such parameter.
  [[nodiscard]] std::optional<std::string_view> parameter(std::string_view parameter_name) const;
};

/// A request that neither kind of bucket takes is the error NotImplemented.
/// @param target         as on the request line, also in absolute form
/// @param hosted_bucket  the bucket that the Host names; empty in path style
[[nodiscard]] std::variant<Request, Error> parse_request(std::string_view method,
                                                         std::string_view target,
                                                         const Fields& headers,
                                                         std::string_view hosted_bucket = {});

/// True if the parameter selects, or may select, an operation that waggle does not serve itself.
[[nodiscard]] bool selects_other_operation(std::string_view method, std::string_view name,
                                           std::string_view value);

/// The two parts of a request target, still encoded.
struct TargetParts {
  std::string_view path;  ///< without the scheme and authority of the absolute form
  std::string_view query;
};
[[nodiscard]] TargetParts split_target(std::string_view target);

/// As percent_decoded, and `+` is a space.
[[nodiscard]] std::string decode_query_text(std::string_view text);
[[nodiscard]] Fields decode_query(std::string_view query);
/// Percent-encodes everything but unreserved characters and `/`.
[[nodiscard]] std::string encode_path(std::string_view text);
/// Sorted, and with `=` after every name.
[[nodiscard]] std::string encode_query(const Fields& query);
/// The first parameter of exactly that name.
[[nodiscard]] std::optional<std::string_view> parameter_of(const Fields& query,
                                                           std::string_view name);

/// "/bucket/key?query", percent-encoded as Signature Version 4 prescribes.
[[nodiscard]] std::string encode_target(const ObjectName& name, const Fields& query);

}  // namespace waggle::mirror::s3
