// A description is text: the ETag, the time and one header on each line.
#include "content/segments/object_version.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <array>
#include <ranges>

namespace waggle::mirror {
namespace {

std::string description_of(const ObjectVersion& version) {
  std::string text = version.etag + "\n" + std::to_string(version.modified_seconds);
  for (const auto& [name, value] : version.headers)
    text.append("\n").append(name).append(":").append(value);
  return text;
}

}  // namespace

void ObjectVersion::add_header(std::string_view name, std::string_view value) {
  constexpr auto kept = std::to_array<std::string_view>(
      {"cache-control", "content-disposition", "content-encoding", "content-language",
       "content-type", "expires", "x-amz-server-side-encryption", "x-amz-storage-class",
       "x-amz-version-id", "x-amz-website-redirect-location"});
  std::pair header(to_lower(name), std::string(value));
  const bool is_metadata = header.first.starts_with("x-amz-meta-");
  if (!is_metadata && (value.empty() || std::ranges::count(kept, header.first) == 0)) return;
  const auto place = std::ranges::upper_bound(headers, header);
  headers.insert(place, std::move(header));
}

bool ObjectVersion::has_strong_etag() const { return etag.size() > 2 && !etag.starts_with("W/"); }

ByteRange ObjectVersion::segment(std::uint64_t index) const {
  return {index * segment_bytes, std::min(size, (index + 1) * segment_bytes) - 1};
}

std::string ObjectVersion::tag() const {
  return sha256_of(as_bytes(std::to_string(size) + " " + etag)).hex().substr(0, 32);
}

content::NamedBlob ObjectVersion::to_answer() const {
  const std::string text = description_of(*this);
  const bool fits = text.size() <= limits::media_type_bytes_max &&
                    std::ranges::all_of(text, [](char c) { return (c & 0x80) == 0; });
  return {sha256_of(as_bytes(text)), size, fits ? text : std::string()};
}

std::optional<ObjectVersion> ObjectVersion::from_answer(const content::NamedBlob& answer) {
  std::string_view rest = answer.media_type;
  ObjectVersion version{answer.size, std::string(take_until(rest, '\n')), 0, {}};
  unsigned long long seconds = 0;
  if (!parse_decimal(take_until(rest, '\n'), seconds)) return std::nullopt;
  version.modified_seconds = static_cast<std::int64_t>(seconds);
  while (!rest.empty()) {
    std::string_view line = take_until(rest, '\n');
    const std::string_view name = take_until(line, ':');
    version.add_header(name, line);
  }
  return version;
}

std::string segment_name(std::string_view identity, std::uint64_t index) {
  return std::string(content::SharedLookups::segment_prefix) + std::to_string(index) + ":" +
         std::string(identity);
}

std::optional<SegmentRecord> SegmentRecord::last(const content::SharedLookups& lookups,
                                                 std::string_view name) {
  auto value = lookups.last(name);
  if (!value) return std::nullopt;
  return SegmentRecord{{value->digest, value->size}, std::move(value->media_type)};
}

bool ReadPattern::is_bulk(const ByteRange& request, std::uint64_t object_size) {
  const bool is_sequential = std::exchange(next_offset_, request.last + 1) == request.first;
  return is_sequential || request.size() >= 2 * small_bytes || object_size <= segment_bytes;
}

std::uint64_t ReadPattern::add_part(const ByteRange& part) {
  if (read_bytes_.size() >= segments_max) read_bytes_.clear();
  return read_bytes_[part.first / segment_bytes] += part.size();
}

}  // namespace waggle::mirror
