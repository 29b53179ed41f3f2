// A header passes unless a rule here gives a reason against it.
#include "objects/stores/store_messages.hpp"

#include "base/endpoint.hpp"
#include "base/text.hpp"
#include "http/field_names.hpp"
#include "objects/s3/checksum.hpp"
#include "objects/s3/listing.hpp"
#include "objects/s3/object_headers.hpp"

#include <fmt/format.h>
#include <pugixml.hpp>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <iterator>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

bool is_among(std::string_view text, std::initializer_list<std::string_view> choices) {
  return std::ranges::find(choices, text) != choices.end();
}

enum class HeaderRole : std::uint8_t { withheld, incidental, significant };

/// The store must see the node as its client: policies may trust an address or a referrer.
bool identifies_client(std::string_view name) {
  return matches_field(name, {"host",
                              "*authorization",
                              "*user-agent",
                              "x-amz-date",
                              "*-content-sha256",
                              "*-security-token",
                              "x-amz-s3session-token",
                              "x-amz-region-set",
                              "x-goog-date",
                              "x-goog-api-client",
                              "x-goog-iam-*",
                              "*-api-key",
                              "x-auth-*",
                              "cookie",
                              "date",
                              "origin",
                              "referer",
                              "*forwarded*",
                              "x-real-ip",
                              "*-client-ip",
                              "cf-access-*",
                              "cf-connecting-ip",
                              "x-scheme"});
}

/// The store or its proxy would do something other than what the node has checked and reports as
/// written.
bool redirects_request(std::string_view name) {
  return matches_field(
      name,
      {"x-amz-copy-source", "x-amz-rename-source", "x-http-method*", "x-method-override", "x-host",
       "x-original-*", "x-rewrite-url", "x-envoy-*", "x-goog-resumable", "x-minio-force-*",
       "x-minio-internal-*", "x-minio-source-*", "x-oss-callback*", "x-tos-callback*"});
}

/// Includes the headers that the message's Connection header names.
bool is_for_this_hop(std::string_view name, const Fields& headers) {
  return is_hop_field(name) ||
         std::ranges::any_of(split_list(header_of(headers, "connection"), ','),
                             [name](std::string_view option) { return iequals(option, name); });
}

HeaderRole role_of_header(std::string_view name, const Fields& headers) {
  if (is_metadata_field(name)) return HeaderRole::significant;
  if (identifies_client(name) || is_for_this_hop(name, headers) || redirects_request(name) ||
      matches_field(name,
                    {"x-amz-trailer", "x-amz-decoded-content-length", "x-amz-te", "x-waggle-*"}))
    return HeaderRole::withheld;
  // Some stores read an underscore as a hyphen, which would evade the rules above.
  if (name.find('_') != std::string_view::npos) return HeaderRole::withheld;
  // S3 wants all of these signed.
  if (name.starts_with("x-amz-")) return HeaderRole::significant;
  // Whoever holds a presigned URL must not be able to add rights to the object.
  if (matches_field(name, {"*-acl", "*-grant-*"}) &&
      !header_of(headers, "authorization").starts_with("AWS4-HMAC-SHA256 "))
    return HeaderRole::withheld;
  const bool is_incidental =
      matches_field(name,
                    {"accept*", "amz-sdk-*", "*clickhouse-*", "cdn-loop", "cf-ipcountry", "cf-ray",
                     "cf-visitor", "dnt", "icy-metadata", "l5d-*", "pragma", "priority", "sec-*",
                     "upgrade-insecure-requests", "via", "x-request-start", "x-requested-with"}) ||
      is_tracing_field(name);
  return is_incidental ? HeaderRole::incidental : HeaderRole::significant;
}

/// The cache evaluates it, or it means nothing in a read: some clients send their settings for
/// uploads with every request.
bool is_known_in_read(std::string_view name) {
  return matches_field(name, {"range",
                              "if-match",
                              "if-none-match",
                              "if-modified-since",
                              "if-unmodified-since",
                              "if-range",
                              "x-amz-checksum-*",
                              "x-amz-expected-bucket-owner",
                              "x-amz-request-payer",
                              "cache-control",
                              "content-*",
                              "expires",
                              "x-amz-acl",
                              "x-amz-api-version",
                              "x-amz-cf-id",
                              "x-amz-grant-*",
                              "x-amz-sdk-*",
                              "x-amz-server-side-encryption",
                              "x-amz-server-side-encryption-aws-kms-key-id",
                              "x-amz-server-side-encryption-bucket-key-enabled",
                              "x-amz-server-side-encryption-context",
                              "x-amz-storage-class",
                              "x-amz-tagging",
                              "x-goog-project-id"}) ||
         is_metadata_field(name) || is_tracing_field(name);
}

