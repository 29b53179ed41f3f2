// Signed requests from the examples of the Amazon S3 API Reference, for unit tests and fuzzers.
#pragma once

#include "objects/s3/authentication.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror::s3::examples {

inline constexpr std::int64_t signed_at = 1369353600;  // 20130524T000000Z
inline constexpr const char* access_key = "AKIAIOSFODNN7EXAMPLE";
inline constexpr const char* secret_key = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";

inline std::optional<std::string> secret_of(std::string_view key) {
  return key == access_key ? std::optional<std::string>(secret_key) : std::nullopt;
}

struct SignedRequest {
  std::string method;
  std::string target;
  Fields headers;

  [[nodiscard]] std::variant<Payload, Error> verify(std::int64_t now = signed_at) const {
    return authenticate({method, target, headers}, secret_of, now);
  }
};

inline std::string authorization(const std::string& signed_headers, const char* signature) {
  return "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,"
         "SignedHeaders=" +
         signed_headers + ",Signature=" + signature;
}

inline SignedRequest ranged_get() {
  return {"GET",
          "/test.txt",
          {{"Host", "examplebucket.s3.amazonaws.com"},
           {"Range", "bytes=0-9"},
           {"x-amz-content-sha256", std::string(empty_payload_hash)},
           {"x-amz-date", "20130524T000000Z"},
           {"Authorization",
            authorization("host;range;x-amz-content-sha256;x-amz-date",
                          "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41")}}};
}

/// Valid for a day.
inline SignedRequest presigned_get() {
  return {"GET",
          "/test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=AKIAIOSFODNN7EXAMPLE"
          "%2F20130524%2Fus-east-1%2Fs3%2Faws4_request&X-Amz-Date=20130524T000000Z"
          "&X-Amz-Expires=86400&X-Amz-SignedHeaders=host&X-Amz-Signature="
          "aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404",
          {{"Host", "examplebucket.s3.amazonaws.com"}}};
}

/// From boto3, valid for a minute.
inline SignedRequest presigned_version_2_put() {
  return {"PUT",
          "/bucket/k?AWSAccessKeyId=AKIAIOSFODNN7EXAMPLE&Signature=vLWSvKLNRNLggBTPtKeFXZdA%2Foo%3D"
          "&x-amz-meta-a=b%20c&content-type=x%2Fy&Expires=1369353660",
          {{"Content-Type", "x/y"}}};
}

inline constexpr std::size_t chunked_payload_bytes = 66560;  // all 'a'

inline SignedRequest chunked_put() {
  return {"PUT",
          "/examplebucket/chunkObject.txt",
          {{"Host", "s3.amazonaws.com"},
           {"x-amz-date", "20130524T000000Z"},
           {"x-amz-storage-class", "REDUCED_REDUNDANCY"},
           {"x-amz-content-sha256", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"},
           {"Content-Encoding", "aws-chunked"},
           {"x-amz-decoded-content-length", "66560"},
           {"x-amz-trailer", "x-amz-checksum-crc32c"},
           {"Authorization",
            authorization("content-encoding;host;x-amz-content-sha256;x-amz-date;"
                          "x-amz-decoded-content-length;x-amz-storage-class;x-amz-trailer",
                          "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e")}}};
}

inline std::string chunked_body() {
  return "10000;chunk-signature="
         "b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2\r\n" +
         std::string(65536, 'a') +
         "\r\n400;chunk-signature="
         "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7\r\n" +
         std::string(1024, 'a') +
         "\r\n0;chunk-signature="
         "2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992\r\n"
         "x-amz-checksum-crc32c:sOO8/Q==\r\n"
         "x-amz-trailer-signature:"
         "d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n";
}

/// What a decoder makes of a body that arrives `step` bytes at a time.
struct Decoded {
  std::string payload;
  Fields trailers;
  std::string error_code;
  bool operator==(const Decoded&) const = default;
};

inline Decoded decode_in_steps(std::string_view body, std::size_t step,
                               std::optional<SignatureChain> chain = std::nullopt) {
  ChunkedDecoder decoder(std::move(chain));
  Decoded decoded;
  for (std::size_t at = 0; at < body.size(); at += step) {
    Bytes bytes = to_bytes(as_bytes(body.substr(at, step)));
    const auto size = decoder.decode(bytes);
    if (const auto* error = std::get_if<Error>(&size)) return {"", {}, error->code};
    decoded.payload += as_text(bytes).substr(0, std::get<std::size_t>(size));
  }
  if (const auto error = decoder.finish()) return {"", {}, error->code};
  decoded.trailers = decoder.trailers();
  return decoded;
}

}  // namespace waggle::mirror::s3::examples
