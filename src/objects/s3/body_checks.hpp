// Checks a request's body against Content-MD5, its x-amz-checksum-* headers or trailers, and the
// signed payload hash.
#pragma once

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "objects/s3/checksum.hpp"
#include "objects/s3/s3_request.hpp"

#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace waggle::mirror::s3 {

/// Computes only the hashes that are needed. Any thread may use it, one at a time.
class BodyChecks {
 public:
  struct Options {
    std::string payload_sha256;  ///< RequestBody::payload_sha256()
    bool needs_md5 = false;      ///< md5_hex() will be called
    /// finish() will be given the body's sha256, so update() does not compute it.
    bool is_sha256_given = false;
    /// False for CompleteMultipartUpload, whose checksum headers describe the object.
    bool has_body_checksums = true;
    /// Is among checksums() even if the client sends no value for it.
    std::optional<ChecksumAlgorithm> wanted_checksum;
  };

  /// Fails if a digest in the headers is malformed or of an unknown algorithm.
  [[nodiscard]] static std::variant<BodyChecks, Error> create(const Fields& headers,
                                                              Options options);

  void update(ByteView bytes);
  /// nullopt if the body is what the client has announced. Call it once, after the last update().
  /// @pre `sha256` is set if Options::is_sha256_given
  [[nodiscard]] std::optional<Error> finish(const Fields& trailers,
                                            const std::optional<Digest>& sha256 = std::nullopt);

  /// @pre finish() has passed, and Options::needs_md5
  [[nodiscard]] const std::string& md5_hex() const { return md5_hex_; }
  /// The body's x-amz-checksum-* headers, with names in lower case. @pre finish() has passed
  [[nodiscard]] const Fields& checksums() const { return checksums_; }

 private:
  struct Expectation {
    ChecksumAlgorithm algorithm = ChecksumAlgorithm::crc32;
    std::optional<Bytes> value;
    bool is_in_trailer = false;
  };

  BodyChecks() = default;
  [[nodiscard]] std::optional<Error> expect_checksums(const Fields& headers);
  void compute(ChecksumAlgorithm algorithm);

  Options options_;
  std::optional<Bytes> content_md5_;
  std::vector<Expectation> expectations_;
  std::vector<Checksum> running_;
  std::string md5_hex_;
  Fields checksums_;
};

}  // namespace waggle::mirror::s3
