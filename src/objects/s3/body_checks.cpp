// The digests that a request announces, and their comparison with its body.
#include "objects/s3/body_checks.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <map>

namespace waggle::mirror::s3 {
namespace {

/// False also for the x-amz-checksum-* headers that carry no value of a checksum.
bool is_checksum_value(const std::string& lower_name) {
  return lower_name.starts_with(checksum_prefix) && lower_name != "x-amz-checksum-algorithm" &&
         lower_name != "x-amz-checksum-type" && lower_name != "x-amz-checksum-mode";
}

Error digest_mismatch(std::string_view name) {
  return {400, "BadDigest",
          "The body does not match its " + std::string(name) + "; send it again."};
}

}  // namespace

std::variant<BodyChecks, Error> BodyChecks::create(const Fields& headers, Options options) {
  BodyChecks checks;
  checks.options_ = std::move(options);
  for (const auto& [name, value] : headers) {
    if (!iequals(name, "content-md5")) continue;
    checks.content_md5_ = from_base64(value);
    if (!checks.content_md5_ ||
        checks.content_md5_->size() != checksum_size(ChecksumAlgorithm::md5))
      return Error{400, "InvalidDigest", "Content-MD5 must be the base64 of 16 bytes."};
  }
  if (checks.options_.has_body_checksums) {
    if (auto error = checks.expect_checksums(headers)) return *std::move(error);
  }
  if (const auto wanted = checks.options_.wanted_checksum)
    checks.expectations_.push_back({*wanted, std::nullopt, false});
  if (checks.content_md5_ || checks.options_.needs_md5) checks.compute(ChecksumAlgorithm::md5);
  if (!checks.options_.payload_sha256.empty()) checks.compute(ChecksumAlgorithm::sha256);
  for (const Expectation& expectation : checks.expectations_) checks.compute(expectation.algorithm);
  return checks;
}

std::optional<Error> BodyChecks::expect_checksums(const Fields& headers) {
  for (const auto& [name, value] : headers) {
    if (!is_checksum_value(to_lower(name))) continue;
    const auto algorithm = algorithm_of_header(name);
    if (!algorithm) return not_implemented("The checksum " + name);
    auto bytes = from_base64(value);
    if (!bytes || bytes->size() != checksum_size(*algorithm)) {
      return Error{
          400, "BadDigest",
          name + " must be the base64 of " + std::to_string(checksum_size(*algorithm)) + " bytes."};
    }
    expectations_.push_back({*algorithm, std::move(bytes), false});
  }
  for (const std::string_view name : split_list(header_of(headers, "x-amz-trailer"), ',')) {
    const auto algorithm = algorithm_of_header(name);
    if (!algorithm) return not_implemented("The trailer " + std::string(name));
    expectations_.push_back({*algorithm, std::nullopt, true});
  }
  return std::nullopt;
}

void BodyChecks::compute(ChecksumAlgorithm algorithm) {
  if (algorithm == ChecksumAlgorithm::sha256 && options_.is_sha256_given) return;
  const auto is_same = [&](const Checksum& checksum) { return checksum.algorithm() == algorithm; };
  if (std::none_of(running_.begin(), running_.end(), is_same)) running_.emplace_back(algorithm);
}

void BodyChecks::update(ByteView bytes) {
  for (Checksum& checksum : running_) checksum.update(bytes);
}

std::optional<Error> BodyChecks::finish(const Fields& trailers,
                                        const std::optional<Digest>& sha256) {
  std::map<ChecksumAlgorithm, Bytes> actual;
  for (Checksum& checksum : running_) actual[checksum.algorithm()] = checksum.finish();
  if (sha256) actual[ChecksumAlgorithm::sha256] = to_bytes(sha256->bytes());

  if (!options_.payload_sha256.empty() &&
      !iequals(options_.payload_sha256, to_hex(actual[ChecksumAlgorithm::sha256]))) {
    return Error{400, "XAmzContentSHA256Mismatch",
                 "The body does not match x-amz-content-sha256. That header must hold the body's "
                 "SHA-256, or UNSIGNED-PAYLOAD."};
  }
  if (content_md5_ && *content_md5_ != actual[ChecksumAlgorithm::md5])
    return digest_mismatch("Content-MD5");
  md5_hex_ = to_hex(actual[ChecksumAlgorithm::md5]);

  for (Expectation& expectation : expectations_) {
    const std::string name = checksum_header(expectation.algorithm);
    if (expectation.is_in_trailer) {
      expectation.value = from_base64(header_of(trailers, name));
      if (!expectation.value || expectation.value->empty()) {
        return Error{400, "MalformedTrailerError",
                     "x-amz-trailer announces " + name + ", but it is missing or not base64."};
      }
    }
    const Bytes& value = actual[expectation.algorithm];
    if (expectation.value && *expectation.value != value) return digest_mismatch(name);
    if (header_of(checksums_, name).empty()) checksums_.emplace_back(name, to_base64(value));
  }
  return std::nullopt;
}

}  // namespace waggle::mirror::s3
