// Reads the answer to ListObjectsV2, for those who are clients of an S3 server.
#pragma once

#include "base/error.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror::s3 {

struct ListedObject {
  std::string key;  ///< decoded, also with encoding-type=url
  std::uint64_t size = 0;
  std::string etag;  ///< without quotes
  std::int64_t modified_seconds = 0;
};

struct Listing {
  std::vector<ListedObject> objects;
  std::string next_token;  ///< empty on the last page
};

/// Fails with MirrorError::malformed.
[[nodiscard]] Result<Listing> parse_listing(std::string_view xml);
/// The objects of a page of either version of ListObjects. Fails as parse_listing(), and also
/// if the page does not say whether and where the listing goes on, or lacks keys that it counts.
[[nodiscard]] Result<std::vector<ListedObject>> parse_listed_objects(std::string_view xml);
/// A page as a node stores it. Format: docs/internals/cache-format.md.
[[nodiscard]] std::string encode_listed_objects(const std::vector<ListedObject>& objects);
[[nodiscard]] Result<std::vector<ListedObject>> decode_listed_objects(std::string_view bytes);
/// "Code: Message" of an error response; empty if the text is none.
[[nodiscard]] std::string describe_error_xml(std::string_view xml);

}  // namespace waggle::mirror::s3
