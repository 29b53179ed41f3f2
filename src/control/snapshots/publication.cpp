// The sequence has a fixed width, so that values can be ordered as text.
#include "control/snapshots/publication.hpp"

#include "base/text.hpp"

#include <fmt/format.h>

#include <span>

namespace waggle::node {
namespace {

/// One of the numbers that the manifest's entry has in place of an ETag.
std::optional<std::uint64_t> total_of(const Snapshot& snapshot, std::size_t index) {
  if (!Publication::of(snapshot)) return std::nullopt;
  const auto words = mirror::split_at(snapshot.files.front().etag, ' ');
  unsigned long long total = 0;
  if (index >= words.size() || !mirror::parse_decimal(words[index], total)) return std::nullopt;
  return total;
}

/// In place of a blob's ETag.
constexpr const char* file_blob_mark = "file";
constexpr const char* bundle_blob_mark = "bundle";

void describe_blobs(Snapshot& snapshot, const mirror::TreeManifest& shown) {
  for (SnapshotEntry& blob : std::span(snapshot.files).subspan(1)) blob.etag = bundle_blob_mark;
  for (const mirror::TreeEntry& entry : shown.entries) {
    if (entry.size == 0) continue;
    SnapshotEntry& blob = snapshot.files.at(1 + entry.blob);
    blob.path = entry.path;
    if (blob.digest == entry.digest) blob.etag = file_blob_mark;
  }
}

}  // namespace

std::string Publication::shared_name(const mirror::PublicationName& name) {
  const std::string digits =
      name.version.substr(name.version.find(':') + 1, mirror::PublicationName::version_digits_min);
  return std::string(content::SharedLookups::ordered_prefix) + name.name + "@" + digits;
}

content::NamedBlob Publication::encode() const {
  return {manifest.digest, manifest.size,
          fmt::format("{:016} {} {}", sequence, owner, is_public ? "public" : "private")};
}

std::optional<Publication> Publication::decode(const content::NamedBlob& value) {
  std::string_view text = value.media_type;
  unsigned long long number = 0;
  unsigned long long uid = 0;
  if (value.size == 0 || value.size > mirror::TreeManifest::bytes_max ||
      !mirror::parse_decimal(mirror::take_until(text, ' '), number) ||
      !mirror::parse_decimal(mirror::take_until(text, ' '), uid) || uid >= UINT32_MAX)
    return std::nullopt;
  return Publication{{value.digest, value.size},
                     number,
                     static_cast<std::uint32_t>(uid),
                     mirror::take_until(text, ' ') == "public"};
}

std::optional<Publication> Publication::find(const content::SharedLookups& lookups,
                                             const mirror::PublicationName& name) {
  return decode(lookups.last(shared_name(name)).value_or(content::NamedBlob()));
}

std::optional<Publication> Publication::of(const Snapshot& snapshot) {
  if (!snapshot.pin.name.starts_with(mirror::PublicationName::scheme) || snapshot.names.empty() ||
      snapshot.files.empty())
    return std::nullopt;
  return decode(snapshot.names.begin()->second);
}

std::string Publication::refusal() const {
  return fmt::format("this name belongs to the user {}", owner);
}

Snapshot Publication::snapshot(const std::string& name, const Digest& version,
                               const mirror::TreeManifest& shown,
                               const content::Piece& shown_blob) const {
  Snapshot made{{shown_blob == manifest ? version : shown_blob.digest, name}, version.to_string()};
  made.scope = encode().media_type;  // its file keeps no media types of names
  made.bytes = shown.bytes();
  const TreeSpace space = TreeSpace::of(shown);
  made.files.push_back({"its manifest", shown_blob.size, shown_blob.digest,
                        fmt::format("{} {} {}", shown.file_count(), space.shared, space.own)});
  for (const mirror::TreeBlob& blob : shown.blobs)
    made.files.push_back({"", blob.whole.size, blob.whole.digest});
  describe_blobs(made, shown);
  if (shown_blob != manifest) made.parts.push_back({"", manifest.size, manifest.digest});
  made.names[shared_name({name})] = made.names[shared_name({name, made.version})] = encode();
  return made;
}

SnapshotPtr with_visibility(Snapshot snapshot, bool is_public) {
  Publication publication = Publication::of(snapshot).value();
  publication.is_public = is_public;
  snapshot.scope = publication.encode().media_type;
  for (auto& [name, value] : snapshot.names) value = publication.encode();
  return std::make_shared<const Snapshot>(std::move(snapshot));
}

std::vector<Digest> own_blobs_of(const Snapshot& snapshot) {
  std::vector blobs{Publication::of(snapshot).value().manifest.digest,
                    snapshot.files.front().digest};
  for (const SnapshotEntry& blob : snapshot.files) {
    if (blob.etag == file_blob_mark) blobs.push_back(blob.digest);
  }
  return blobs;
}

bool needs_upgrade(const Snapshot& snapshot) {
  return Publication::of(snapshot) && snapshot.files.size() > 1 &&
         snapshot.files.back().etag.empty();
}

Snapshot upgraded(Snapshot snapshot, const mirror::TreeManifest& shown) {
  if (snapshot.files.size() != 1 + shown.blobs.size()) return snapshot;
  describe_blobs(snapshot, shown);
  // 0.4.0 has not noted who made a pin. But only its `publish` has made the snapshot in the same
  // step as the sequence number, which is a time.
  const std::uint64_t step_ms = 5 + shown.entries.size() / 500;
  if (!total_of(snapshot, 2) &&
      snapshot.created_ms - Publication::of(snapshot)->sequence <= step_ms)
    snapshot.follows_keep = true;
  return snapshot;
}

std::uint64_t file_count_of(const Snapshot& snapshot) {
  return total_of(snapshot, 0).value_or(snapshot.files.size());
}

TreeSpace tree_space_of(const Snapshot& snapshot) {
  return {total_of(snapshot, 1).value_or(0),
          total_of(snapshot, 2).value_or(file_count_of(snapshot) * TreeSpace::entry_bytes)};
}

}  // namespace waggle::node
