// Signs requests to an S3 server with AWS Signature Version 4.
#pragma once

#include "objects/s3/s3_request.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace waggle::mirror::s3 {

inline constexpr std::string_view unsigned_payload = "UNSIGNED-PAYLOAD";

struct Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token;   ///< may be empty
  std::string bearer_token{};  ///< for GCS and Azure, in place of a key
  std::string sas{};           ///< for Azure, likewise: the query of a shared access signature
  bool operator==(const Credentials&) const = default;
};

struct RequestToSign {
  std::string_view method;
  std::string_view host;                             ///< the Host header that will be sent
  std::string_view target;                           ///< path and query as they will be sent
  std::string_view payload_hash = unsigned_payload;  ///< the value of x-amz-content-sha256
  std::string_view region;
  std::int64_t unix_seconds = 0;
  std::string_view service = "s3";
};

/// Signs the host and all of `headers`, and appends x-amz-date, x-amz-content-sha256,
/// x-amz-security-token (if there is a token) and Authorization.
void sign_request(const RequestToSign& request, const Credentials& credentials, Fields& headers);

inline constexpr std::string_view signature_algorithm = "AWS4-HMAC-SHA256";
inline constexpr std::string_view empty_payload_hash =
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

/// What a signature covers. The path and the query are encoded.
struct CanonicalRequest {
  std::string_view method;
  std::string path;
  std::string query;
  std::string_view signed_headers;  ///< "host;x-amz-date"
  std::string_view payload_hash;

  /// The hex sha256 of the canonical request, with the values that `headers` has.
  [[nodiscard]] std::string hash(const Fields& headers) const;
};

/// The key that a secret key yields for one time and scope.
class SigningKey {
 public:
  /// @param time   "20130524T000000Z"
  /// @param scope  "20130524/us-east-1/s3/aws4_request"
  SigningKey(std::string_view secret_key, std::string_view time, std::string_view scope);

  /// The hex signature of the algorithm, the time, the scope and `content`, each on a line.
  [[nodiscard]] std::string sign(std::string_view algorithm, std::string_view content) const;

 private:
  std::string key_;
  std::string time_and_scope_;
};

/// The base64 signature of Signature Version 2.
[[nodiscard]] std::string sign_version_2(std::string_view secret_key, std::string_view text);
/// Compares in constant time.
[[nodiscard]] bool is_same_signature(std::string_view a, std::string_view b);

}  // namespace waggle::mirror::s3
