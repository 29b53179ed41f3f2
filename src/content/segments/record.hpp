// What the cluster keeps about an object without making a blob of it: its description, and the
// bytes of a small object or of a large one's end.
#pragma once

#include "base/digest.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "content/blob_reader.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <string>

namespace waggle::content {

struct CachedRecord {
  static constexpr std::size_t bytes_max = 768 * limits::KiB;  ///< of description and bytes

  using Tags = std::array<std::uint64_t, 2>;

  Digest name;
  std::string label;  ///< the name that users know
  /// A confirmation of one of these renews the record; a later one of another tag outdates it.
  Tags tags{};
  std::string description;
  std::uint64_t offset = 0;  ///< of `bytes` in the object
  std::string bytes;
  /// When the server last said that this is the current version; nullopt: it is outdated.
  std::optional<TimePoint> confirmed;
  Source source = Source::local;

  /// False for a page of a listing, which has no tags.
  [[nodiscard]] bool is_object() const { return tags[0] != 0; }
};

/// The server has named the current version of a record.
struct Confirmation {
  static constexpr std::uint64_t written = 0;  ///< as a tag: no earlier record is current

  Digest name;
  std::uint64_t tag = written;
};

}  // namespace waggle::content
