// Operations, parameters and extension headers each have a list of what is allowed.
#include "objects/s3/grant.hpp"

#include "base/text.hpp"
#include "objects/s3/xml_document.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

/// Patterns of the x-* headers that concern only the request's own object or a checked source.
constexpr std::string_view confined_extensions[] = {
    // S3
    "x-amz-acl", "x-amz-api-version", "x-amz-checksum-*", "x-amz-client-token",
    "x-amz-content-sha256", "x-amz-copy-source*", "x-amz-date", "x-amz-decoded-content-length",
    "x-amz-expected-bucket-owner", "x-amz-grant-*", "x-amz-if-*", "x-amz-max-parts", "x-amz-meta-*",
    "x-amz-metadata-directive", "x-amz-mp-object-size", "x-amz-object-*",
    "x-amz-optional-object-attributes", "x-amz-part-number-marker", "x-amz-rename-source*",
    "x-amz-request-payer", "x-amz-sdk-*", "x-amz-security-token", "x-amz-server-side-encryption*",
    "x-amz-source-expected-bucket-owner", "x-amz-storage-class", "x-amz-tagging*", "x-amz-te",
    "x-amz-trailer", "x-amz-user-agent", "x-amz-website-redirect-location",
    "x-amz-write-offset-bytes",
    // Conditions and metadata of other stores
    "x-cos-forbid-overwrite", "x-goog-hash", "x-goog-if-*", "x-goog-meta-*",
    "x-oss-forbid-overwrite",
    // Proxies and tracing
    "x-amzn-trace-id", "x-b3-*", "x-cloud-trace-context", "x-correlation-id", "x-datadog-*",
    "x-envoy-*", "x-forwarded-*", "x-real-ip", "x-request-id", "x-requested-with", "x-scheme"};

constexpr std::string_view granted_listing_parameters[] = {"continuation-token",
                                                           "delimiter",
                                                           "encoding-type",
                                                           "fetch-owner",
                                                           "key-marker",
                                                           "list-type",
                                                           "marker",
                                                           "max-keys",
                                                           "max-uploads",
                                                           "metadata",
                                                           "prefix",
                                                           "start-after",
                                                           "upload-id-marker",
                                                           "uploads",
                                                           "version-id-marker",
                                                           "versions"};

constexpr std::string_view part_listing_parameters[] = {"encoding-type", "max-parts",
                                                        "part-number-marker", "uploadId"};

/// The others name further buckets or accounts, as a policy or a replication rule does.
constexpr std::string_view readable_configurations[] = {
    "acl", "cors", "encryption", "lifecycle", "object-lock", "requestPayment", "tagging"};

struct SubresourceRule {
  std::string_view method;
  std::string_view name;
  Right right;
};
/// RestoreObject is missing because its body can name another object to write.
constexpr SubresourceRule object_subresource_rules[] = {
    {"GET", "acl", Right::read},         {"PUT", "acl", Right::write},
    {"GET", "attributes", Right::read},  {"GET", "legal-hold", Right::read},
    {"PUT", "legal-hold", Right::write}, {"PUT", "renameObject", Right::write},
    {"GET", "retention", Right::read},   {"PUT", "retention", Right::write},
    {"POST", "select", Right::read},     {"GET", "tagging", Right::read},
    {"PUT", "tagging", Right::write},    {"DELETE", "tagging", Right::write}};

Error not_granted(const std::string& what) {
  return {403, "AccessDenied", "This access key may not " + what + " (objects.grants)."};
}

std::vector<ObjectName> granted_prefixes(const std::vector<std::string>& items) {
  std::vector<ObjectName> prefixes;
  for (std::string_view item : items) {
    const std::string_view bucket = take_until(item, '/');
    prefixes.push_back({std::string(bucket), std::string(item)});
  }
  return prefixes;
}

/// Some stores also split at a backslash, and ignore blanks around a segment.
bool has_parent_segment(std::string path) {
  if (path.find("..") == std::string::npos) return false;
  std::ranges::replace(path, '\\', '/');
  return std::ranges::any_of(split_at(path, '/'),
                             [](std::string_view part) { return trim_pasted(part) == ".."; });
}

/// A store that resolves paths could take such a key for the bucket itself.
bool begins_at_root(std::string_view key) {
  const std::string_view first = trim_pasted(key.substr(0, key.find_first_of("/\\")));
  return first.empty() || first == ".";
}

