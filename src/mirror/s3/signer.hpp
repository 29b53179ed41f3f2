// Signs requests to an S3 server with AWS Signature Version 4.
#pragma once

#include "mirror/s3/s3_request.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace waggle::mirror::s3 {

inline constexpr std::string_view unsigned_payload = "UNSIGNED-PAYLOAD";

struct Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token;  ///< may be empty
  bool operator==(const Credentials&) const = default;
};

struct RequestToSign {
  std::string_view method;
  std::string_view host;                             ///< the Host header that will be sent
  std::string_view target;                           ///< path and query as they will be sent
  std::string_view payload_hash = unsigned_payload;  ///< the value of x-amz-content-sha256
  std::string_view region;
  std::int64_t unix_seconds = 0;
};

/// Signs the host and all of `headers`, and appends x-amz-date, x-amz-content-sha256,
/// x-amz-security-token (if there is a token) and Authorization.
void sign_request(const RequestToSign& request, const Credentials& credentials, Fields& headers);

}  // namespace waggle::mirror::s3
