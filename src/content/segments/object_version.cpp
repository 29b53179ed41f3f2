// A description is text: the ETag, the time and one header on each line.
#include "content/segments/object_version.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <array>
#include <ranges>

namespace waggle::mirror {
namespace {

/// Stands among the headers. It is short, because a shared answer has little room.
constexpr std::string_view checksums_told_mark = "c";

}  // namespace

void ObjectVersion::add_header(std::string_view name, std::string_view value) {
  constexpr auto kept = std::to_array<std::string_view>(
      {"cache-control", "content-disposition", "content-encoding", "content-language",
       "content-type", "expires", "x-amz-archive-status", "x-amz-expiration", "x-amz-missing-meta",
       "x-amz-replication-status", "x-amz-request-charged", "x-amz-restore", "x-amz-storage-class",
       "x-amz-tagging-count", "x-amz-version-id", "x-amz-website-redirect-location"});
  constexpr auto kept_prefixes = std::to_array<std::string_view>(
      {"x-amz-checksum-", "x-amz-object-lock-", "x-amz-server-side-encryption"});
  std::pair header(to_lower(name), std::string(value));
  const bool is_kept = std::ranges::count(kept, header.first) > 0 ||
                       std::ranges::any_of(kept_prefixes, [&](std::string_view prefix) {
                         return header.first.starts_with(prefix);
                       });
  if (!header.first.starts_with("x-amz-meta-") && (value.empty() || !is_kept)) return;
  const auto place = std::ranges::upper_bound(headers, header);
  headers.insert(place, std::move(header));
}

void ObjectVersion::note_checksums_told() {
  if (!are_checksums_told()) headers.emplace(headers.begin(), checksums_told_mark, "");
}

bool ObjectVersion::are_checksums_told() const {
  return !headers.empty() && headers.front().first == checksums_told_mark;
}

void ObjectVersion::drop_checksums() {
  std::erase_if(headers,
                [](const auto& header) { return header.first.starts_with("x-amz-checksum-"); });
}

std::vector<std::pair<std::string, std::string>> ObjectVersion::response_headers() const {
  return {headers.begin() + (are_checksums_told() ? 1 : 0), headers.end()};
}

std::string ObjectVersion::description() const {
  std::string text = etag + "\n" + std::to_string(modified_seconds);
  for (const auto& [name, value] : headers)
    text.append("\n").append(name).append(":").append(value);
  return text;
}

bool ObjectVersion::has_strong_etag() const { return etag.size() > 2 && !etag.starts_with("W/"); }

ByteRange ObjectVersion::segment(std::uint64_t index) const {
  return {index * segment_bytes, std::min(size, (index + 1) * segment_bytes) - 1};
}

std::string ObjectVersion::tag() const {
  return sha256_of(as_bytes(std::to_string(size) + " " + etag)).hex().substr(0, 32);
}

content::NamedBlob ObjectVersion::to_answer() const {
  const std::string text = description();
  const bool fits = text.size() <= limits::media_type_bytes_max &&
                    std::ranges::all_of(text, [](char c) { return (c & 0x80) == 0; });
  return {sha256_of(as_bytes(text)), size, fits ? text : std::string()};
}

std::optional<ObjectVersion> ObjectVersion::parse(std::uint64_t size,
                                                  std::string_view description) {
  std::string_view rest = description;
  ObjectVersion version{size, std::string(take_until(rest, '\n')), 0, {}};
  unsigned long long seconds = 0;
  if (!parse_decimal(take_until(rest, '\n'), seconds)) return std::nullopt;
  version.modified_seconds = static_cast<std::int64_t>(seconds);
  while (!rest.empty()) {
    std::string_view line = take_until(rest, '\n');
    const std::string_view name = take_until(line, ':');
    if (name == checksums_told_mark) version.note_checksums_told();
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
