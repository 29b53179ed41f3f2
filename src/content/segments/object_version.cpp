// A description is text: the ETag, the time and one header on each line.
#include "content/segments/object_version.hpp"

#include "base/blob_layout.hpp"
#include "base/text.hpp"
#include "http/field_names.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>

namespace waggle::mirror {
namespace {

/// Stands among the headers. It is short, because a shared answer has little room.
constexpr std::string_view checksums_told_mark = "c";

using VersionHeaders = std::vector<std::pair<std::string, std::string>>;

bool is_s3_object_header(std::string_view name) {
  return matches_field(name, {"content-type",
                              "cache-control",
                              "content-disposition",
                              "content-encoding",
                              "content-language",
                              "expires",
                              "x-amz-archive-status",
                              "x-amz-checksum-*",
                              "x-amz-expiration",
                              "x-amz-meta-*",
                              "x-amz-missing-meta",
                              "x-amz-object-lock-*",
                              "x-amz-replication-status",
                              "x-amz-request-charged",
                              "x-amz-restore",
                              "x-amz-server-side-encryption*",
                              "x-amz-storage-class",
                              "x-amz-tagging-count",
                              "x-amz-version-id",
                              "x-amz-website-redirect-location"});
}

/// True if another value of the header means that the object has changed.
bool identifies_version(std::string_view name) {
  return is_s3_object_header(name) || is_metadata_field(name) ||
         (name.starts_with("x-") &&
          matches_field(name, {"*generation", "*-storage-class", "*-version-id",
                               ObjectVersion::transcoded_mark}));
}

/// Includes the headers that a node writes itself.
bool describes_response(std::string_view name) {
  return matches_field(name, {"etag",
                              "last-modified",
                              "accept-ranges",
                              "content-range",
                              "content-md5",
                              "content-digest",
                              "content-security-policy",
                              "age",
                              "vary",
                              "via",
                              "warning",
                              "retry-after",
                              "server-timing",
                              "cf-ray",
                              "*cache-status",
                              "*ratelimit*",
                              "*-server-time",
                              "x-amz-cf-*",
                              "x-cache*",
                              "x-content-type-options",
                              "x-envoy-*",
                              "x-frame-options",
                              "x-guploader-*",
                              "x-trans-id",
                              "x-xss-protection"}) ||
         is_hop_field(name) || is_server_field(name) || is_tracing_field(name);
}

VersionHeaders::const_iterator find_version_header(const VersionHeaders& headers,
                                                   std::string_view name) {
  return std::ranges::find(headers, name, &VersionHeaders::value_type::first);
}

void insert_version_header(VersionHeaders& headers, VersionHeaders::value_type header) {
  const auto place = std::ranges::upper_bound(headers, header);
  headers.insert(place, std::move(header));
}

std::string with_header_lines(std::string text, const VersionHeaders& headers) {
  for (const auto& [name, value] : headers)
    text.append("\n").append(name).append(":").append(value);
  return text;
}

}  // namespace

void ObjectVersion::add_header(std::string_view name, std::string_view value) {
  std::pair header(to_lower(name), std::string(value));
  if (name.empty() || (value.empty() && !is_metadata_field(header.first))) return;
  if (identifies_version(header.first)) {
    insert_version_header(headers, std::move(header));
  } else if (other_headers.size() < other_headers_max && !describes_response(header.first)) {
    insert_version_header(other_headers, std::move(header));
  }
  // Google Cloud Storage computes Expires from the time of each response.
  const auto expires = find_version_header(headers, "expires");
  if (expires == headers.end() ||
      find_version_header(headers, "x-goog-generation") == headers.end())
    return;
  insert_version_header(other_headers, *expires);
  headers.erase(expires);
}

void ObjectVersion::drop_foreign_headers() {
  other_headers.clear();
  std::erase_if(headers, [](const auto& header) {
    return header.first != checksums_told_mark && !is_s3_object_header(header.first);
  });
}

bool ObjectVersion::is_transcoded() const {
  return find_version_header(headers, transcoded_mark) != headers.end();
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
  VersionHeaders all = other_headers;
  std::ranges::copy_if(headers, std::back_inserter(all), [](const auto& header) {
    return header.first != checksums_told_mark && header.first != transcoded_mark;
  });
  return all;
}

std::string ObjectVersion::description() const {
  return with_header_lines(etag + "\n" + std::to_string(modified_seconds), headers);
}

std::string ObjectVersion::full_description() const {
  return with_header_lines(description(), other_headers);
}

bool ObjectVersion::has_strong_etag() const { return etag.size() > 2 && !etag.starts_with("W/"); }

std::string ObjectVersion::id() const {
  for (const char* name : {"x-amz-version-id", "x-goog-generation"}) {
    if (const auto header = find_version_header(headers, name); header != headers.end())
      return header->second;
  }
  return {};
}

ByteRange ObjectVersion::segment(std::uint64_t index) const {
  return {index * segment_bytes, std::min(size, (index + 1) * segment_bytes) - 1};
}

ByteRange ObjectVersion::chunks_around(const ByteRange& part) const {
  const ByteRange whole = segment(part.first / segment_bytes);
  const std::uint64_t chunk = BlobLayout(whole.size()).chunk_bytes();
  return {part.first / chunk * chunk, std::min(whole.last, (part.last / chunk + 1) * chunk - 1)};
}

std::string ObjectVersion::tag() const {
  return sha256_of(as_bytes(std::to_string(size) + " " + etag)).hex().substr(0, 32);
}

content::NamedBlob ObjectVersion::to_answer() const {
  const std::string text = full_description();
  const bool fits = text.size() <= limits::media_type_bytes_max &&
                    std::ranges::all_of(text, [](char c) { return (c & 0x80) == 0; });
  return {sha256_of(as_bytes(description())), size, fits ? text : std::string()};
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

ReadPattern::Plan ReadPattern::add(const ByteRange& request, std::uint64_t object_size) {
  const bool is_sole = running_.expired();
  const std::shared_ptr<const void> running = is_sole ? std::make_shared<char>() : running_.lock();
  running_ = running;
  const std::uint64_t run = runs_.add(request.first, request.last + 1);
  const std::uint64_t allowed = run / ReadRuns::ahead_one_in;
  Plan plan{.is_bulk = run > 0 || request.size() >= small_bytes || object_size <= segment_bytes,
            .continues = run > 0,
            .run = run,
            .ahead_bytes = is_sole ? allowed : 0,
            .running = running};
  const std::uint64_t border = (request.last / segment_bytes + 1) * segment_bytes;
  const std::uint64_t left = allowed - std::min(plan.ahead_bytes, border - 1 - request.last);
  // A client of longer ranges may ask for that segment whole, which takes only one request.
  if (request.size() > segment_bytes / 2 || border >= object_size || left < small_bytes)
    return plan;
  const std::uint64_t bytes = is_sole ? std::min(left, segment_bytes) : small_bytes;
  plan.next_segment = {border, std::min(border + bytes, object_size) - 1};
  return plan;
}

bool ReadPattern::add_part(const ByteRange& part) {
  if (read_bytes_.size() >= segments_max) read_bytes_.clear();
  return (read_bytes_[part.first / segment_bytes] += part.size()) >= small_bytes;
}

}  // namespace waggle::mirror
