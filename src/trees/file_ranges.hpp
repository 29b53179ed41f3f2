// The parts of a blob that are files of one version.
#pragma once

#include "base/bytes.hpp"
#include "trees/tree_file.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace waggle::mirror {

class FileRanges {
 public:
  explicit FileRanges(const std::vector<PlacedFile>& files) {
    std::vector<Range> all;
    all.reserve(files.size());
    for (const PlacedFile& placed : files)
      all.emplace_back(placed.offset, placed.offset + placed.file.size);
    std::ranges::sort(all);
    for (const auto& [begin, end] : all) {
      if (ranges_.empty() || begin > ranges_.back().second) ranges_.emplace_back(begin, end);
      ranges_.back().second = std::max(ranges_.back().second, end);
    }
  }

  /// True if each of these bytes belongs to a file.
  [[nodiscard]] bool cover(std::uint64_t offset, std::uint64_t size) const {
    const auto range = first_after(offset);
    return range != ranges_.end() && range->first <= offset && offset + size <= range->second;
  }

  /// The blob's bytes from `offset` on, with zeros outside the files.
  [[nodiscard]] Bytes only_files(std::uint64_t offset, ByteView bytes) const {
    Bytes shown(bytes.size());
    const std::uint64_t last = offset + bytes.size();
    for (auto range = first_after(offset); range != ranges_.end() && range->first < last; ++range) {
      const std::uint64_t begin = std::max(range->first, offset);
      std::ranges::copy(bytes.subspan(begin - offset, std::min(range->second, last) - begin),
                        MutableByteView(shown).subspan(begin - offset).begin());
    }
    return shown;
  }

 private:
  using Range = std::pair<std::uint64_t, std::uint64_t>;  ///< its begin and its end

  /// The first one that ends after the offset.
  [[nodiscard]] std::vector<Range>::const_iterator first_after(std::uint64_t offset) const {
    return std::ranges::upper_bound(ranges_, offset, {}, &Range::second);
  }

  std::vector<Range> ranges_;  ///< ascending, with gaps between them
};

}  // namespace waggle::mirror
