// A scheme counts only if the URL has all of its marks: `policy` or `token` alone may mean
// anything.
#include "mirror/overlaybd/url_identity.hpp"

#include "base/text.hpp"
#include "http/url.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace waggle::mirror {
namespace {

/// The lists hold globs and are separated by spaces.
struct SigningScheme {
  std::string_view marks;     ///< of NAME=VALUE
  std::string_view others{};  ///< the names of its optional parameters
  std::string_view host = "*";
};

constexpr std::string_view azure_parameters =
    "saoid scid sdd se ses si sip ske skoid sks skt sktid skv sp spr sr srt ss st suoid sv";

constexpr auto signing_schemes = std::to_array<SigningScheme>({
    // S3 and Google Cloud Storage, version 4.
    {"x-amz-signature=*", "x-amz-*"},
    {"x-goog-signature=*", "x-goog-*"},
    // Their version 2, Alibaba OSS version 1, and Huawei OBS.
    {"signature=* expires=*",
     "awsaccesskeyid x-amz-* googleaccessid x-goog-* ossaccesskeyid security-token accesskeyid "
     "x-obs-security-token"},
    {"sig=* expires=*"},
    // CloudFront; Google Cloud CDN.
    {"signature=* key-pair-id=*", "expires policy"},
    {"signature=* expires=* keyname=*", "urlprefix"},
    // Azure.
    {"sig=* sv=*", azure_parameters},
    {"sig=* se=*", azure_parameters},
    // Alibaba OSS version 4, Volcengine TOS and Tencent COS. x-oss-process and x-tos-process
    // select.
    {"x-oss-signature=*",
     "x-oss-additional-headers x-oss-credential x-oss-date x-oss-expires x-oss-security-token "
     "x-oss-signature-version"},
    {"x-tos-signature=*",
     "x-tos-algorithm x-tos-credential x-tos-date x-tos-expires x-tos-security-token "
     "x-tos-signedheaders"},
    {"q-signature=*",
     "q-ak q-header-list q-key-time q-sign-algorithm q-sign-time q-url-param-list "
     "x-cos-security-token"},
    // OpenStack Swift.
    {"temp_url_sig=*", "temp_url_expires temp_url_ip_range temp_url_prefix"},
    // Akamai.
    {"__token__=*exp=*~hmac=*"},
    {"hdnts=*exp=*~hmac=*"},
    {"token=*exp=*~hmac=*"},
    // Cloudflare: the time and a base64 HMAC-SHA256. Alibaba CDN: the time, two fields and an MD5.
    {R"(verify=??????????-???????????????????????????????????????????=)"},
    {R"(auth_key=??????????-*-*-????????????????????????????????)"},
    // Backblaze B2 and Bunny, whose parameter names are too common to count on other hosts.
    {"authorization=*", "", "*.backblazeb2.com"},
    {"token=* expires=*", "token_path", "*.b-cdn.net"},
});

std::vector<std::string_view> parameters_in(std::string_view url) {
  take_until(url, '?');
  std::vector<std::string_view> parameters;
  while (!url.empty()) parameters.push_back(take_until(url, '&'));
  return parameters;
}

/// The globs of NAME=VALUE for all schemes that sign the URL.
std::vector<std::string> signature_globs(const std::string& host,
                                         std::span<const std::string> decoded) {
  const auto is_present = [&](std::string_view mark) {
    return std::ranges::any_of(decoded, [&](const auto& text) { return glob_matches(mark, text); });
  };
  std::vector<std::string> globs;
  for (const SigningScheme& scheme : signing_schemes) {
    const auto marks = split_at(scheme.marks, ' ');
    if (!glob_matches(scheme.host, host) || !std::ranges::all_of(marks, is_present)) continue;
    for (const std::string_view mark : marks) globs.emplace_back(mark);
    for (std::string_view names = scheme.others; !names.empty();)
      globs.push_back(std::string(take_until(names, ' ')) + "=*");
  }
  return globs;
}

bool names_parameter(std::string_view setting, const Origin& server, std::string_view parameter) {
  const std::string name = percent_decoded(take_until(parameter, '='));
  const std::size_t colon = setting.rfind(':');
  if (colon == std::string_view::npos) return setting == name;
  const std::string_view host = setting.substr(0, colon);
  const std::string authority = server.authority();
  return setting.substr(colon + 1) == name &&
         (glob_matches(host, authority) ||
          glob_matches(host, authority.substr(0, authority.rfind(':'))));
}

/// An MD5 or a longer hash in hex, with the number of parts after a multipart upload.
bool is_content_hash(std::string_view etag) {
  if (etag.size() < 2 || !etag.starts_with('"') || !etag.ends_with('"')) return false;
  const std::string lower = to_lower(etag.substr(1, etag.size() - 2));
  std::string_view rest = lower;
  const std::string_view hash = take_until(rest, '-');
  unsigned long long part_count = 0;
  // A constant such as all zeros stands in for a hash on some gateways.
  constexpr std::size_t digit_kinds_min = 6;
  return (is_lower_hex(hash, 32) || is_lower_hex(hash, 40) || is_lower_hex(hash, 64)) &&
         std::set(hash.begin(), hash.end()).size() >= digit_kinds_min &&
         (rest.empty() || parse_decimal(rest, part_count));
}

/// True if the value looks like a random id or a time, and not like `rotate,90` or `thumbnail`.
bool is_request_id(std::string_view parameter) {
  constexpr std::size_t id_length_min = 8;
  constexpr std::size_t word_length_max = 15;
  take_until(parameter, '=');
  const std::string value = percent_decoded(parameter);
  return value.size() >= id_length_min && value.find(',') == std::string::npos &&
         (value.size() > word_length_max ||
          std::ranges::any_of(value, [](char c) { return c >= '0' && c <= '9'; }));
}

}  // namespace

