// Signature Version 4, and the HMAC of Version 2.
#include "objects/s3/signer.hpp"

#include "base/assert.hpp"
#include "base/digest.hpp"
#include "base/text.hpp"
#include "objects/s3/conditions.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>
#include <map>
#include <set>

namespace waggle::mirror::s3 {
namespace {

std::string hmac(const EVP_MD* hash, std::string_view key, std::string_view text) {
  std::array<std::byte, EVP_MAX_MD_SIZE> mac{};
  unsigned size = 0;
  const auto* result =
      ::HMAC(hash, key.data(), static_cast<int>(key.size()), as_uchar(as_bytes(text)), text.size(),
             as_uchar(MutableByteView(mac)), &size);
  WAGGLE_ASSERT(result != nullptr);
  return std::string(as_text(ByteView(mac).first(size)));
}

/// Appends the value, trimmed and with each run of blanks as one space.
void append_canonical_value(std::string& text, std::string_view value) {
  bool is_after_blank = false;
  for (const char c : trim(value)) {
    const bool is_blank = c == ' ' || c == '\t';
    if (!is_blank || !is_after_blank) text += is_blank ? ' ' : c;
    is_after_blank = is_blank;
  }
}

}  // namespace

std::string CanonicalRequest::hash(const Fields& headers) const {
  std::map<std::string, std::string, std::less<>> values;
  for (const auto& [name, value] : headers) {
    const auto [entry, is_new] = values.try_emplace(to_lower(name));
    if (!is_new) entry->second += ',';
    append_canonical_value(entry->second, value);
  }
  std::string text = std::string(method) + '\n' + path + '\n' + query + '\n';
  for (const std::string_view name : split_list(signed_headers, ';')) {
    text.append(name).push_back(':');
    // Each value is used once, so that a repeated name cannot multiply the text.
    if (const auto entry = values.find(name); entry != values.end())
      text += values.extract(entry).mapped();
    text += '\n';
  }
  text.append("\n").append(signed_headers).append("\n").append(payload_hash);
  return sha256_of(as_bytes(text)).hex();
}

SigningKey::SigningKey(std::string_view secret_key, std::string_view time, std::string_view scope)
    : key_(std::string("AWS4").append(secret_key)),
      time_and_scope_(std::string(time).append("\n").append(scope)) {
  for (std::size_t end = 0; end != std::string_view::npos; scope.remove_prefix(end + 1)) {
    end = scope.find('/');
    key_ = hmac(::EVP_sha256(), key_, scope.substr(0, end));
  }
}

std::string SigningKey::sign(std::string_view algorithm, std::string_view content) const {
  const std::string text =
      std::string(algorithm) + '\n' + time_and_scope_ + '\n' + std::string(content);
  return to_hex(as_bytes(hmac(::EVP_sha256(), key_, text)));
}

void sign_request(const RequestToSign& request, const Credentials& credentials, Fields& headers) {
  const std::string time = amz_date(request.unix_seconds);
  const std::string scope = time.substr(0, 8) + '/' + std::string(request.region) + '/' +
                            std::string(request.service) + "/aws4_request";
  headers.emplace_back("x-amz-date", time);
  headers.emplace_back("x-amz-content-sha256", request.payload_hash);
  if (!credentials.session_token.empty())
    headers.emplace_back("x-amz-security-token", credentials.session_token);

  Fields covered = headers;
  if (header_of(covered, "host").empty()) covered.emplace_back("host", request.host);
  std::set<std::string> names;
  for (const auto& field : covered) names.insert(to_lower(field.first));
  std::string signed_headers;
  for (const std::string& name : names)
    signed_headers.append(signed_headers.empty() ? "" : ";").append(name);

  const TargetParts target = split_target(request.target);
  const CanonicalRequest canonical{request.method, encode_path(percent_decoded(target.path)),
                                   encode_query(decode_query(target.query)), signed_headers,
                                   request.payload_hash};
  const SigningKey key(credentials.secret_key, time, scope);
  headers.emplace_back("Authorization",
                       std::string(signature_algorithm) + " Credential=" + credentials.access_key +
                           '/' + scope + ", SignedHeaders=" + signed_headers +
                           ", Signature=" + key.sign(signature_algorithm, canonical.hash(covered)));
}

std::string sign_version_2(std::string_view secret_key, std::string_view text) {
  return to_base64(as_bytes(hmac(::EVP_sha1(), secret_key, text)));
}

bool is_same_signature(std::string_view a, std::string_view b) {
  return !a.empty() && a.size() == b.size() && ::CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace waggle::mirror::s3
