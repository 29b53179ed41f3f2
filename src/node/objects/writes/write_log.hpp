// The latest writes to backed buckets, as one numbered sequence for each process that made some.
// Sans-IO. The design is in docs/internals/consistency.md.
#pragma once

#include "content/versions/freshness.hpp"

#include <boost/container_hash/hash.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace waggle::node {

/// One run of one node. Later runs tend to have greater ids.
using WriterId = std::uint64_t;

[[nodiscard]] constexpr WriterId make_writer_id(std::uint64_t unix_ms, std::uint64_t random) {
  return ((unix_ms / 3'600'000) << 44U) | (random >> 20U);
}

/// The first `count` entries of a writer.
struct WritePosition {
  WriterId writer = 0;
  std::uint64_t count = 0;
  bool operator==(const WritePosition&) const = default;
};

/// Consecutive entries of one writer.
struct WritePage {
  WritePosition after;
  bool is_oldest = false;  ///< its sender has no earlier entries
  std::vector<content::SubjectId> ids{};
  bool operator==(const WritePage&) const = default;
};

class WriteLog {
 public:
  /// Beyond this the oldest entry is dropped. A write takes three to seven, of at most 150 bytes.
  static constexpr std::size_t usual_entries_max = 262'144;
  /// Beyond this the oldest writer without entries is forgotten.
  static constexpr std::size_t writers_max = 8192;

  using PageVisitor = std::function<void(const WritePage&, TimePoint learned)>;

  /// @param freshness  is told each change, and must outlive the object
  WriteLog(content::Freshness& freshness, std::size_t entries_max)
      : freshness_(freshness), entries_max_(entries_max) {}

  /// Returns the part of the page that was new. A page that would leave a gap is ignored unless it
  /// is the oldest; the gap then outdates all cached answers.
  std::optional<WritePage> apply(WritePage page, TimePoint learned);

  [[nodiscard]] WritePosition position(WriterId writer) const;
  /// At most `count_max` positions, of the writers from `first` to `last`.
  [[nodiscard]] std::vector<WritePosition> positions(WriterId first, WriterId last,
                                                     std::size_t count_max) const;
  /// The first of those writers of which this log has more, with its count in `known`.
  [[nodiscard]] std::optional<WritePosition> first_ahead(
      WriterId first, WriterId last, std::span<const WritePosition> known) const;
  [[nodiscard]] WritePage page_after(WritePosition after, std::size_t ids_max) const;
  /// Equal on nodes with equal positions.
  [[nodiscard]] std::uint64_t root() const { return root_; }
  /// Gives the pages from which apply() rebuilds the log.
  void visit(const PageVisitor& visitor) const;

 private:
  struct Writer {
    std::uint64_t dropped = 0;
    std::deque<content::SubjectId> ids;

    [[nodiscard]] std::uint64_t count() const { return dropped + ids.size(); }
  };
  /// The entries that one apply() has added.
  struct Arrival {
    WritePosition after;
    std::size_t size = 0;
    TimePoint learned{};
  };

  void drop_through(WritePosition position);
  void enforce_limits();

  content::Freshness& freshness_;
  std::size_t entries_max_;
  std::map<WriterId, Writer> writers_;
  std::deque<Arrival> arrivals_;
  std::size_t entry_count_ = 0;  ///< of arrivals_
  /// The number of each writer's latest entry for a subject. These make up its fingerprint.
  boost::unordered_flat_map<std::pair<WriterId, content::SubjectId>, std::uint64_t> latest_;
  WriterId forgotten_max_ = 0;
  std::uint64_t root_ = 0;
};

}  // namespace waggle::node