std::string codings_without_framing(std::string_view codings) {
  if (to_lower(codings).find("aws-chunked") == std::string::npos) return std::string(codings);
  std::string kept;
  while (!codings.empty()) {
    const std::string_view coding = trim(take_until(codings, ','));
    if (!iequals(coding, "aws-chunked")) kept.append(kept.empty() ? "" : ",").append(coding);
  }
  return kept;
}

bool is_region_name(std::string_view text) {
  return text.size() <= 64 && std::ranges::all_of(text, [](char c) {
           return (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z') || (c >= '0' && c <= '9') ||
                  c == '-' || c == '_';
         });
}

/// SDKs put the checksum of an empty body into a presigned URL. Checksums therefore stay in the
/// query, where the store treats them as it does in its own presigned URLs.
bool stands_for_header(const Fields::value_type& parameter) {
  const std::string name = to_lower(parameter.first);
  return name.starts_with("x-amz-") && name != "x-amz-sdk-checksum-algorithm" &&
         !algorithm_of_header(name);
}

bool is_body_digest(const Fields::value_type& field) {
  return matches_field(to_lower(field.first), {"content-md5", "x-amz-checksum-*",
                                               "x-amz-sdk-checksum-algorithm", "x-goog-hash"});
}

}  // namespace

Fields query_for_store(Fields query) {
  std::erase_if(query, stands_for_header);
  return query;
}

Fields headers_for_store(const Fields& client_headers, const Request& request) {
  Fields passed;
  if (request.copy_source) {
    Fields version;
    if (!request.copy_version.empty()) version.emplace_back("versionId", request.copy_version);
    passed.emplace_back("x-amz-copy-source", encode_target(*request.copy_source, version));
  }
  Fields carried;
  std::ranges::copy_if(request.query, std::back_inserter(carried), stands_for_header);
  for (const auto& [typed, value] : with_query_headers(client_headers, carried)) {
    std::string name = to_lower(typed);
    if (role_of_header(name, client_headers) != HeaderRole::significant) continue;
    if (name == "content-encoding") {
      std::string codings = codings_without_framing(value);
      if (!codings.empty()) passed.emplace_back(std::move(name), std::move(codings));
      continue;
    }
    passed.emplace_back(std::move(name), value);
  }
  return passed;
}

Fields incidental_headers(const Fields& client_headers, Operation operation) {
  const bool reads_object =
      operation == Operation::get_object || operation == Operation::head_object;
  Fields passed;
  for (const auto& [typed, value] : client_headers) {
    std::string name = to_lower(typed);
    // The node reads the store's documents, so they must be plain XML.
    if (name == "accept" || (name == "accept-encoding" && !reads_object)) continue;
    if (role_of_header(name, client_headers) == HeaderRole::incidental)
      passed.emplace_back(std::move(name), value);
  }
  return passed;
}

bool has_unknown_read_header(const Fields& client_headers, const Request& request) {
  const auto is_unknown = [&](const Fields::value_type& field) {
    const std::string name = to_lower(field.first);
    return role_of_header(name, client_headers) == HeaderRole::significant &&
           !is_known_in_read(name);
  };
  return std::ranges::any_of(client_headers, is_unknown) ||
         std::ranges::any_of(request.query, [&](const auto& field) {
           // `generation` is Google's versionId.
           return matches_field(to_lower(field.first),
                                {"generation", "x-amz-*", "x-goog-*", "x-oss-*"}) &&
                  is_unknown(field);
         });
}

std::string rename_source_for_store(const Request& request, const std::string& bucket) {
  const std::string key = request.rename_source.value_or(ObjectName()).key;
  std::string path = request.rename_prefix.starts_with('/') ? "/" : "";
  // The store must not take the key's first directory for the bucket.
  if (request.rename_prefix != path || key.starts_with(bucket + "/")) path += bucket + "/";
  return encode_path(path + key);
}

void replace_body_digests(Fields& headers, Fields& query, std::string_view body) {
  std::erase_if(headers, is_body_digest);
  std::erase_if(query, is_body_digest);
  Checksum md5(ChecksumAlgorithm::md5);
  md5.update(as_bytes(body));
  headers.emplace_back("content-md5", to_base64(md5.finish()));
}

