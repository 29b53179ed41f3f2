// The rules for the headers and names of local buckets.
#include "objects/s3/object_headers.hpp"

#include "base/text.hpp"
#include "content/object_table.hpp"

#include <algorithm>
#include <map>
#include <string>

namespace waggle::mirror::s3 {
namespace {

/// The rest of the table's limit is for checksums.
constexpr std::size_t metadata_bytes_max = content::StoredObject::header_bytes_max - 512;

struct UnsupportedHeader {
  std::string_view prefix;
  const char* feature;
  std::string_view harmless_values;  ///< separated by commas
};

constexpr UnsupportedHeader unsupported_headers[] = {
    {"x-amz-server-side-encryption", "Encryption", ""},
    {"x-amz-copy-source-server-side-encryption", "Encryption", ""},
    {"x-amz-object-lock-", "Object lock", "OFF"},
    {"x-amz-bucket-object-lock-enabled", "Object lock", "false"},
    {"x-amz-tagging", "Tagging", "COPY,REPLACE"},  // the values of x-amz-tagging-directive
    {"x-amz-acl", "An ACL", "private,bucket-owner-full-control,bucket-owner-read"},
    {"x-amz-grant-", "An ACL", ""},
    {"x-amz-storage-class", "A storage class", "STANDARD"},
    {"x-amz-website-redirect-location", "A website redirect", ""},
    {"x-amz-write-offset-bytes", "Appending", ""},
    {"x-amz-if-match-", "A conditional write", ""},
    {"cf-copy-destination-if-", "A conditional write", ""},
    {"x-cos-forbid-overwrite", "A conditional write", "false"},
    {"x-oss-forbid-overwrite", "A conditional write", "false"},
    {"x-goog-if-", "A condition on the generation", ""},
    {"x-goog-encryption-", "Encryption", ""},
};

bool is_write(Operation operation) {
  return operation == Operation::put_object || operation == Operation::copy_object ||
         operation == Operation::delete_object || operation == Operation::delete_objects ||
         operation == Operation::create_multipart_upload ||
         operation == Operation::complete_multipart_upload;
}

const char* unsupported_feature(Operation operation, const std::string& name,
                                std::string_view value) {
  if (is_write(operation) &&
      (name == "if-match" || name == "if-none-match" || name == "if-unmodified-since")) {
    return "A conditional write";
  }
  if (name == "content-range" && operation == Operation::put_object) return "A partial write";
  if (name == "x-amz-checksum-algorithm" && !parse_checksum_algorithm(value))
    return "This checksum algorithm";
  for (const UnsupportedHeader& header : unsupported_headers) {
    if (!name.starts_with(header.prefix)) continue;
    const auto harmless = split_list(header.harmless_values, ',');
    const auto is_value = [&](std::string_view known) { return iequals(known, value); };
    if (std::none_of(harmless.begin(), harmless.end(), is_value)) return header.feature;
  }
  return nullptr;
}

bool is_stored_header(const std::string& name) {
  return name.starts_with("x-amz-meta-") || name == "content-type" || name == "cache-control" ||
         name == "content-disposition" || name == "content-encoding" ||
         name == "content-language" || name == "expires";
}

std::string without_aws_chunked(std::string_view encodings) {
  if (to_lower(encodings).find("aws-chunked") == std::string::npos) return std::string(encodings);
  std::string rest;
  for (const std::string_view encoding : split_list(encodings, ',')) {
    if (!iequals(encoding, "aws-chunked")) rest.append(rest.empty() ? "" : ", ").append(encoding);
  }
  return rest;
}

}  // namespace

Fields with_query_headers(Fields headers, const Fields& query) {
  for (const auto& [name, value] : query) {
    const std::string lower = to_lower(name);
    // SDKs put the checksum of an empty body into a presigned URL.
    if (!lower.starts_with("x-amz-") || algorithm_of_header(lower)) continue;
    if (std::all_of(name.begin(), name.end(), is_token_char) && header_of(headers, name).empty())
      headers.emplace_back(name, value);
  }
  return headers;
}

std::optional<Error> refuse_unsupported(Operation operation, const Fields& headers) {
  for (const auto& [name, value] : headers) {
    if (value.empty()) continue;
    const std::string lower = to_lower(name);
    if (const char* feature = unsupported_feature(operation, lower, value))
      return not_implemented(std::string(feature) + " (" + lower + ") in a local bucket");
  }
  return std::nullopt;
}

std::variant<Fields, Error> stored_headers(const Fields& headers) {
  std::map<std::string, std::string> values;
  for (const auto& [name, sent] : headers) {
    const std::string lower = to_lower(name);
    if (!is_stored_header(lower)) continue;
    const std::string value = lower == "content-encoding" ? without_aws_chunked(sent) : sent;
    if (value.empty() && !lower.starts_with("x-amz-meta-")) continue;
    const auto [entry, is_new] = values.try_emplace(lower, value);
    if (!is_new) entry->second.append(",").append(value);
  }
  values.try_emplace("content-type", "binary/octet-stream");
  std::size_t size = 0;
  for (const auto& [name, value] : values) size += name.size() + value.size();
  if (size > metadata_bytes_max) {
    return Error{400, "MetadataTooLarge",
                 "The metadata has " + std::to_string(size) + " bytes; the limit is " +
                     std::to_string(metadata_bytes_max) + "."};
  }
  return Fields(values.begin(), values.end());
}

std::optional<ChecksumAlgorithm> requested_checksum(const Fields& headers) {
  return parse_checksum_algorithm(header_of(headers, "x-amz-checksum-algorithm"));
}

Fields checksum_headers(const Fields& headers) {
  Fields checksums;
  for (const auto& field : headers) {
    if (field.first.starts_with(checksum_prefix)) checksums.push_back(field);
  }
  return checksums;
}

Fields checksum_elements(const Fields& headers) {
  Fields elements;
  for (const auto& [name, value] : headers) {
    if (const auto algorithm = algorithm_of_header(name))
      elements.emplace_back(std::string("Checksum").append(checksum_name(*algorithm)), value);
    if (name == "x-amz-checksum-algorithm") elements.emplace_back("ChecksumAlgorithm", value);
    if (name == "x-amz-checksum-type") elements.emplace_back("ChecksumType", value);
  }
  return elements;
}

std::optional<Error> check_bucket_name(std::string_view name) {
  constexpr auto none = std::string_view::npos;
  const auto is_label = [](std::string_view label) {
    return !label.starts_with('-') && !label.ends_with('-');
  };
  const auto labels = split_list(name, '.');
  const bool is_address = labels.size() == 4 && name.find_first_not_of("0123456789.") == none;
  if (name.size() >= 3 && name.size() <= 63 && !is_address &&
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-") == none &&
      !name.starts_with('.') && !name.ends_with('.') && name.find("..") == none &&
      std::all_of(labels.begin(), labels.end(), is_label)) {
    return std::nullopt;
  }
  return Error{400, "InvalidBucketName",
               "A bucket name is a DNS name of 3 to 63 lower-case letters, digits, hyphens and "
               "dots, and not an IP address."};
}

}  // namespace waggle::mirror::s3
