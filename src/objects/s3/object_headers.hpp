// What a local bucket keeps of a request's headers, and what it refuses.
#pragma once

#include "objects/s3/checksum.hpp"
#include "objects/s3/s3_request.hpp"

#include <optional>
#include <string_view>
#include <variant>

namespace waggle::mirror::s3 {

/// The headers, followed by those that a presigned URL carries as x-amz-* parameters.
[[nodiscard]] Fields with_query_headers(Fields headers, const Fields& query);

/// NotImplemented if a header asks for something that a local bucket cannot promise.
[[nodiscard]] std::optional<Error> refuse_unsupported(Operation operation, const Fields& headers);

/// The headers that a GET of the object repeats, with names in lower case and without checksums.
/// Fails with MetadataTooLarge.
[[nodiscard]] std::variant<Fields, Error> stored_headers(const Fields& headers);

/// The algorithm that x-amz-checksum-algorithm names, if it is a known one.
[[nodiscard]] std::optional<ChecksumAlgorithm> requested_checksum(const Fields& headers);
/// The x-amz-checksum-* headers among an object's.
[[nodiscard]] Fields checksum_headers(const Fields& headers);
/// The same as the elements of a response: "ChecksumCRC32", "ChecksumType".
[[nodiscard]] Fields checksum_elements(const Fields& headers);

[[nodiscard]] std::optional<Error> check_bucket_name(std::string_view name);

}  // namespace waggle::mirror::s3