Fields headers_for_client(const Fields& store_headers) {
  Fields passed;
  for (const auto& field : store_headers) {
    const std::string name = to_lower(field.first);
    if (!is_for_this_hop(name, store_headers) && !is_server_field(name)) passed.push_back(field);
  }
  return passed;
}

void rename_metadata(Fields& store_headers, std::string_view prefix) {
  for (auto& [name, value] : store_headers) {
    if (to_lower(name).starts_with(prefix)) name.replace(0, prefix.size(), "x-amz-meta-");
  }
}

void use_google_names(Fields& headers, Fields& query) {
  std::erase_if(headers,
                [](const auto& field) { return to_lower(field.first).starts_with("x-amz-"); });
  for (auto& [name, value] : query) {
    if (name == "versionId") name = "generation";
  }
}

bool accepts_gzip(const Fields& client_headers) {
  for (std::string_view item : split_list(header_of(client_headers, "accept-encoding"), ',')) {
    if (iequals(trim(take_until(item, ';')), "gzip"))
      return item.empty() || item.find_first_of("123456789") != std::string_view::npos;
  }
  return false;
}

bool declares_transcoding(const Fields& store_headers) {
  return iequals(header_of(store_headers, "x-goog-stored-content-encoding"), "gzip") &&
         to_lower(header_of(store_headers, "cache-control")).find("no-transform") ==
             std::string::npos;
}

bool may_be_transcoded(unsigned status, const Fields& store_headers) {
  if (status / 100 != 2 || !header_of(store_headers, "content-encoding").empty()) return false;
  return declares_transcoding(store_headers) ||
         header_of(store_headers, "etag").starts_with("W/") ||
         (status == 200 && header_of(store_headers, "content-length").empty());
}

bool is_transient_failure(unsigned status, std::string_view body) {
  if (status == 408 || status == 429 || (status >= 500 && status != 501)) return true;
  if (status < 400) return false;
  // STS reports these with 400 or 403.
  return matches_field(to_lower(describe_error_xml(body)),
                       {"throttl*", "requestthrottled*", "requestlimitexceeded:*",
                        "toomanyrequests*", "slowdown:*", "idpcommunicationerror:*"});
}

MultipartHeaders split_for_multipart(const Fields& put_headers) {
  MultipartHeaders split;
  for (const auto& field : put_headers) {
    const std::string& name = field.first;
    if (is_metadata_field(name)) {
      split.create.push_back(field);
      continue;
    }
    if (is_body_digest(field)) continue;
    const bool is_for_all = matches_field(
        name, {"*-server-side-encryption-customer-*", "*-forbid-overwrite", "x-amz-request-payer",
               "x-amz-expected-bucket-owner", "x-goog-encryption-algorithm",
               "x-goog-encryption-key*", "x-goog-user-project"});
    const bool is_condition = matches_field(name, {"if-*", "*-if-*"});
    if (!is_condition) split.create.push_back(field);
    if (is_for_all) split.part.push_back(field);
    if (is_for_all || is_condition) split.complete.push_back(field);
  }
  return split;
}

std::string root_text(std::string_view xml, const char* name) {
  pugi::xml_document document;
  if (!document.load_buffer(xml.data(), xml.size())) return {};
  return document.document_element().child_value(name);
}

bool quotes_credentials(std::string_view page, const Credentials& credentials) {
  const auto has_start = [page](std::string_view token) {
    constexpr std::size_t telling_bytes = 16;  // the quotation may be shortened
    return !token.empty() && page.find(token.substr(0, telling_bytes)) != std::string_view::npos;
  };
  return has_start(credentials.bearer_token) || has_start(credentials.session_token) ||
         (!credentials.sas.empty() && (has_start("sig=") || has_start("sig%3")));
}

bool is_store_refusal(unsigned status) {
  return status == 301 || status == 307 || status == 400 || status == 401 || status == 403;
}

