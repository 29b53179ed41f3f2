// Answers the listings of local buckets from the ObjectTable, a page at a time.
#pragma once

#include "content/object_table.hpp"
#include "objects/s3/s3_request.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <variant>

namespace waggle::mirror::s3 {

inline constexpr std::size_t page_entries_max = 1000;

/// ListObjects, ListObjectsV2, ListObjectVersions, ListMultipartUploads or ListParts.
/// Cost O(entries of the page * log keys), however many keys a common prefix stands for.
/// @pre for ListParts, the upload exists
[[nodiscard]] std::variant<std::string, Error> list_page_xml(const content::ObjectTable& table,
                                                             const Request& request);

/// As ObjectTable::scan().
using KeyScan = std::function<void(std::string_view space, std::string_view first_key,
                                   const content::ObjectTable::Visitor&)>;
/// The same for keys that are not in a table.
/// @param token_prefix  stands before the continuation token of the response
[[nodiscard]] std::variant<std::string, Error> list_page_xml(const KeyScan& scan,
                                                             const Request& request,
                                                             std::string_view token_prefix);

/// @param buckets  the time of creation [Unix ms] by name
[[nodiscard]] std::variant<std::string, Error> list_buckets_xml(
    const std::map<std::string, std::uint64_t>& buckets, const Request& request);

}  // namespace waggle::mirror::s3
