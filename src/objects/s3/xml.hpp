// The XML documents of DeleteObjects and of small responses, and changes to a store's responses.
#pragma once

#include "objects/s3/s3_request.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace waggle::mirror::s3 {

/// Of any document that is read. It has room for 1,000 keys of 1,024 escaped bytes.
inline constexpr std::size_t xml_bytes_max = std::size_t{8} * 1024 * 1024;
inline constexpr std::size_t deleted_keys_max = 1000;

struct Deletion {
  std::string key;
  std::string version_id;       ///< may be empty
  bool is_conditional = false;  ///< has an ETag, a size or a time to compare
  std::optional<Error> error;   ///< for delete_result_xml()
};

struct DeleteRequest {
  std::vector<Deletion> objects;  ///< 1 to deleted_keys_max
  bool is_quiet = false;
};

/// Reads the body of DeleteObjects. Fails with MalformedXML.
[[nodiscard]] std::variant<DeleteRequest, Error> parse_delete_request(std::string_view xml);
[[nodiscard]] std::string delete_result_xml(const DeleteRequest& request);
/// The body of DeleteObjects without the objects that have an error. The others keep all fields.
/// @pre `request` was parsed from `xml`
[[nodiscard]] std::string without_refused_deletions(std::string_view xml,
                                                    const DeleteRequest& request);
/// Adds the objects that have an error to a store's DeleteResult, which may be blank. Any other
/// document is returned as it is.
[[nodiscard]] std::string with_refused_deletions(std::string_view result,
                                                 const DeleteRequest& request);

/// Refuses a body of CreateBucket that is neither empty nor its document: it may be an object.
[[nodiscard]] std::optional<Error> check_bucket_configuration(std::string_view body);

/// Sets the root's Name, Bucket and BucketName elements to `bucket`. Text that is not XML, or has
/// no such element, is returned as it is.
[[nodiscard]] std::string rename_bucket(std::string_view xml, std::string_view bucket);

/// A document whose root has one text element for each field.
[[nodiscard]] std::string flat_xml(const char* root, const Fields& elements);

}  // namespace waggle::mirror::s3