StoreRefusal read_store_refusal(unsigned status, const Fields& headers, std::string_view body) {
  StoreRefusal refusal;
  Error& error = refusal.error;
  error = {status, root_text(body, "Code"), root_text(body, "Message")};
  refusal.region = header_of(headers, "x-amz-bucket-region");
  if (refusal.region.empty()) refusal.region = root_text(body, "Region");
  if (!is_region_name(refusal.region)) refusal.region.clear();
  // The codes of Alibaba, Tencent, Volcengine, CoreWeave and Huawei.
  refusal.is_about_addressing = is_among(
      error.code, {"SecondLevelDomainForbidden", "PathStyleDomainForbidden", "InvalidPathAccess",
                   "PathStyleRequestNotAllowed", "VirtualHostDomainRequired"});
  if (refusal.is_about_addressing) return refusal;
  if (status < 400) {
    error = {502, "InternalError",
             "the backing store redirects to another endpoint; correct the bucket's endpoint and "
             "region in the node's objects.buckets"};
    return refusal;
  }
  const bool is_denial = status != 400 && error.code != "InvalidObjectState";
  refusal.is_about_credentials =
      is_denial || error.code.starts_with("Authorization") ||
      is_among(error.code, {"ExpiredToken", "InvalidToken", "InvalidTokenId", "InvalidSecurity",
                            "TokenRefreshRequired", "InvalidAccessKeyId", "InvalidRegion"});
  if (error.code.empty()) error.code = is_denial ? "AccessDenied" : "InvalidRequest";
  if (error.message.empty()) error.message = "the backing store refuses the request";
  if (refusal.is_about_credentials) {
    error.message =
        "the backing store refuses this request with the node's credentials; "
        "the node's log says what to check";
  }
  return refusal;
}

std::string unsigned_advice(const std::string& name, bool is_anonymous) {
  const std::string key = "objects.buckets." + name;
  if (is_anonymous) {
    return "the node sends no credentials; if the bucket is not public, remove " + key +
           ".anonymous";
  }
  return "no credentials are configured for the bucket on this node; set " + key +
         ".credentials_file or instance_role, or make the bucket public and set " + key +
         ".anonymous";
}

bool has_virtual_host(const std::string& host, const std::string& bucket) {
  return !Endpoint::parse_address(host, 0) && !check_bucket_name(bucket);
}

std::string regional_host(const std::string& host, const std::string& region) {
  constexpr std::string_view domain = ".amazonaws.com";
  if (!host.ends_with(domain)) return host;
  const std::string_view labels(host.data(), host.size() - domain.size());
  if (labels.starts_with("s3.dualstack.")) return fmt::format("s3.dualstack.{}{}", region, domain);
  const bool is_plain = labels == "s3" || (labels.starts_with("s3.") && labels.rfind('.') == 2);
  return is_plain ? fmt::format("s3.{}{}", region, domain) : host;
}

std::optional<TrailerFraming> TrailerFraming::create(std::string_view trailer_name,
                                                     std::uint64_t body_bytes) {
  constexpr std::array<std::pair<std::string_view, std::size_t>, 5> base64_lengths = {
      {{"crc32", 8}, {"crc32c", 8}, {"crc64nvme", 12}, {"sha1", 28}, {"sha256", 44}}};
  TrailerFraming framing;
  framing.name_ = to_lower(trim(trailer_name));
  framing.body_bytes_ = body_bytes;
  for (const auto& [algorithm, length] : base64_lengths) {
    if (framing.name_ == "x-amz-checksum-" + std::string(algorithm)) framing.value_bytes_ = length;
  }
  if (framing.value_bytes_ == 0) return std::nullopt;
  return framing;
}

void TrailerFraming::add_headers(Fields& headers) const {
  const auto codings = std::ranges::find(headers, "content-encoding", &Fields::value_type::first);
  if (codings == headers.end()) {
    headers.emplace_back("content-encoding", "aws-chunked");
  } else {
    codings->second += ",aws-chunked";
  }
  headers.emplace_back("x-amz-decoded-content-length", std::to_string(body_bytes_));
  headers.emplace_back("x-amz-trailer", name_);
}

std::string TrailerFraming::chunk_head(std::uint64_t size) { return fmt::format("{:x}\r\n", size); }

std::uint64_t TrailerFraming::framed_bytes() const {
  const auto framed = [](std::uint64_t size) { return chunk_head(size).size() + size + 2; };
  const std::uint64_t rest = body_bytes_ % chunk_bytes;
  const std::size_t ending_bytes = std::string_view("0\r\n:\r\n\r\n").size() + name_.size();
  return body_bytes_ / chunk_bytes * framed(chunk_bytes) + (rest > 0 ? framed(rest) : 0) +
         ending_bytes + value_bytes_;
}

std::optional<std::string> TrailerFraming::ending(const Fields& trailers) const {
  const std::string_view value = trim(header_of(trailers, name_));
  if (value.size() != value_bytes_) return std::nullopt;
  return fmt::format("0\r\n{}:{}\r\n\r\n", name_, value);
}

}  // namespace waggle::mirror::s3
