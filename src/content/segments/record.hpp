// What the cluster keeps about an object without making a blob of it: its description, and the
// bytes of a small object or of a large one's end.
#pragma once

#include "base/digest.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "content/blob_reader.hpp"
#include "content/place.hpp"
#include "content/versions/freshness.hpp"

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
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
  /// For storing it: Freshness::time_to_store(); nullopt: it is outdated.
  std::optional<TimePoint> confirmed;
  Source source = Source::local;
  bool is_unread = false;  ///< an upload that no client has asked for, which is evicted early

  /// False for a page of a listing, which has no tags.
  [[nodiscard]] bool is_object() const { return tags[0] != 0; }
};

/// The server has named the current version of a record.
struct Confirmation {
  static constexpr std::uint64_t written = 0;  ///< as a tag: no earlier record is current

  Digest name;
  std::uint64_t tag = written;
};

struct RecordQuery {
  enum class Reach : std::uint8_t {
    node,
    directory,
    members,  ///< also some that the directory does not name, as it may not after a restart
  };

  Digest name;
  Subject subject{};
  Supply supply{};
  Reach reach = Reach::directory;
  /// If set, the search goes on past records that are outdated, or not confirmed after this time.
  std::optional<TimePoint> confirmed_after{};
  /// The directory is asked for a confirmation of a local record of this age. nullopt: never.
  std::optional<Duration> age_max{};
  /// Empty: any record will do.
  std::function<bool(const CachedRecord&)> accepts{};
  /// The caller turns to the server next, so `transfer.cross_zone: origin` applies.
  bool can_use_server = false;
};

struct RecordSearch {
  std::shared_ptr<const CachedRecord> record;  ///< the best that was found; may be null
  std::optional<Evidence> evidence{};          ///< nullopt: the record is outdated
  std::optional<Evidence> stored{};            ///< the same, as this node has it on disk
  bool is_superseded = false;  ///< the directory has a later confirmation of another version
  /// Set if no record satisfies the query. Until it is released, other searches wait for this
  /// node's record.
  std::shared_ptr<void> claim{};
  bool is_first = false;  ///< no node had tried before, and all members will wait for the claim
  bool has_skipped_zones = false;  ///< holders in other zones remain, in case the server fails
};

}  // namespace waggle::content
