// A record's description is the object's size on one line, then its full_description().
#include "content/versions/resolution.hpp"

#include "base/text.hpp"

#include <utility>

namespace waggle::mirror {
namespace {

/// In place of a description. The value's size is then the kind of absence.
constexpr std::string_view absent_answer = "absent";

/// Never Confirmation::written.
std::uint64_t confirmation_tag(const Digest& name, const std::string& text) {
  return load_le<std::uint64_t>(sha256_of(as_bytes(text + name.hex())).bytes()) | 1U;
}

}  // namespace

std::shared_ptr<KnownVersion> known_version(ObjectVersion version,
                                            std::shared_ptr<KnownVersion> before) {
  if (before && before->version == version) return before;
  std::string tag = version.tag();
  return std::make_shared<KnownVersion>(KnownVersion{std::move(version), std::move(tag), {}});
}

std::optional<content::NamedBlob> Resolution::to_shared() const {
  if (status == 404)
    return {{Digest(), static_cast<std::uint64_t>(absence), std::string(absent_answer)}};
  if (!known || known->version.size > limits::blob_bytes_max) return std::nullopt;
  return known->version.to_answer();
}

std::optional<Resolution> Resolution::from_shared(const content::NamedBlob& value,
                                                  const std::shared_ptr<KnownVersion>& before) {
  Resolution resolution;
  resolution.source = content::Source::peer;
  if (value.media_type == absent_answer) {
    resolution.status = 404;
    resolution.error = MirrorError::not_found;
    if (value.size <= static_cast<std::uint64_t>(Absence::delete_marker))
      resolution.absence = static_cast<Absence>(value.size);
  } else if (before && before->version.to_answer() == value) {
    resolution.known = before;
  } else if (auto version = ObjectVersion::parse(value.size, value.media_type)) {
    resolution.known = known_version(*std::move(version), before);
  } else {
    return std::nullopt;
  }
  return resolution;
}

content::CachedRecord record_of(const Digest& name, const KnownVersion& known) {
  content::CachedRecord record;
  record.name = name;
  const std::string size = std::to_string(known.version.size) + "\n";
  record.description = size + known.version.full_description();
  // Nodes of 0.3.0 also confirm by the whole description.
  record.tags = {confirmation_of(name, known.version).tag,
                 confirmation_tag(name, size + known.version.description())};
  record.confirmed = known.confirmed;
  return record;
}

std::optional<ObjectVersion> version_in(const content::CachedRecord& record) {
  std::string_view text = record.description;
  unsigned long long size = 0;
  if (!parse_decimal(take_until(text, '\n'), size) || record.offset + record.bytes.size() > size)
    return std::nullopt;
  return ObjectVersion::parse(size, text);
}

content::Confirmation confirmation_of(const Digest& name, const ObjectVersion& version) {
  return {name, confirmation_tag(name, std::to_string(version.size) + " " + version.etag + " " +
                                           std::to_string(version.modified_seconds))};
}

}  // namespace waggle::mirror
