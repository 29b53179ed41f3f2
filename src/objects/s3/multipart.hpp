// Multipart uploads to local buckets. An upload and each of its parts are objects of the
// ObjectTable, in spaces whose names no bucket can have, so they last through a restart.
#pragma once

#include "base/crypto/random_source.hpp"
#include "content/object_table.hpp"
#include "http/range.hpp"
#include "objects/s3/s3_request.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace waggle::mirror::s3 {

inline constexpr std::size_t part_number_max = content::StoredObject::pieces_max;
/// Of every part but the last.
inline constexpr std::uint64_t part_bytes_min = std::uint64_t{5} * 1024 * 1024;

[[nodiscard]] std::string upload_space(std::string_view bucket);
/// The object's key, a NUL and the id, so that uploads sort by key and then by age.
[[nodiscard]] std::string upload_key(std::string_view key, std::string_view upload_id);
/// Empty if the text is no upload_key().
[[nodiscard]] std::string_view upload_id_of(std::string_view table_key);
[[nodiscard]] std::string part_space(std::string_view bucket);
[[nodiscard]] std::string part_prefix(std::string_view upload_id);
[[nodiscard]] std::string part_key(std::string_view upload_id, std::size_t number);
/// 0 if the text is no part_key().
[[nodiscard]] std::size_t part_number_of(std::string_view table_key);
/// Appends the keys of the space that begin with `prefix`.
void add_keys_below(const content::ObjectTable& table, std::string_view space,
                    std::string_view prefix, std::vector<std::string>& keys);

[[nodiscard]] std::string make_upload_id(std::uint64_t unix_ms, RandomSource& random);
/// When the id was made [Unix ms]; nullopt if it is none of make_upload_id().
[[nodiscard]] std::optional<std::uint64_t> upload_time_of(std::string_view upload_id);

/// The table's entry for a new upload: the object's headers, and the kind of its checksum.
[[nodiscard]] std::variant<content::StoredObject, Error> describe_upload(const Fields& headers);

/// @return  1 to part_number_max
[[nodiscard]] std::variant<std::size_t, Error> parse_part_number(std::string_view text);
/// Reads x-amz-copy-source-range, which must lie inside a source of `size` bytes.
[[nodiscard]] std::variant<ByteRange, Error> parse_copy_range(std::string_view text,
                                                              std::uint64_t size);

struct CompletedPart {
  std::size_t number = 0;
  std::string etag;  ///< without quotes
  Fields checksums;  ///< under the names of their headers
};

/// Reads the body of CompleteMultipartUpload. The parts are in ascending order.
[[nodiscard]] std::variant<std::vector<CompletedPart>, Error> parse_completed_parts(
    std::string_view xml);
/// The MD5 of the parts' MD5s, a hyphen and their count.
[[nodiscard]] std::string multipart_etag(const std::vector<CompletedPart>& parts);

/// The object that the listed parts of the request's upload make.
/// @param headers  of the CompleteMultipartUpload request
[[nodiscard]] std::variant<content::StoredObject, Error> assemble_object(
    const content::ObjectTable& table, const Request& request, const Fields& headers,
    const std::vector<CompletedPart>& parts);

[[nodiscard]] Error no_such_upload();

}  // namespace waggle::mirror::s3
