// Conditional requests, and the date formats of S3.
#pragma once

#include "http/date.hpp"
#include "http/entity_tag.hpp"
#include "objects/s3/s3_request.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror::s3 {

enum class ConditionResult : std::uint8_t { holds, not_modified, failed };

/// Evaluates If-Match, If-None-Match, If-Modified-Since and If-Unmodified-Since.
/// @param etag    with or without quotes
/// @param prefix  before the headers' names: empty, or "x-amz-copy-source-"
/// @source RFC 9110 section 13.2.2
[[nodiscard]] ConditionResult check_conditions(const Fields& headers, std::string_view etag,
                                               std::int64_t modified_seconds,
                                               std::string_view prefix = {});

/// The request's headers that hold conditions, also those about the source of a copy.
/// @param has_opaque_etags  their ETags lose the part count that clients may have seen
[[nodiscard]] Fields conditions_in(const Fields& headers, bool has_opaque_etags);

/// An ETag as headers and documents show it.
[[nodiscard]] std::string quote_etag(std::string_view etag);

/// "19941106T084937Z".
[[nodiscard]] std::string amz_date(std::int64_t unix_seconds);
[[nodiscard]] std::optional<std::int64_t> parse_amz_date(std::string_view text);
/// "1994-11-06T08:49:37.000Z". Like Last-Modified, it has whole seconds.
[[nodiscard]] std::string xml_date(std::uint64_t unix_ms);

}  // namespace waggle::mirror::s3
