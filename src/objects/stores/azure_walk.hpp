// Turns the pages of Azure's List Blobs into pages in the byte order of S3. A core. The design is
// in docs/internals/objects.md.
#pragma once

#include "objects/s3/listing.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror::s3 {

/// Azure sorts by UTF-16, and with a hierarchical namespace it sorts `/` lowest. So `a-b` may still
/// be to come when a page ends with `a/z`. Such keys lie in *gaps*: all keys that begin with `a-`.
/// Before the walk gives out a page, it probes for gaps below that page's last key, and lists each
/// by its prefix.
///
/// One object makes one page of S3; position() is all that the next one needs, on any node.
/// Cost: one request for the page, and one probe for each directory of its last key that the
/// previous page had not entered.
class AzureWalk {
 public:
  struct Query {
    std::string prefix, delimiter, marker;
    std::size_t entries_max = 0;
  };
  struct Entry {
    ListedObject object;
    bool is_prefix = false;  ///< a common prefix, which has only its key
  };
  struct Page {
    std::vector<Entry> entries;  ///< in Azure's order
    std::string next_marker;
  };

  /// @param after  only greater keys are given out
  AzureWalk(std::string prefix, std::string delimiter, std::size_t entries_max,
            std::string_view after);

  /// Goes on at an earlier walk's position(), or at a bare marker, which release 0.5.0 gave out.
  /// False if the text is neither. @pre no page was added
  [[nodiscard]] bool resume(std::string_view position);
  /// nullopt once entries() is complete.
  [[nodiscard]] std::optional<Query> next_query() const;
  /// Takes the response to next_query(). False if it does not advance.
  [[nodiscard]] bool add_page(Page page);

  /// Ascending. Empty only at the end of the listing.
  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }
  /// Empty at the end of the listing.
  [[nodiscard]] std::string position() const;

 private:
  /// The listing of the client's prefix, or of a gap.
  struct Cursor {
    std::string prefix;
    std::string marker;
    std::optional<Page> page{};  ///< the one at `marker`, sorted
    /// Stems whose gaps Azure has listed before their directory, as a flat namespace does.
    std::set<std::string> settled{};
  };
  /// A listing of the names that continue `stem`.
  struct Probe {
    std::string stem;
    char pivot = '/';  ///< gaps continue the stem with a lower byte
    std::string marker{};
    std::set<std::string> gaps{};
  };

  [[nodiscard]] bool add_probe_page(const Page& page);
  void take_page(Page page);
  /// Gives out entries until that is done or needs a request.
  void advance();
  /// The lowest gap below the cursor's page, or empty. May start a probe instead.
  [[nodiscard]] std::string find_gap(const Cursor& cursor);
  /// False if entries() is full before that. @param end  empty: the end of the page
  [[nodiscard]] bool give_out(const Page& page, const std::string& end);
  void pass(const std::string& key);

  std::string prefix_;
  std::string delimiter_;
  std::size_t entries_max_;
  std::string after_;                ///< everything up to here is given out
  bool is_after_at_marker_ = false;  ///< `after_` is what Azure has listed just before the marker
  bool is_bare_ = false;             ///< without `after_`, gaps cannot be told from keys given out
  bool has_skipped_ = false;         ///< a page had nothing to give out
  /// Entries after the marker that an earlier walk has passed. The first request asks for so many
  /// more, which brings the marker level with `after_` again.
  std::size_t passed_count_ = 0;
  std::vector<Cursor> cursors_;  ///< each lists a gap of the one before
  std::optional<Probe> probe_;
  std::map<std::pair<std::string, char>, std::set<std::string>> gaps_;  ///< by stem and pivot
  std::vector<Entry> entries_;
};

}  // namespace waggle::mirror::s3