std::string url_identity(std::string_view url, SignatureParameters configured) {
  std::string identity(url.substr(0, url.find('?')));
  const auto parameters = parameters_in(url);
  if (parameters.empty()) return identity;
  const auto parsed = Url::parse(identity);
  const Origin server = parsed ? parsed->origin : Origin();
  std::vector<std::string> decoded(parameters.size());
  std::ranges::transform(parameters, decoded.begin(), percent_decoded);
  const auto globs = signature_globs(server.host, decoded);
  char separator = '?';
  for (std::size_t i = 0; i < parameters.size(); ++i) {
    const std::string_view parameter = parameters[i];
    const bool signs =
        std::ranges::any_of(globs,
                            [&](const auto& glob) { return glob_matches(glob, decoded[i]); }) ||
        std::ranges::any_of(configured, [&](const auto& setting) {
          return names_parameter(setting, server, parameter);
        });
    // Some servers also end a parameter at a semicolon.
    if (!signs || glob_matches("*;*=*", parameter))
      identity.append(1, std::exchange(separator, '&')).append(parameter);
  }
  return identity;
}

std::string response_identity(std::string_view url, std::string_view etag,
                              SignatureParameters configured) {
  std::string identity = url_identity(url, configured);
  if (identity == url || !is_content_hash(etag)) return identity;
  std::string shared = identity.substr(0, identity.find('?'));
  char separator = '?';
  for (const std::string_view parameter : parameters_in(identity)) {
    if (!is_request_id(parameter))
      shared.append(1, std::exchange(separator, '&')).append(parameter);
  }
  return shared;
}

std::vector<std::string> parameter_names(std::string_view url) {
  std::vector<std::string> names;
  for (std::string_view rest : parameters_in(url)) {
    const std::string_view name = take_until(rest, '=');
    names.emplace_back(rest.empty() || rest == "=" ? "(unnamed)" : name);
  }
  return names;
}

}  // namespace waggle::mirror
