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
};

struct Listing {
  std::vector<ListedObject> objects;
  std::string next_token;  ///< empty on the last page
};

/// Fails with MirrorError::malformed.
[[nodiscard]] Result<Listing> parse_listing(std::string_view xml);
/// "Code: Message" of an error response; empty if the text is none.
[[nodiscard]] std::string describe_error_xml(std::string_view xml);

}  // namespace waggle::mirror::s3
