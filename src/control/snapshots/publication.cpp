// The sequence has a fixed width, so that values can be ordered as text.
#include "control/snapshots/publication.hpp"

#include "base/text.hpp"

#include <fmt/format.h>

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

content::Supply Publication::supply(const std::string& name) const {
  return {content::Place::of(content::Protocol::object, content::Place::publication_server, name),
          is_public ? content::Credential::none : content::Credential::caller};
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
  for (const mirror::TreeEntry& entry : shown.entries) {
    if (entry.size > 0) made.files.at(1 + entry.blob).path = entry.path;
  }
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

std::uint64_t file_count_of(const Snapshot& snapshot) {
  return total_of(snapshot, 0).value_or(snapshot.files.size());
}

TreeSpace tree_space_of(const Snapshot& snapshot) {
  return {total_of(snapshot, 1).value_or(0),
          total_of(snapshot, 2).value_or(file_count_of(snapshot) * TreeSpace::entry_bytes)};
}

}  // namespace waggle::node
