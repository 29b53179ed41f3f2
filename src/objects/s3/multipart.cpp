// The names of uploads and parts, and the rules of CompleteMultipartUpload.
#include "objects/s3/multipart.hpp"

#include "base/text.hpp"
#include "objects/s3/checksum.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/object_headers.hpp"
#include "objects/s3/xml_document.hpp"

#include <fmt/core.h>

#include <array>
#include <charconv>

namespace waggle::mirror::s3 {
namespace {

constexpr std::size_t upload_time_digits = 12;
constexpr std::size_t upload_random_bytes = 10;
constexpr const char* checksum_type_header = "x-amz-checksum-type";
constexpr const char* checksum_algorithm_header = "x-amz-checksum-algorithm";

using StoredParts = std::vector<content::ObjectTable::Object>;

/// @return  true for a checksum of the whole object, false for one of the parts' checksums
std::variant<bool, Error> is_full_object_type(ChecksumAlgorithm algorithm, std::string_view type) {
  if (type.empty()) return algorithm == ChecksumAlgorithm::crc64nvme;
  if (iequals(type, "COMPOSITE")) return false;
  if (iequals(type, "FULL_OBJECT") && is_crc(algorithm)) return true;
  return Error{400, "InvalidRequest",
               "x-amz-checksum-type must be COMPOSITE, or FULL_OBJECT with a CRC."};
}

bool is_same_part(const CompletedPart& listed, const content::StoredObject& stored) {
  for (const auto& [name, value] : listed.checksums) {
    if (header_of(stored.headers, name) != value) return false;
  }
  return iequals(listed.etag, stored.etag);
}

/// nullopt if a part has no checksum of that algorithm.
std::optional<std::string> checksum_of_parts(const StoredParts& parts, ChecksumAlgorithm algorithm,
                                             bool is_full_object) {
  Checksum composite(algorithm);
  Bytes crc(checksum_size(algorithm));
  for (const auto& part : parts) {
    const auto value = from_base64(header_of(part->headers, checksum_header(algorithm)));
    if (!value || value->size() != crc.size()) return std::nullopt;
    if (is_full_object) crc = combine_crcs(algorithm, crc, *value, part->size);
    composite.update(*value);
  }
  if (is_full_object) return to_base64(crc);
  return fmt::format("{}-{}", to_base64(composite.finish()), parts.size());
}

/// Replaces the upload's checksum settings in `object` with the checksum.
std::optional<Error> add_object_checksum(content::StoredObject& object, const StoredParts& parts,
                                         const Fields& headers) {
  auto algorithm = requested_checksum(object.headers);
  std::string type(header_of(object.headers, checksum_type_header));
  std::erase_if(object.headers,
                [](const auto& field) { return field.first.starts_with(checksum_prefix); });
  std::string_view expected;
  for (const auto& [name, value] : headers) {
    const auto sent = algorithm_of_header(name);
    if (!sent) continue;
    if (algorithm && algorithm != sent)
      return Error{400, "InvalidRequest",
                   "The upload was created with another checksum algorithm."};
    algorithm = sent;
    expected = value;
  }
  if (!algorithm) return std::nullopt;
  const bool is_full_object =
      type.empty() ? is_crc(*algorithm) && expected.find('-') == std::string_view::npos
                   : type == "FULL_OBJECT";
  const std::string name = checksum_header(*algorithm);
  const auto actual = checksum_of_parts(parts, *algorithm, is_full_object);
  if (!actual)
    return Error{400, "InvalidRequest", "Not every part was uploaded with " + name + "."};
  if (!expected.empty() && expected != *actual && expected != actual->substr(0, actual->find('-')))
    return Error{400, "BadDigest", "The parts do not match " + name + "."};
  object.headers.emplace_back(name, *actual);
  object.headers.emplace_back(checksum_type_header, is_full_object ? "FULL_OBJECT" : "COMPOSITE");
  return std::nullopt;
}

}  // namespace

std::string upload_space(std::string_view bucket) { return fmt::format("/uploads/{}", bucket); }

std::string upload_key(std::string_view key, std::string_view upload_id) {
  return std::string(key).append(1, '\0').append(upload_id);
}

std::string_view upload_id_of(std::string_view table_key) {
  const auto separator = table_key.find('\0');
  return separator == std::string_view::npos ? "" : table_key.substr(separator + 1);
}

std::string part_space(std::string_view bucket) { return fmt::format("/parts/{}", bucket); }

std::string part_prefix(std::string_view upload_id) { return fmt::format("{}/", upload_id); }

std::string part_key(std::string_view upload_id, std::size_t number) {
  return fmt::format("{}{:05}", part_prefix(upload_id), number);
}

std::size_t part_number_of(std::string_view table_key) {
  unsigned long long number = 0;
  return parse_decimal(table_key.substr(table_key.rfind('/') + 1), number) ? number : 0;
}

void add_keys_below(const content::ObjectTable& table, std::string_view space,
                    std::string_view prefix, std::vector<std::string>& keys) {
  table.scan(space, prefix, [&](std::string_view key, const auto& /*object*/) {
    if (key.starts_with(prefix)) keys.emplace_back(key);
    return key.starts_with(prefix);
  });
}

std::string make_upload_id(std::uint64_t unix_ms, RandomSource& random) {
  std::array<std::byte, upload_random_bytes> bytes{};
  random.fill(bytes);
  return fmt::format("{:0{}x}{}", unix_ms, upload_time_digits, to_hex(bytes));
}

std::optional<std::uint64_t> upload_time_of(std::string_view upload_id) {
  if (upload_id.size() != upload_time_digits + 2 * upload_random_bytes || !from_hex(upload_id))
    return std::nullopt;
  std::uint64_t unix_ms = 0;
  std::from_chars(upload_id.data(), upload_id.data() + upload_time_digits, unix_ms, 16);
  return unix_ms;
}

std::variant<content::StoredObject, Error> describe_upload(const Fields& headers) {
  auto stored = stored_headers(headers);
  if (const auto* error = std::get_if<Error>(&stored)) return *error;
  content::StoredObject upload;
  upload.headers = std::get<Fields>(std::move(stored));
  if (const auto algorithm = requested_checksum(headers)) {
    const auto is_full = is_full_object_type(*algorithm, header_of(headers, checksum_type_header));
    if (const auto* error = std::get_if<Error>(&is_full)) return *error;
    upload.headers.emplace_back(checksum_algorithm_header, checksum_name(*algorithm));
    upload.headers.emplace_back(checksum_type_header,
                                std::get<bool>(is_full) ? "FULL_OBJECT" : "COMPOSITE");
  }
  return upload;
}

std::variant<std::size_t, Error> parse_part_number(std::string_view text) {
  unsigned long long number = 0;
  if (parse_decimal(text, number) && number >= 1 && number <= part_number_max)
    return static_cast<std::size_t>(number);
  return Error{400, "InvalidArgument",
               fmt::format("A part number must be a number from 1 to {}.", part_number_max)};
}

std::variant<ByteRange, Error> parse_copy_range(std::string_view text, std::uint64_t size) {
  const auto spec = parse_range(text);
  if (!spec || spec->kind != RangeSpec::Kind::closed || spec->first > spec->last)
    return Error{400, "InvalidArgument", "x-amz-copy-source-range must be bytes=FIRST-LAST."};
  if (spec->last >= size) {
    return Error{400, "InvalidRange",
                 fmt::format("The range is not inside the source, which has {} bytes.", size)};
  }
  return ByteRange{spec->first, spec->last};
}

std::variant<std::vector<CompletedPart>, Error> parse_completed_parts(std::string_view xml) {
  Error malformed = malformed_xml(
      "a CompleteMultipartUpload element with Part elements, each with a PartNumber and an ETag.");
  pugi::xml_document document;
  const pugi::xml_node root = load_xml(document, xml);
  std::vector<CompletedPart> parts;
  for (const pugi::xml_node element : root.children("Part")) {
    if (!element.child("PartNumber") || !element.child("ETag")) return malformed;
    const auto number = parse_part_number(trim_pasted(text_of(element.child("PartNumber"))));
    if (const auto* error = std::get_if<Error>(&number)) return *error;
    CompletedPart part;
    part.number = std::get<std::size_t>(number);
    part.etag = unquote_etag(trim_pasted(text_of(element.child("ETag"))));
    for (const pugi::xml_node child : element.children()) {
      constexpr std::string_view prefix = "Checksum";
      const std::string_view name = child.name();
      const std::string value(trim_pasted(text_of(child)));
      if (name.starts_with(prefix) && !value.empty())
        part.checksums.emplace_back(
            std::string(checksum_prefix) + to_lower(name.substr(prefix.size())), value);
    }
    if (!parts.empty() && part.number <= parts.back().number)
      return Error{400, "InvalidPartOrder", "The parts must be listed by ascending number."};
    parts.push_back(std::move(part));
  }
  if (parts.empty()) return malformed;
  return parts;
}

std::string multipart_etag(const std::vector<CompletedPart>& parts) {
  Checksum md5(ChecksumAlgorithm::md5);
  for (const CompletedPart& part : parts) md5.update(from_hex(part.etag).value_or(Bytes()));
  return fmt::format("{}-{}", to_hex(md5.finish()), parts.size());
}

std::variant<content::StoredObject, Error> assemble_object(
    const content::ObjectTable& table, const Request& request, const Fields& headers,
    const std::vector<CompletedPart>& parts) {
  const std::string_view id = request.parameter("uploadId").value_or("");
  const auto upload =
      table.find(upload_space(request.name.bucket), upload_key(request.name.key, id));
  if (!upload) return no_such_upload();
  const std::string space = part_space(request.name.bucket);
  StoredParts stored;
  for (const CompletedPart& part : parts) {
    stored.push_back(table.find(space, part_key(id, part.number)));
    if (stored.back() && is_same_part(part, *stored.back())) continue;
    return Error{
        400, "InvalidPart",
        fmt::format("Part {} was not uploaded, or has another ETag or checksum.", part.number)};
  }
  content::StoredObject object;
  object.etag = multipart_etag(parts);
  object.headers = upload->headers;
  for (std::size_t index = 0; index < stored.size(); ++index) {
    const content::StoredObject& part = *stored[index];
    if (part.size < part_bytes_min && index + 1 < stored.size()) {
      return Error{400, "EntityTooSmall",
                   fmt::format("Part {} has {} bytes; every part but the last needs {}.",
                               parts[index].number, part.size, part_bytes_min)};
    }
    object.size += part.size;
    object.pieces.insert(object.pieces.end(), part.pieces.begin(), part.pieces.end());
  }
  const auto size = header_of(headers, "x-amz-mp-object-size");
  if (!size.empty() && size != std::to_string(object.size)) {
    return Error{400, "InvalidRequest",
                 fmt::format("The parts have {} bytes, unlike x-amz-mp-object-size.", object.size)};
  }
  if (auto error = add_object_checksum(object, stored, headers)) return *std::move(error);
  return object;
}

Error no_such_upload() {
  return {404, "NoSuchUpload", "The upload does not exist; it may have been completed or aborted."};
}

}  // namespace waggle::mirror::s3
