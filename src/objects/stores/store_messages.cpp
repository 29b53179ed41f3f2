// Headers pass by a list of what is allowed, so an unknown one stays behind.
#include "objects/stores/store_messages.hpp"

#include "base/endpoint.hpp"
#include "base/text.hpp"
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

bool describes_content(std::string_view name) {
  return (name.starts_with("content-") && name != "content-length") ||
         is_among(name, {"cache-control", "expires"});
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
    if (name == "x-amz-copy-source") continue;  // it could name any bucket of the store
    if (name == "content-encoding") {
      std::string codings = codings_without_framing(value);
      if (!codings.empty()) passed.emplace_back(std::move(name), std::move(codings));
      continue;
    }
    const bool is_callers =
        is_among(name, {"x-amz-date", "x-amz-content-sha256", "x-amz-security-token",
                        "x-amz-s3session-token", "x-amz-region-set", "x-amz-user-agent",
                        "x-amz-trailer", "x-amz-decoded-content-length", "x-amz-te"});
    if (describes_content(name) || name == "range" || name.starts_with("if-") ||
        (name.starts_with("x-amz-") && !is_callers)) {
      passed.emplace_back(std::move(name), value);
    }
  }
  return passed;
}

Fields headers_for_client(const Fields& store_headers) {
  Fields passed;
  for (const auto& field : store_headers) {
    const std::string name = to_lower(field.first);
    const bool is_stores =
        is_among(name, {"x-amz-request-id", "x-amz-id-2", "x-amz-bucket-region"});
    if (describes_content(name) || (name.starts_with("x-amz-") && !is_stores) ||
        is_among(name, {"etag", "last-modified", "accept-ranges", "retry-after"})) {
      passed.push_back(field);
    }
  }
  return passed;
}

MultipartHeaders split_for_multipart(const Fields& put_headers) {
  MultipartHeaders split;
  for (const auto& field : put_headers) {
    const std::string& name = field.first;
    if (name.starts_with("x-amz-checksum-") ||
        is_among(name, {"content-md5", "x-amz-sdk-checksum-algorithm"})) {
      continue;
    }
    const bool is_for_all = name.starts_with("x-amz-server-side-encryption-customer-") ||
                            is_among(name, {"x-amz-request-payer", "x-amz-expected-bucket-owner"});
    const bool is_condition = name.starts_with("if-");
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