/// Some stores read an underscore in a header's name as a hyphen.
bool is_extension(std::string_view name) {
  return iequals(name.substr(0, 2), "x-") || iequals(name.substr(0, 2), "x_");
}

bool is_confined_field(std::string_view name) {
  if (!is_extension(name)) return true;
  // With this metadata MinIO unpacks an archive, to the keys that the archive names.
  if (glob_matches("*snowball*", name)) return false;
  return std::ranges::any_of(confined_extensions,
                             [&](std::string_view known) { return glob_matches(known, name); });
}

/// With a further parameter, a store might choose another operation than waggle has.
std::optional<Error> allow_parameters(const Request& request,
                                      std::span<const std::string_view> allowed) {
  std::set<std::string_view> seen;
  for (const auto& [name, value] : request.query) {
    if (is_extension(name)) continue;
    if (std::ranges::count(allowed, name) == 0)
      return not_granted("use the parameter " + name + " here");
    if (!seen.insert(name).second) return not_granted("repeat the parameter " + name);
  }
  return std::nullopt;
}

std::optional<Error> allow_only_flag(const Request& request, std::string_view name) {
  if (request.parameter(name) != "")
    return not_granted("give the parameter " + std::string(name) + " a value");
  return allow_parameters(request, {&name, 1});
}

bool is_xml_element(pugi::xml_node node) { return node.type() == pugi::node_element; }

bool is_plain_deletion(pugi::xml_node object) {
  std::set<std::string_view> unused = {"ETag", "Key", "LastModifiedTime", "Size", "VersionId"};
  for (const pugi::xml_node field : object.children()) {
    if (!is_xml_element(field)) continue;
    if (unused.erase(field.name()) == 0 || field.find_child(is_xml_element)) return false;
  }
  return !has_parent_segment(text_of(object.child("VersionId")));
}

}  // namespace

Grant::Grant(const std::vector<std::string>& read, const std::vector<std::string>& write)
    : read_(granted_prefixes(read)), write_(granted_prefixes(write)) {
  read_.insert(read_.end(), write_.begin(), write_.end());
}

std::optional<Error> Grant::check(std::string_view method, const Request& request,
                                  const Fields& headers, BucketKind kind) const {
  if (request.operation == Operation::list_buckets) return std::nullopt;
  if (!shows(request.name.bucket)) return not_granted("use the bucket " + request.name.bucket);
  if (auto error = check_operation(method, request, kind)) return error;
  if (auto error = check_sources(request)) return error;
  if (kind != BucketKind::backed) return std::nullopt;
  for (const Fields* fields : {&headers, &request.query}) {
    for (const auto& [name, value] : *fields) {
      if (!is_confined_field(name)) return not_granted("send " + name + " to the store");
      if ((name == "uploadId" || name == "versionId") && has_parent_segment(value))
        return not_granted("use a .. segment in " + name);
    }
  }
  return std::nullopt;
}

std::optional<Error> Grant::check_object(Right right, const ObjectName& name) const {
  if (begins_at_root(name.key)) return not_granted("use a key that begins with / or ./");
  return require(right, name);
}

std::optional<Error> Grant::check_prefix(const ObjectName& prefix) const {
  auto error = require(Right::read, prefix);
  if (!error) return std::nullopt;
  const auto below = std::ranges::find_if(read_, [&](const ObjectName& item) {
    return item.bucket == prefix.bucket && item.key.starts_with(prefix.key);
  });
  if (below != read_.end()) error->message += " Name a longer prefix, such as " + below->key;
  return error;
}

bool Grant::shows(std::string_view bucket) const {
  return std::ranges::any_of(read_, [&](const ObjectName& item) { return item.bucket == bucket; });
}

bool Grant::covers(Right right, const ObjectName& name) const {
  return std::ranges::any_of(right == Right::read ? read_ : write_, [&](const ObjectName& item) {
    return item.bucket == name.bucket && name.key.starts_with(item.key);
  });
}

std::optional<Error> Grant::require(Right right, const ObjectName& name) const {
  if (has_parent_segment(name.key)) return not_granted("use a key with a .. segment");
  if (covers(right, name)) return std::nullopt;
  const std::string verb = right == Right::read ? "read " : "write ";
  return not_granted(verb +
                     (name.key.empty() ? "all of " + name.bucket : name.bucket + "/" + name.key));
}

