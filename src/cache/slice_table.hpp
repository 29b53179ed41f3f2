// Blobs that are byte ranges of larger blobs: the segments of an object that is stored as one file.
// A core. Design: docs/internals/snapshots.md.
#pragma once

#include "cache/catalog.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace waggle::cache {

struct Slice {
  Digest whole;
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
  bool operator==(const Slice&) const = default;
};

class SliceTable {
 public:
  /// Digest and size of each part, in the order of their bytes.
  using Parts = std::vector<std::pair<Digest, std::uint64_t>>;
  struct Whole {
    Parts parts;
    std::size_t unwanted_count = 0;  ///< of its distinct parts
  };

  /// @pre the whole is not listed
  void add(const Digest& whole, Parts parts);
  /// @return its parts; none if it is not listed
  Parts remove(const Digest& whole);
  /// A wanted slice must stay readable. Ignores other blobs.
  /// @return the wholes for which is_needed() may have changed
  std::set<Digest> set_wanted(const Digest& slice, bool is_wanted);

  [[nodiscard]] std::optional<Slice> find(const Digest& slice) const;
  /// True if all its slices are wanted, or if it has a wanted slice that is neither in such a whole
  /// nor a blob of the catalog. Two versions that share a segment thus do not protect each other.
  [[nodiscard]] bool is_needed(const Digest& whole, const Catalog& catalog) const;
  /// True if a separate copy of the slice can go without making another whole needed.
  [[nodiscard]] bool replaces_copy(const Digest& slice) const;
  [[nodiscard]] const std::map<Digest, Whole>& wholes() const { return wholes_; }
  [[nodiscard]] std::size_t slice_count() const { return slices_.size(); }

 private:
  struct Entry {
    std::vector<Slice> places;  ///< one for each whole
    bool is_wanted = false;
  };

  std::map<Digest, Whole> wholes_;
  std::map<Digest, Entry> slices_;
};

}  // namespace waggle::cache
