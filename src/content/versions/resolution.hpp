// What a server has said about an object, as readers get it and as nodes share it.
#pragma once

#include "base/time.hpp"
#include "content/segments/object_version.hpp"
#include "content/segments/record.hpp"
#include "http/error.hpp"

#include <memory>
#include <optional>
#include <string>

namespace waggle::mirror {

/// One version of an object, as all its readers on this node share it.
struct KnownVersion {
  ObjectVersion version;
  std::string tag;  ///< ObjectVersion::tag()
  ReadPattern pattern;
  std::optional<TimePoint> confirmed{};  ///< see content::CachedRecord::confirmed
  TimePoint holders_rest_until{};        ///< see UrlBody
};

/// Returns `before` if it is the same version, which keeps its ReadPattern. It may be null.
[[nodiscard]] std::shared_ptr<KnownVersion> known_version(ObjectVersion version,
                                                          std::shared_ptr<KnownVersion> before);

struct Resolution {
  /// Null if the server refused, or if its answer does not tell the object's size and ETag.
  std::shared_ptr<KnownVersion> known;
  unsigned status = 200;  ///< 0: there was no response
  boost::system::error_code error;
  std::string detail;  ///< the host that was refused, or the start of an error's body
  content::Source source = content::Source::upstream;
  Excerpt excerpt{};  ///< of `known`: bytes that came with the answer
  /// What a 404 of an S3 server has said.
  enum class Absence : std::uint8_t { untold, no_such_key, delete_marker };
  Absence absence = Absence::untold;
  bool is_stale = false;  ///< the server fails, and this is what it said earlier

  [[nodiscard]] bool is_server_failing() const {
    return status >= 500 || status == 429 || (status == 0 && error != MirrorError::no_credential);
  }
  /// True for a version and for an absence.
  [[nodiscard]] bool is_cacheable() const { return known || status == 404; }

  /// The value of a shared lookup; nullopt if other nodes must ask the server themselves.
  [[nodiscard]] std::optional<content::NamedBlob> to_shared() const;
  /// nullopt if the value lacks the description, and is not that of `before`, which may be null.
  [[nodiscard]] static std::optional<Resolution> from_shared(
      const content::NamedBlob& value, const std::shared_ptr<KnownVersion>& before);
};

/// The record that describes the version, without a label or bytes.
[[nodiscard]] content::CachedRecord record_of(const Digest& name, const KnownVersion& known);
/// nullopt if the record describes no object.
[[nodiscard]] std::optional<ObjectVersion> version_in(const content::CachedRecord& record);
/// Names the version by size, ETag and time, which a listing tells too.
[[nodiscard]] content::Confirmation confirmation_of(const Digest& name,
                                                    const ObjectVersion& version);

}  // namespace waggle::mirror