std::optional<Error> Grant::check_operation(std::string_view method, const Request& request,
                                            BucketKind kind) const {
  const ObjectName& name = request.name;
  const bool writes_here = std::ranges::count(write_, name.bucket, &ObjectName::bucket) > 0;
  switch (request.operation) {
    case Operation::list_buckets:
    case Operation::head_bucket:
      return allow_parameters(request, {});
    case Operation::get_bucket_location:
      return allow_only_flag(request, "location");
    case Operation::get_bucket_versioning:
      return allow_only_flag(request, "versioning");
    case Operation::create_bucket:
      // rclone creates the bucket before each upload, which changes nothing if it exists.
      if (kind != BucketKind::absent && writes_here) return std::nullopt;
      return require(Right::write, name);
    case Operation::delete_bucket:
      return require(Right::write, name);
    case Operation::list_objects:
    case Operation::list_objects_v2:
    case Operation::list_object_versions:
    case Operation::list_multipart_uploads:
      if (auto error = allow_parameters(request, granted_listing_parameters)) return error;
      return check_prefix({name.bucket, std::string(request.parameter("prefix").value_or(""))});
    case Operation::delete_objects:
      return allow_only_flag(request, "delete");
    case Operation::get_object:
      return check_object(Right::read, name);
    case Operation::head_object:
      return check_head(name);
    case Operation::list_parts:
      if (auto error = allow_parameters(request, part_listing_parameters)) return error;
      return check_object(Right::write, name);
    case Operation::put_object:
    case Operation::copy_object:
    case Operation::delete_object:
    case Operation::create_multipart_upload:
    case Operation::upload_part:
    case Operation::upload_part_copy:
    case Operation::complete_multipart_upload:
    case Operation::abort_multipart_upload:
      // A store might take the request for a batch delete, whose keys were not checked.
      if (request.parameter("delete")) return not_granted("use the parameter delete here");
      return check_object(Right::write, name);
    case Operation::other:
      break;
  }
  return check_subresource(method, request);
}

std::optional<Error> Grant::check_head(const ObjectName& name) const {
  // Before they use the directory "a/", clients ask whether "a" is a file, and some stop at a 403.
  const ObjectName directory{name.bucket, name.key + "/"};
  if (!covers(Right::read, name) && covers(Right::read, directory))
    return Error{404, "NoSuchKey", "The key names a directory."};
  return check_object(Right::read, name);
}

std::optional<Error> Grant::check_subresource(std::string_view method,
                                              const Request& request) const {
  if (request.name.key.empty()) {
    if (method != "GET") return not_granted("change the configuration of a bucket");
    if (auto error = allow_parameters(request, readable_configurations)) return error;
    return require(Right::read, request.name);
  }
  for (const SubresourceRule& rule : object_subresource_rules) {
    if (rule.method != method || !request.parameter(rule.name)) continue;
    const std::string_view allowed[] = {rule.name, "select-type", "versionId"};
    if (auto error = allow_parameters(request, allowed)) return error;
    return check_object(rule.right, request.name);
  }
  return not_granted("use this operation");
}

std::optional<Error> Grant::check_sources(const Request& request) const {
  if (request.copy_source) {
    if (auto error = check_object(Right::read, *request.copy_source)) return error;
    if (has_parent_segment(request.copy_version))
      return not_granted("use a .. segment in versionId");
  }
  if (!request.rename_source) return std::nullopt;
  return check_object(Right::write, *request.rename_source);
}

bool is_plain_delete_request(std::string_view xml) {
  std::string_view rest = trim_pasted(xml);
  if (rest.starts_with("<?xml")) {
    const std::string_view declaration = take_until(rest, '>');
    if (glob_matches("*encoding*", declaration) &&
        (!glob_matches("*encoding=?utf-8*", declaration) ||
         glob_matches("*encoding*encoding*", declaration)))
      return false;
  }
  if (rest.find("<!") != std::string_view::npos || rest.find("<?") != std::string_view::npos)
    return false;
  pugi::xml_document document;
  const pugi::xml_node root = load_xml(document, xml);
  if (!root || root.next_sibling() || !is_utf8(xml)) return false;
  return std::all_of(root.begin(), root.end(), [](pugi::xml_node child) {
    const std::string_view name = child.name();
    if (name == "Object") return is_plain_deletion(child);
    return !is_xml_element(child) || (name == "Quiet" && !child.find_child(is_xml_element));
  });
}

}  // namespace waggle::mirror::s3
