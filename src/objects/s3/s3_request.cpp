// From a request's method, target and headers to an operation.
#include "objects/s3/s3_request.hpp"

#include "base/text.hpp"
#include "http/field_names.hpp"
#include "http/url.hpp"
#include "objects/s3/xml_document.hpp"

#include <boost/url/encode.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>

#include <algorithm>
#include <span>

namespace waggle::mirror::s3 {
namespace {

/// Parameters that authenticate a request or only label it.
constexpr std::string_view dropped_parameters[] = {"x-id",
                                                   "X-Amz-Algorithm",
                                                   "X-Amz-Credential",
                                                   "X-Amz-Date",
                                                   "X-Amz-Expires",
                                                   "X-Amz-SignedHeaders",
                                                   "X-Amz-Signature",
                                                   "X-Amz-Security-Token",
                                                   "X-Amz-Content-Sha256",
                                                   "X-Amz-Region-Set",
                                                   "AWSAccessKeyId",
                                                   "Signature",
                                                   "Expires",
                                                   "content-type",
                                                   "content-md5"};

/// Parameters that turn a read into another operation.
constexpr std::string_view other_subresources[] = {"abac",
                                                   "accelerate",
                                                   "acl",
                                                   "analytics",
                                                   "annotation",
                                                   "attributes",
                                                   "cors",
                                                   "encryption",
                                                   "intelligent-tiering",
                                                   "inventory",
                                                   "legal-hold",
                                                   "lifecycle",
                                                   "logging",
                                                   "metadataConfiguration",
                                                   "metadataTable",
                                                   "metrics",
                                                   "notification",
                                                   "object-lock",
                                                   "ownershipControls",
                                                   "policy",
                                                   "policyStatus",
                                                   "publicAccessBlock",
                                                   "replication",
                                                   "requestPayment",
                                                   "restore",
                                                   "retention",
                                                   "select",
                                                   "session",
                                                   "tagging",
                                                   "torrent",
                                                   "website"};

/// A write with any other parameter must not be taken for a PUT or a DELETE.
constexpr std::string_view write_parameters[] = {"delete", "partNumber", "uploadId", "uploads",
                                                 "versionId"};

/// The parameters of the reads that waggle knows, apart from write_parameters.
constexpr std::string_view read_parameters[] = {
    "continuation-token", "delimiter",          "encoding-type", "fetch-owner", "key-marker",
    "list-type",          "location",           "marker",        "max-keys",    "max-parts",
    "max-uploads",        "part-number-marker", "prefix",        "start-after", "upload-id-marker",
    "version-id-marker",  "versioning",         "versions"};

/// A store may take the DELETE of any other subresource for that of the bucket.
constexpr std::string_view deletable_configurations[] = {"analytics",
                                                         "cors",
                                                         "encryption",
                                                         "intelligent-tiering",
                                                         "inventory",
                                                         "lifecycle",
                                                         "metadataConfiguration",
                                                         "metadataTable",
                                                         "metrics",
                                                         "ownershipControls",
                                                         "policy",
                                                         "publicAccessBlock",
                                                         "replication",
                                                         "tagging",
                                                         "website"};

constexpr std::string_view copy_source_header = "x-amz-copy-source";

bool is_read_method(std::string_view method) { return method == "GET" || method == "HEAD"; }

bool is_among(std::span<const std::string_view> names, std::string_view name) {
  return std::any_of(names.begin(), names.end(),
                     [&](std::string_view known) { return iequals(known, name); });
}

std::optional<Error> check_parameters(const Fields& query) {
  for (const auto& [name, value] : query) {
    if (value.find('\0') != std::string::npos)
      return Error{400, "InvalidArgument", "The parameter " + name + " contains a NUL byte."};
    if (to_lower(name).starts_with("x-amz-") && value.find_first_of("\r\n") != std::string::npos)
      return Error{400, "InvalidArgument", "The parameter " + name + " contains a line break."};
  }
  return std::nullopt;
}

/// @param path  decoded: "bucket/key" or "/bucket/key"
std::variant<ObjectName, Error> parse_object_name(std::string_view path) {
  if (!is_utf8(path) || path.find('\0') != std::string_view::npos)
    return Error{400, "InvalidURI", "A key must be percent-encoded UTF-8 without NUL bytes."};
  if (path.starts_with('/')) path.remove_prefix(1);
  const auto slash = path.find('/');
  ObjectName name;
  name.bucket = path.substr(0, slash);
  if (slash != std::string_view::npos) name.key = path.substr(slash + 1);
  if (name.bucket.empty() && !path.empty())
    return Error{400, "InvalidBucketName", "The path must have the form /BUCKET/KEY."};
  if (name.key.size() > key_bytes_max) {
    return Error{400, "KeyTooLongError",
                 "The key has " + std::to_string(name.key.size()) + " bytes; the limit is " +
                     std::to_string(key_bytes_max) + "."};
  }
  return name;
}

/// Sets the request's copy source, from the header or from a presigned URL's parameter.
std::optional<Error> read_copy_source(Request& request, const Fields& headers) {
  constexpr std::string_view version_mark = "?versionId=";
  std::string_view text = header_of(headers, copy_source_header);
  if (text.empty()) text = header_of(request.query, copy_source_header);
  if (text.empty()) return std::nullopt;
  if (const auto at = text.rfind(version_mark); at != std::string_view::npos) {
    request.copy_version = percent_decoded(text.substr(at + version_mark.size()));
    if (request.copy_version != "null") request.unsupported = "Copying a specific version";
    text = text.substr(0, at);
  }
  auto source = parse_object_name(decode_query_text(text));  // s5cmd sends a space as `+`
  if (auto* error = std::get_if<Error>(&source)) return std::move(*error);
  request.copy_source = std::get<ObjectName>(std::move(source));
  if (request.copy_source->key.empty())
    return Error{400, "InvalidArgument", "x-amz-copy-source must have the form BUCKET/KEY."};
  return std::nullopt;
}

/// Clients name the source with its bucket or without. A rename never leaves the bucket.
std::optional<Error> read_rename_source(Request& request, const Fields& headers) {
  constexpr std::string_view header = "x-amz-rename-source";
  std::string_view sent = header_of(headers, header);
  if (sent.empty()) sent = header_of(request.query, header);
  if (sent.empty()) return std::nullopt;
  const std::string text = decode_query_text(sent);
  const std::string bucket = request.name.bucket + "/";
  std::string prefix = text.starts_with('/') ? "/" : "";
  if (text.starts_with(prefix + bucket)) prefix += bucket;
  auto source = parse_object_name(bucket + text.substr(prefix.size()));
  if (auto* error = std::get_if<Error>(&source)) return std::move(*error);
  const std::string& key = std::get<ObjectName>(source).key;
  // A store that cleans up such a path would rename another object.
  if (key.empty() || key.starts_with('/') || key.starts_with("./") ||
      ("/" + key + "/").find("/../") != std::string::npos) {
    return Error{400, "InvalidArgument",
                 "x-amz-rename-source must have the form KEY or BUCKET/KEY, without a .. segment."};
  }
  request.rename_source = std::get<ObjectName>(std::move(source));
  request.rename_prefix = std::move(prefix);
  return std::nullopt;
}

/// These extensions of other stores name a second object, which the store would open with the
/// node's rights. Without the header, the request would overwrite its key with an empty object.
std::optional<Error> refuse_foreign_sources(const Fields& fields) {
  for (const auto& field : fields) {
    const std::string name = to_lower(field.first);
    if (name.starts_with("x-amz-") || is_metadata_field(name)) continue;
    if (matches_field(
            name, {"*-copy-from*", "*-copy-source", "*-fetch-source", "*-move-source", "*-rename",
                   "*-rename-source", "*-symlink-target", "x-object-manifest"}))
      return not_implemented("The header " + name);
  }
  return std::nullopt;
}

/// Reads the objects that a write names besides its own.
std::optional<Error> read_sources(std::string_view method, Request& request,
                                  const Fields& headers) {
  if (auto error = refuse_foreign_sources(headers)) return error;
  if (auto error = refuse_foreign_sources(request.query)) return error;
  if (method != "PUT" || request.name.key.empty()) return std::nullopt;
  if (request.parameter("renameObject")) return read_rename_source(request, headers);
  return read_copy_source(request, headers);
}

std::optional<Operation> bucket_operation(std::string_view method, const Request& request) {
  if (method == "HEAD") return Operation::head_bucket;
  if (method == "POST" && request.parameter("delete")) return Operation::delete_objects;
  if (method != "GET") {
    if (!request.query.empty()) return std::nullopt;
    if (method == "PUT") return Operation::create_bucket;
    if (method == "DELETE") return Operation::delete_bucket;
    return std::nullopt;
  }
  if (request.parameter("location")) return Operation::get_bucket_location;
  if (request.parameter("versioning")) return Operation::get_bucket_versioning;
  if (request.parameter("versions")) return Operation::list_object_versions;
  if (request.parameter("uploads")) return Operation::list_multipart_uploads;
  if (request.parameter("list-type") == "2") return Operation::list_objects_v2;
  return Operation::list_objects;
}

std::optional<Operation> object_operation(std::string_view method, const Request& request) {
  const bool is_copy = request.copy_source.has_value();
  if (method == "HEAD") return Operation::head_object;
  if (request.parameter("uploadId")) {
    if (method == "GET") return Operation::list_parts;
    if (method == "PUT") return is_copy ? Operation::upload_part_copy : Operation::upload_part;
    if (method == "POST") return Operation::complete_multipart_upload;
    if (method == "DELETE") return Operation::abort_multipart_upload;
    return std::nullopt;
  }
  if (method == "GET") return Operation::get_object;
  if (method == "POST" && request.parameter("uploads")) return Operation::create_multipart_upload;
  if (request.parameter("partNumber") || request.parameter("uploads")) return std::nullopt;
  if (method == "PUT") return is_copy ? Operation::copy_object : Operation::put_object;
  if (method == "DELETE") return Operation::delete_object;
  return std::nullopt;
}

std::optional<Operation> operation_of(std::string_view method, const Request& request) {
  if (!request.name.key.empty()) return object_operation(method, request);
  if (!request.name.bucket.empty()) return bucket_operation(method, request);
  if (method == "GET" || method == "HEAD") return Operation::list_buckets;
  return std::nullopt;
}

/// Whether a request for Operation::other may go to a store with the node's signature.
bool may_forward(std::string_view method, const Request& request) {
  // CreateSession would return credentials.
  if (request.name.bucket.empty() || request.parameter("session")) return false;
  if (!is_read_method(method) && method != "PUT" && method != "POST" && method != "DELETE")
    return false;
  if (!request.name.key.empty()) return true;
  return std::ranges::any_of(request.query, [&](const auto& field) {
    if (method == "DELETE") return std::ranges::count(deletable_configurations, field.first) > 0;
    // Without a subresource, a POST is a form upload, whose key is not known here.
    return field.first == "versioning" ||
           selects_other_operation(method, field.first, field.second);
  });
}

/// Sets the operation, and what a local bucket lacks for it.
void classify(std::string_view method, Request& request) {
  const auto known = operation_of(method, request);
  request.operation = known.value_or(Operation::other);
  if (!known) request.unsupported = "This " + std::string(method) + " request";
  for (const auto& [name, value] : request.query) {
    const bool is_other = selects_other_operation(method, name, value);
    // A local bucket ignores a parameter that S3 does not have, as S3 does.
    if (is_other && is_read_method(method) && !is_among(other_subresources, name)) continue;
    if (is_other) request.operation = Operation::other;
    if (is_other || (!is_read_method(method) && to_lower(name).starts_with(copy_source_header)))
      request.unsupported = "The operation with the parameter ?" + name;
  }
}

}  // namespace

bool selects_other_operation(std::string_view method, std::string_view name,
                             std::string_view value) {
  // Presigned URLs carry headers as x-amz-* parameters.
  if (to_lower(name).starts_with("x-") || is_among(dropped_parameters, name)) return false;
  if (std::ranges::count(write_parameters, name) > 0) return false;
  if (!is_read_method(method) || is_among(other_subresources, name)) return true;
  // Subresources have no value, unlike the parameters with which clients defeat caches.
  return value.empty() && !name.starts_with("response-") && !is_among(read_parameters, name);
}

std::string_view header_of(const Fields& headers, std::string_view name) {
  for (const auto& [field, value] : headers) {
    if (iequals(field, name)) return value;
  }
  return {};
}

std::vector<std::string_view> split_list(std::string_view text, char separator) {
  std::vector<std::string_view> items;
  while (!text.empty()) {
    if (const auto item = trim(take_until(text, separator)); !item.empty()) items.push_back(item);
  }
  return items;
}

std::optional<std::string_view> parameter_of(const Fields& query, std::string_view name) {
  for (const auto& [field, value] : query) {
    if (field == name) return value;
  }
  return std::nullopt;
}

std::optional<std::string_view> Request::parameter(std::string_view parameter_name) const {
  return parameter_of(query, parameter_name);
}

std::variant<Request, Error> parse_request(std::string_view method, std::string_view target,
                                           const Fields& headers, std::string_view hosted_bucket) {
  const TargetParts parts = split_target(target);
  if (!parts.path.starts_with('/'))
    return Error{400, "InvalidURI", "The path must have the form /BUCKET/KEY."};
  auto name = parse_object_name(std::string(hosted_bucket) + percent_decoded(parts.path));
  if (const auto* error = std::get_if<Error>(&name)) return *error;
  Request request;
  request.name = std::get<ObjectName>(std::move(name));
  request.query = decode_query(parts.query);
  std::erase_if(request.query,
                [](const auto& field) { return is_among(dropped_parameters, field.first); });
  if (auto error = check_parameters(request.query)) return *std::move(error);
  if (!is_read_method(method)) {
    if (auto error = read_sources(method, request, headers)) return *std::move(error);
  }
  classify(method, request);
  if (request.operation == Operation::other && !may_forward(method, request))
    return not_implemented(request.unsupported);
  return request;
}

TargetParts split_target(std::string_view target) {
  TargetParts parts;
  const auto mark = target.find('?');
  parts.path = target.substr(0, mark);
  if (mark != std::string_view::npos) parts.query = target.substr(mark + 1);
  const auto scheme_end = parts.path.find("://");
  if (parts.path.starts_with('/') || scheme_end == std::string_view::npos) return parts;
  const auto slash = parts.path.find('/', scheme_end + 3);
  parts.path = slash == std::string_view::npos ? "/" : parts.path.substr(slash);
  return parts;
}

std::string decode_query_text(std::string_view text) {
  std::string spaced(text);
  std::replace(spaced.begin(), spaced.end(), '+', ' ');
  return percent_decoded(spaced);
}

Fields decode_query(std::string_view query) {
  Fields fields;
  for (const std::string_view item : split_list(query, '&')) {
    const auto equals = item.find('=');
    fields.emplace_back(decode_query_text(item.substr(0, equals)), std::string());
    if (equals != std::string_view::npos)
      fields.back().second = decode_query_text(item.substr(equals + 1));
  }
  return fields;
}

std::string encode_path(std::string_view text) {
  static constexpr auto kept = boost::urls::unreserved_chars + '/';
  return boost::urls::encode({text.data(), text.size()}, kept);
}

std::string encode_query(const Fields& query) {
  Fields encoded;
  for (const auto& [name, value] : query)
    encoded.emplace_back(encode_component(name), encode_component(value));
  std::sort(encoded.begin(), encoded.end());
  std::string text;
  for (const auto& [name, value] : encoded)
    text.append(text.empty() ? "" : "&").append(name).append("=").append(value);
  return text;
}

std::string encode_target(const ObjectName& name, const Fields& query) {
  std::string target = "/";
  target += encode_component(name.bucket);
  if (!name.key.empty()) target.append("/").append(encode_path(name.key));
  if (!query.empty()) target.append("?").append(encode_query(query));
  return target;
}

}  // namespace waggle::mirror::s3
