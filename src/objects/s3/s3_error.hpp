// An error as the S3 API reports it.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::mirror::s3 {

struct Error {
  unsigned status = 500;
  std::string code;     ///< S3's: "NoSuchKey"
  std::string message;  ///< what is wrong and what to do; any bytes
  /// Further elements of the document, by name.
  std::vector<std::pair<std::string, std::string>> details{};
  bool is_passing = false;  ///< the backing store or its identity service is alive, but fails
};

/// @param feature  a noun phrase: "Object tagging"
[[nodiscard]] Error not_implemented(std::string_view feature);

/// The response body. @param resource  the request's path, without its query
[[nodiscard]] std::string error_xml(const Error& error, std::string_view resource,
                                    std::string_view request_id);

}  // namespace waggle::mirror::s3
