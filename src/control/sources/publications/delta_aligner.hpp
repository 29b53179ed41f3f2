// Finds the base of a changed file, and where its bytes lie in that base. A core.
// Design: docs/internals/publications.md.
#pragma once

#include "control/sources/publications/delta.hpp"
#include "trees/tree_manifest.hpp"

namespace waggle::node {

/// The large files of the previous version that this one may stem from, the likeliest first.
[[nodiscard]] std::vector<const mirror::TreeEntry*> likely_bases(
    std::vector<const mirror::TreeEntry*> previous, const mirror::TreeEntry& file);

/// Knows no file format. A header that grows moves all that follows, so the shift is kept until the
/// bytes stop matching.
class DeltaAligner {
 public:
  struct Aligned {
    Bytes base;  ///< what the runs select
    std::vector<ShiftedRun> runs;
  };
  /// The share of equal bytes from which no better match is looked for.
  static constexpr double good_likeness = 0.75;
  /// Unrelated weights stay below this, and changed 32-bit values above.
  static constexpr double likeness_min = 0.375;

  DeltaAligner(DeltaInput base, std::uint64_t file_bytes)
      : base_(std::move(base)),
        end_shift_(static_cast<std::int64_t>(base_.size) - static_cast<std::int64_t>(file_bytes)) {}

  /// Call it with the blocks in order. nullopt if the base cannot be read.
  [[nodiscard]] std::optional<Aligned> align(std::uint64_t offset, ByteView block);
  /// From 0 to 1, judged by a sample of the file's first block.
  [[nodiscard]] double likeness(ByteView first_block) const;

 private:
  static constexpr std::size_t sample_bytes = 4 * limits::KiB;
  struct Match {
    std::int64_t shift = 0;
    double likeness = 0;
  };

  [[nodiscard]] Match search(std::int64_t offset, ByteView sample) const;
  /// A shift that fits the sample clearly better, if it is time to look for one.
  [[nodiscard]] std::optional<std::int64_t> better_shift(std::int64_t offset, ByteView sample,
                                                         ByteView predicted);

  DeltaInput base_;
  std::int64_t end_shift_;  ///< aligns the ends of both files
  std::int64_t shift_ = 0;
  std::int64_t previous_shift_ = 0;
  std::int64_t next_search_ = 0;
  std::int64_t search_gap_ = sample_bytes;  ///< doubles with each vain search
  std::int64_t matches_since_ = 0;
};

}  // namespace waggle::node
