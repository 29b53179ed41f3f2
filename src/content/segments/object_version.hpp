// One version of an object whose sha256 is unknown, and the segments in which it is shared. The
// design is in docs/internals/objects.md.
#pragma once

#include "base/limits.hpp"
#include "base/read_runs.hpp"
#include "content/blob_writer.hpp"
#include "content/shared_lookups.hpp"
#include "http/range.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::mirror {

/// The range size of boto3 and of the AWS Common Runtime. All nodes must use the same.
inline constexpr std::uint64_t segment_bytes = 8 * limits::MiB;

struct ObjectVersion {
  std::uint64_t size = 0;
  std::string etag;  ///< as in the header
  std::int64_t modified_seconds = 0;
  std::vector<std::pair<std::string, std::string>> headers;  ///< sorted, names in lower case
  /// Headers of unknown meaning. They may differ in each response, so versions are compared without
  /// them.
  std::vector<std::pair<std::string, std::string>> other_headers{};
  bool operator==(const ObjectVersion& other) const {
    return size == other.size && etag == other.etag && modified_seconds == other.modified_seconds &&
           headers == other.headers;
  }

  /// A header that a node adds to a store's response: the object is stored with gzip, and the store
  /// decompresses it for clients that do not accept that.
  static constexpr std::string_view transcoded_mark = "x-waggle-transcoded";
  /// Further ones are dropped.
  static constexpr std::size_t other_headers_max = 32;

  /// Adds the response header unless it is known to describe only the response or the server.
  void add_header(std::string_view name, std::string_view value);
  /// Leaves only the headers that S3 defines.
  void drop_foreign_headers();
  [[nodiscard]] bool is_transcoded() const;
  /// The response that gave the headers would have had the object's checksums.
  void note_checksums_told();
  [[nodiscard]] bool are_checksums_told() const;
  /// For a response with a part of the object, whose checksums may be those of the part.
  void drop_checksums();
  /// All headers, without the marks.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> response_headers() const;
  /// Only a strong ETag promises that two responses have the same bytes.
  [[nodiscard]] bool has_strong_etag() const;
  /// The name under which a store with versioning keeps this version; empty if there is none.
  [[nodiscard]] std::string id() const;
  /// @pre the segment begins inside the object
  [[nodiscard]] ByteRange segment(std::uint64_t index) const;
  /// Widens a range within one segment to whole chunks of that segment.
  [[nodiscard]] ByteRange chunks_around(const ByteRange& part) const;
  /// Tells the segments of this version from those of others.
  [[nodiscard]] std::string tag() const;

  /// The answer of a shared lookup: a hash of the description, and the description if it fits.
  [[nodiscard]] content::NamedBlob to_answer() const;
  /// What operator== compares, but for the size, as text.
  [[nodiscard]] std::string description() const;
  /// The same with `other_headers`: the text to store or send.
  [[nodiscard]] std::string full_description() const;
  /// nullopt if the text is no description.
  [[nodiscard]] static std::optional<ObjectVersion> parse(std::uint64_t size,
                                                          std::string_view description);
};

/// Consecutive bytes of one version of an object, in memory.
struct Excerpt {
  std::uint64_t offset = 0;
  std::shared_ptr<const std::string> bytes;  ///< null: none
  content::Source source = content::Source::local;

  [[nodiscard]] bool covers(const ByteRange& range) const {
    return bytes && offset <= range.first && range.last < offset + bytes->size();
  }
};

/// The name of a segment's blob. It is the same for all versions, so a new one replaces the old.
[[nodiscard]] std::string segment_name(std::string_view identity, std::uint64_t index);

/// The value that is kept under a segment's name.
struct SegmentRecord {
  content::Piece piece;
  std::string version_tag;  ///< ObjectVersion::tag()

  [[nodiscard]] content::NamedBlob encode() const {
    return {piece.digest, piece.size, version_tag};
  }
  [[nodiscard]] static std::optional<SegmentRecord> last(const content::SharedLookups& lookups,
                                                         std::string_view name);
};

/// Decides whether a read is worth whole chunks, which are kept and shared, and how far it is read
/// ahead.
class ReadPattern {
 public:
  static constexpr std::uint64_t small_bytes = segment_bytes / 8;

  struct Plan {
    bool is_bulk = false;    ///< all of its parts are worth their chunks
    bool continues = false;  ///< an earlier request
    std::uint64_t run = 0;   ///< see ReadRuns::add()
    std::uint64_t ahead_bytes = 0;
    /// The first bytes of the following segment, which are fetched early. Joining its swarm takes
    /// several round trips, in which the link would be idle.
    std::optional<ByteRange> next_segment;
    std::shared_ptr<const void> running;  ///< the request counts as running while this lives
  };

  /// Records a request. Nothing is read ahead beside another: parallel requests do that themselves.
  Plan add(const ByteRange& request, std::uint64_t object_size);
  /// Records the part of a request that lies in one segment. Returns true once that segment's parts
  /// add up to small_bytes, so scattered reads fetch under ten times their size.
  bool add_part(const ByteRange& part);

 private:
  static constexpr std::size_t segments_max = 256;  ///< beyond this the counts start over

  ReadRuns runs_;
  std::weak_ptr<const void> running_;
  std::map<std::uint64_t, std::uint64_t> read_bytes_;
};

}  // namespace waggle::mirror
