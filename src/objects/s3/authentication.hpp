// Verifies a request's signature: Version 4 in the Authorization header or in a presigned URL, and
// Version 2 in a presigned URL.
#pragma once

#include "objects/s3/aws_chunked.hpp"
#include "objects/s3/s3_request.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace waggle::mirror::s3 {

inline constexpr std::int64_t clock_skew_seconds_max = std::int64_t{15} * 60;
inline constexpr std::int64_t presigned_seconds_max = std::int64_t{7} * 24 * 3600;

/// How the body is sent, and what it must be checked against.
struct Payload {
  bool is_aws_chunked = false;
  std::optional<std::uint64_t> size;    ///< decoded
  std::string sha256;                   ///< hex; may be empty
  std::optional<SignatureChain> chain;  ///< set if the chunks are signed
};

struct ReceivedRequest {
  std::string_view method;
  std::string_view target;
  const Fields& headers;
  std::string_view hosted_bucket{};  ///< that the Host names; empty in path style
};

using SecretLookup = std::function<std::optional<std::string>(std::string_view access_key)>;

/// Accepts any region. A missing, malformed, expired or wrong signature has the status 403.
[[nodiscard]] std::variant<Payload, Error> authenticate(const ReceivedRequest& request,
                                                        const SecretLookup& secret_of,
                                                        std::int64_t unix_seconds);

/// The access key that the request names, without any check; empty if it names none.
[[nodiscard]] std::string claimed_access_key(const ReceivedRequest& request);

/// For a request that needs no signature.
[[nodiscard]] std::variant<Payload, Error> describe_payload(const Fields& headers);

}  // namespace waggle::mirror::s3
