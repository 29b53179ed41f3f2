// Preconditions and dates.
#include "objects/s3/conditions.hpp"

#include "base/text.hpp"
#include "objects/s3/opaque_etags.hpp"

namespace waggle::mirror::s3 {
namespace {

constexpr const char* amz_date_format = "%Y%m%dT%H%M%SZ";

}  // namespace

ConditionResult check_conditions(const Fields& headers, std::string_view etag,
                                 std::int64_t modified_seconds, std::string_view prefix) {
  const auto header = [&](const char* name) {
    return header_of(headers, std::string(prefix) + name);
  };
  if (const auto list = header("if-match"); !list.empty()) {
    if (!lists_etag(list, etag, false)) return ConditionResult::failed;
  } else if (const auto date = parse_http_date(header("if-unmodified-since"))) {
    if (modified_seconds > *date) return ConditionResult::failed;
  }
  if (const auto list = header("if-none-match"); !list.empty()) {
    if (lists_etag(list, etag, true)) return ConditionResult::not_modified;
  } else if (const auto date = parse_http_date(header("if-modified-since"))) {
    if (modified_seconds <= *date) return ConditionResult::not_modified;
  }
  return ConditionResult::holds;
}

Fields conditions_in(const Fields& headers, bool has_opaque_etags) {
  const auto begins = [](std::string_view name, std::string_view start) {
    return iequals(name.substr(0, start.size()), start);
  };
  Fields conditions;
  for (const auto& [name, value] : headers) {
    if (begins(name, "if-") || begins(name, "x-amz-copy-source-if-"))
      conditions.emplace_back(name, has_opaque_etags ? without_part_counts(value) : value);
  }
  return conditions;
}

std::string quote_etag(std::string_view etag) { return std::string("\"").append(etag) + '"'; }

std::string amz_date(std::int64_t unix_seconds) {
  return format_date(unix_seconds, amz_date_format);
}

std::optional<std::int64_t> parse_amz_date(std::string_view text) {
  const auto date = parse_date(text, amz_date_format);
  if (!date || amz_date(*date) != text) return std::nullopt;
  return date;
}

std::string xml_date(std::uint64_t unix_ms) {
  return format_date(static_cast<std::int64_t>(unix_ms / 1000), "%Y-%m-%dT%H:%M:%S.000Z");
}

}  // namespace waggle::mirror::s3
